# Checks every change, and shows the plan of a pull request, also of one from a fork. On main it saves a plan, and applies
# exactly that one when a person has approved. Where the servers follow the repository, keep the first two jobs.
#
# Replace example/seedbed@main by the repository and the commit that you take Seedbed from.
# The variables CLUSTER_URL, CLUSTER_CERT and CLIENT_CERT name a Seedbed cluster, an LXD or an Incus.
# Make two environments for the branch main only, each with the secret CLIENT_KEY: `plan`, and `production` with required
# reviewers. Their runners must reach the server.
# The approval guards against mistakes, not against who can push to main: CLIENT_KEY can do everything.
name: manifests
on:
  pull_request:
  push: {branches: [main]}
permissions: {contents: read}
env:
  CLUSTER_URL: ${{ vars.CLUSTER_URL }}
  CLUSTER_CERT: ${{ vars.CLUSTER_CERT }}
  CLIENT_CERT: ${{ vars.CLIENT_CERT }}
jobs:
  validate:
    runs-on: ubuntu-latest
    permissions: {actions: read, contents: read, security-events: write}
    steps:
    - uses: actions/checkout@v5
    - uses: example/seedbed/packaging/action@main
    - run: >-
        seedbed-lite validate --strict
        --report github --report sarif=seedbed.sarif --summary "$GITHUB_STEP_SUMMARY"
    # Optional: a private repository needs GitHub Code Security for this step.
    - uses: github/codeql-action/upload-sarif@v4
      continue-on-error: true
      if: always() && hashFiles('seedbed.sarif') != ''
      with: {sarif_file: seedbed.sarif}
    - name: Install conftest
      run: |
        command -v conftest && exit
        conda create --quiet --yes --prefix "$RUNNER_TEMP/conftest" --override-channels --channel conda-forge conftest=0.68
        echo "$RUNNER_TEMP/conftest/bin" >>"$GITHUB_PATH"
    - run: seedbed-lite render --format json >"$RUNNER_TEMP/rendered.json"
    - run: conftest test --output github "$RUNNER_TEMP/rendered.json"
  review:
    # It compares the files with those of the base branch, so it needs no server and no secret.
    if: github.event_name == 'pull_request'
    needs: validate
    runs-on: ubuntu-latest
    permissions: {contents: read, pull-requests: write}
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0}
    - uses: example/seedbed/packaging/action@main
    # Exit code 2 says that there are changes.
    - run: seedbed-lite plan --base "$(git merge-base "origin/$GITHUB_BASE_REF" HEAD)" --summary plan.md || [ $? = 2 ]
    # A refused plan is shown too.
    - if: always() && hashFiles('plan.md') != ''
      run: cat plan.md >>"$GITHUB_STEP_SUMMARY"
    # The token of a fork cannot comment, so its plan is only in the summary of the run.
    - if: always() && hashFiles('plan.md') != '' && github.event.pull_request.head.repo.full_name == github.repository
      run: gh pr comment "$NUMBER" --body-file plan.md
      env: {GH_TOKEN: "${{ github.token }}", NUMBER: "${{ github.event.number }}"}
  plan:
    if: github.event_name == 'push'
    needs: validate
    runs-on: ubuntu-latest
    environment: plan
    steps:
    - uses: actions/checkout@v5
    - uses: example/seedbed/packaging/action@main
    # Exit code 2 says that there are changes. Without any, no plan is saved.
    - run: ci/remote plan --site production --out site.plan --expires 24h || [ $? = 2 ]
      env: {CLIENT_KEY: "${{ secrets.CLIENT_KEY }}"}
    - uses: actions/upload-artifact@v6
      with: {name: plan, path: site.plan, if-no-files-found: ignore}
  apply:
    needs: plan
    runs-on: ubuntu-latest
    environment: production
    concurrency: production
    steps:
    - uses: actions/checkout@v5
    - uses: actions/download-artifact@v7
      with: {pattern: plan, merge-multiple: true}
    - uses: example/seedbed/packaging/action@main
    - run: if [ -e site.plan ]; then ci/remote apply --yes site.plan; fi
      env: {CLIENT_KEY: "${{ secrets.CLIENT_KEY }}"}
