# From a pull request to production: policies, rendered preseeds, commit statuses and the example pipelines. They need root.
# Gitea, conftest, act and actionlint come from conda-forge, so they also need micromamba. With PROGRAM=FILE, nothing is built.

# Later releases need Node.js 22.
GITLAB_CI_LOCAL_VERSION := 4.62.0

.PHONY: pipelines pipeline-tools
pipelines: test-program lxd incus pipeline-tools
	PROGRAM=$(TEST_PROGRAM) JOBS=1 tests/laws/run-scripts pipelines/policies pipelines/promotion \
	    'pipelines/forges github' 'pipelines/forges gitlab' 'pipelines/preseeds lxd' 'pipelines/preseeds incus' pipelines/examples

pipeline-tools: PACKAGES += $(if $(shell command -v npm),,npm)
pipeline-tools: packages
	@test -x target/forge/bin/gitea || command -v micromamba >/dev/null || \
	    { echo "micromamba is missing: install it as https://mamba.readthedocs.io says, and run make again"; exit 1; }
	test -x target/forge/bin/gitea || \
	    micromamba create --quiet --yes --prefix "$(CURDIR)/target/forge" -c conda-forge gitea=1.25 conftest=0.68 act=0.2 actionlint
	test -x target/forge-npm/node_modules/.bin/gitlab-ci-local || \
	    npm install --prefix target/forge-npm --ignore-scripts --no-audit --no-fund gitlab-ci-local@$(GITLAB_CI_LOCAL_VERSION)

# `validate` of ten sites beside one, and `render` beside `validate`.
.PHONY: bench-sets
bench-sets: packages toolchain
	$(if $(GIVEN_PROGRAM),,cargo build --release --locked --package seedbed-lite)
	tests/bench/sets.py $(or $(GIVEN_PROGRAM),target/release/seedbed-lite)
