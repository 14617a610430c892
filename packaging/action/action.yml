name: Install seedbed-lite
description: Puts seedbed-lite on the PATH. It downloads a release, or else builds the action's own commit and caches the result.
inputs:
  url:
    description: The directory with the files of a release. The default is in packaging/download-url; without any, the program is built.
    default: ""
  sha256:
    description: The checksum that the download must have. The default is that in the release's SHA256SUMS.
    default: ""
runs:
  using: composite
  steps:
  - id: choose
    shell: bash
    run: '"$GITHUB_ACTION_PATH/setup" choose'
    env:
      SEEDBED_DOWNLOAD_URL: ${{ inputs.url }}
      SEEDBED_SHA256: ${{ inputs.sha256 }}
  - if: steps.choose.outputs.sources != ''
    uses: actions/cache@v5
    with:
      path: ${{ runner.temp }}/seedbed-lite
      key: seedbed-lite-${{ runner.os }}-${{ runner.arch }}-${{ steps.choose.outputs.sources }}
  - if: steps.choose.outputs.sources != ''
    shell: bash
    run: '"$GITHUB_ACTION_PATH/setup" build'
