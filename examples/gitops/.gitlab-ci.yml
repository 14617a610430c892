# Checks every change, and shows the plan of a merge request, also of one from a fork. On the default branch it saves a plan,
# and applies exactly that one when a person says so. Where the servers follow the repository, keep the first three jobs.
#
# Variables of the project: CLUSTER_URL, CLUSTER_CERT, CLIENT_CERT and, protected, CLIENT_KEY, for a Seedbed cluster, an LXD or
# an Incus. With COMMENT_TOKEN, an access token with the role Reporter and the scope api, the plan is also posted.
# The approval guards against mistakes, not against who can push to that branch: CLIENT_KEY can do everything.
workflow:
  rules:
  - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  - if: $CI_OPEN_MERGE_REQUESTS == null
stages: [validate, plan, apply]
variables:
  # The image of `make dist`, where you have pushed it. It stands here because forks get no variables of the project.
  SEEDBED_IMAGE: registry.example.org/seedbed-lite:0.5.0
default:
  image: {name: $SEEDBED_IMAGE, entrypoint: [""]}

validate:
  stage: validate
  script:
  - seedbed-lite validate --strict --report text --report gitlab=gl-code-quality.json --report junit=junit.xml
  - seedbed-lite render --format json >rendered.json
  artifacts:
    when: always
    paths: [rendered.json]
    reports: {codequality: gl-code-quality.json, junit: junit.xml}

policies:
  stage: validate
  needs: [validate]
  image: {name: "openpolicyagent/conftest:v0.68.0", entrypoint: [""]}
  script:
  - conftest test rendered.json

# It compares the files with those of the target branch, so it needs no server and no secret.
review:
  stage: plan
  rules:
  - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  variables: {GIT_DEPTH: "0"}
  script:
  # Exit code 2 says that there are changes.
  - seedbed-lite plan --base "$CI_MERGE_REQUEST_DIFF_BASE_SHA" --summary plan.md || [ $? = 2 ]
  # A refused plan is posted too.
  after_script:
  - >-
    [ ! -e plan.md ] || [ -z "${COMMENT_TOKEN:-}" ] ||
    curl --fail --silent --show-error --output /dev/null --header "PRIVATE-TOKEN: $COMMENT_TOKEN"
    --data-urlencode body@plan.md "$CI_API_V4_URL/projects/$CI_MERGE_REQUEST_PROJECT_ID/merge_requests/$CI_MERGE_REQUEST_IID/notes"
  artifacts:
    when: always
    expose_as: plan
    paths: [plan.md]

plan:
  stage: plan
  rules:
  - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  script:
  # Exit code 2 says that there are changes. Without any, no plan is saved.
  - ci/remote plan --site production --out site.plan --expires 24h || [ $? = 2 ]
  artifacts: {paths: [site.plan], expire_in: 1 day}

apply:
  stage: apply
  rules:
  - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
    when: manual
  environment: production
  resource_group: production
  script:
  - if [ -e site.plan ]; then ci/remote apply --yes site.plan; fi
