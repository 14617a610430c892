# Builds the files of a release for a tag, tries them, and attaches them to a draft. A person publishes the draft.
name: release
on:
  push: {tags: ["v*"]}
permissions: {contents: read}
jobs:
  release:
    runs-on: ubuntu-latest
    # The package is built on Debian 12, whose C library is the oldest that it supports. The image is built with mounts.
    container: {image: "rust:1.100-bookworm", options: --privileged}
    permissions: {contents: write}
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    - run: make dist-test SEEDBED_DOWNLOAD_URL="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/releases/download/$GITHUB_REF_NAME"
    - run: make packages PACKAGES=gh
    - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file CHANGELOG.md target/dist/*
      env: {GH_TOKEN: "${{ github.token }}", GH_REPO: "${{ github.repository }}"}
