# Checks every change, and posts the plan of a merge request. On the default branch it saves a plan, and applies exactly that
# one when a person says so.
# The approval guards against mistakes, not against who can push to that branch: CLIENT_KEY can do everything.
# Variables of the project: PROGRAM_URL, PROGRAM_SHA256, CLUSTER_URL, CLUSTER_CERT, CLIENT_CERT and, protected, CLIENT_KEY.
# For merge requests, unprotected: PLAN_CERT and PLAN_KEY, a certificate of the type `plan`, which changes nothing, and
# COMMENT_TOKEN, an access token of the project with the role Reporter and the scope api.
# Where the cluster follows the repository, keep the first two jobs.
workflow:
  rules:
  - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  - if: $CI_OPEN_MERGE_REQUESTS == null
stages: [validate, plan, apply]
default:
  image: buildpack-deps:bookworm-curl
  before_script:
  - ci/install-seedbed /usr/local/bin

validate:
  stage: validate
  script:
  - seedbed validate --strict --report text --report gitlab=gl-code-quality.json --report junit=junit.xml
  artifacts:
    when: always
    reports: {codequality: gl-code-quality.json, junit: junit.xml}

review:
  stage: plan
  rules:
  - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
  # Exit code 2 says that there are changes.
  - >-
    CLIENT_CERT="$PLAN_CERT" CLIENT_KEY="$PLAN_KEY"
    ci/remote plan --site production --canary --summary plan.md || [ $? = 2 ]
  # A refused plan is posted too.
  after_script:
  - >-
    [ ! -e plan.md ] || curl --fail --silent --show-error --output /dev/null --header "PRIVATE-TOKEN: $COMMENT_TOKEN"
    --data-urlencode body@plan.md "$CI_API_V4_URL/projects/$CI_MERGE_REQUEST_PROJECT_ID/merge_requests/$CI_MERGE_REQUEST_IID/notes"

plan:
  stage: plan
  rules:
  - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  script:
  # Exit code 2 says that there are changes. Without any, no plan is saved.
  - ci/remote plan --site production --canary --out site.plan --expires 24h || [ $? = 2 ]
  artifacts: {paths: [site.plan], expire_in: 1 day}

apply:
  stage: apply
  rules:
  - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
    when: manual
  environment: production
  resource_group: production
  script:
  - if [ -e site.plan ]; then ci/remote apply site.plan; fi
