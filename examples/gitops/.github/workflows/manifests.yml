# Checks every change, and posts the plan of a pull request. On main it saves a plan, and applies exactly that one when a
# person has approved.
# The variable PLAN_CERT and the repository's secret PLAN_KEY are a certificate of the type `plan`: it changes nothing.
# The approval guards against mistakes, not against who can push to main: CLIENT_KEY can do everything.
# Make two environments for the branch main only, each with the secret CLIENT_KEY: `plan`, and `production` with required
# reviewers. Their runners must reach the cluster. Where the cluster follows the repository, keep the first two jobs.
name: manifests
on:
  pull_request:
  push: {branches: [main]}
permissions: {contents: read}
env:
  PROGRAM_URL: ${{ vars.PROGRAM_URL }}
  PROGRAM_SHA256: ${{ vars.PROGRAM_SHA256 }}
  CLUSTER_URL: ${{ vars.CLUSTER_URL }}
  CLUSTER_CERT: ${{ vars.CLUSTER_CERT }}
  CLIENT_CERT: ${{ vars.CLIENT_CERT }}
jobs:
  validate:
    runs-on: ubuntu-latest
    permissions: {actions: read, contents: read, security-events: write}
    steps:
    - uses: actions/checkout@v4
    - run: ci/install-seedbed "$RUNNER_TEMP/bin" && echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
    - run: >-
        seedbed validate --strict
        --report github --report sarif=seedbed.sarif --no-sarif-allowed --summary "$GITHUB_STEP_SUMMARY"
    # Optional: a private repository needs GitHub Code Security for this step.
    - uses: github/codeql-action/upload-sarif@v4
      continue-on-error: true
      if: always() && hashFiles('seedbed.sarif') != ''
      with: {sarif_file: seedbed.sarif}
  review:
    # Pull requests from forks get no secrets.
    if: github.event.pull_request.head.repo.full_name == github.repository
    needs: validate
    runs-on: ubuntu-latest
    permissions: {contents: read, pull-requests: write}
    steps:
    - uses: actions/checkout@v4
    - run: ci/install-seedbed "$RUNNER_TEMP/bin" && echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
    # Exit code 2 says that there are changes.
    - run: >-
        CLIENT_CERT="$PLAN_CERT" CLIENT_KEY="$PLAN_KEY"
        ci/remote plan --site production --canary --summary plan.md || [ $? = 2 ]
      env: {PLAN_CERT: "${{ vars.PLAN_CERT }}", PLAN_KEY: "${{ secrets.PLAN_KEY }}"}
    # A refused plan is posted too.
    - if: always() && hashFiles('plan.md') != ''
      run: gh pr comment "$NUMBER" --body-file plan.md
      env: {GH_TOKEN: "${{ github.token }}", NUMBER: "${{ github.event.number }}"}
  plan:
    if: github.event_name == 'push'
    needs: validate
    runs-on: ubuntu-latest
    environment: plan
    steps:
    - uses: actions/checkout@v4
    - run: ci/install-seedbed "$RUNNER_TEMP/bin" && echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
    # Exit code 2 says that there are changes. Without any, no plan is saved.
    - run: ci/remote plan --site production --canary --out site.plan --expires 24h || [ $? = 2 ]
      env: {CLIENT_KEY: "${{ secrets.CLIENT_KEY }}"}
    - uses: actions/upload-artifact@v4
      with: {name: plan, path: site.plan, if-no-files-found: ignore}
  apply:
    needs: plan
    runs-on: ubuntu-latest
    environment: production
    concurrency: production
    steps:
    - uses: actions/checkout@v4
    - uses: actions/download-artifact@v4
      with: {pattern: plan, merge-multiple: true}
    - run: ci/install-seedbed "$RUNNER_TEMP/bin" && echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
    - run: if [ -e site.plan ]; then ci/remote apply site.plan; fi
      env: {CLIENT_KEY: "${{ secrets.CLIENT_KEY }}"}
