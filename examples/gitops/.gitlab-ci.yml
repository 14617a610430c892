# Checks every change. On the default branch it saves a plan, and applies exactly that one when a person says so.
# The approval guards against mistakes, not against who can push to that branch: the key that plans can do everything.
# Variables of the project: PROGRAM_URL, PROGRAM_SHA256, CLUSTER_URL, CLUSTER_CERT, CLIENT_CERT and, protected, CLIENT_KEY.
# Where the cluster follows the repository, keep only the first job.
stages: [validate, plan, apply]
default:
  image: buildpack-deps:bookworm-curl
  before_script:
  - ci/install-seedbed /usr/local/bin

validate:
  stage: validate
  script:
  - >-
    seedbed validate --strict base --overlay sites/production
    --report text --report gitlab=gl-code-quality.json --report junit=junit.xml
  - seedbed validate --strict base --overlay sites/staging
  artifacts:
    when: always
    reports: {codequality: gl-code-quality.json, junit: junit.xml}

plan:
  stage: plan
  rules:
  - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  script:
  # Exit code 2 says that there are changes. Without any, no plan is saved.
  - ci/remote plan base --overlay sites/production --canary --out site.plan --expires 24h || [ $? = 2 ]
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
