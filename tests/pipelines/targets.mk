# From a pull request to production: policies, rendered preseeds, commit statuses and the example pipelines. They need root.
# Gitea, conftest, act and actionlint come from conda-forge, so they also need micromamba. With PROGRAM=FILE, nothing is built.

GITLAB_CI_LOCAL_VERSION := 4.75.1

.PHONY: pipelines pipeline-tools
pipelines: test-program lxd incus pipeline-tools
	PROGRAM=$(TEST_PROGRAM) JOBS=1 tests/laws/run-scripts pipelines/policies pipelines/promotion pipelines/stages \
	    'pipelines/forges github' 'pipelines/forges gitlab' 'pipelines/preseeds lxd' 'pipelines/preseeds incus' pipelines/examples

pipeline-tools: packages node
	@test -x target/forge/bin/gitea || command -v micromamba >/dev/null || \
	    { echo "micromamba is missing: install it as https://mamba.readthedocs.io says, and run make again"; exit 1; }
	test -x target/forge/bin/gitea || \
	    micromamba create --quiet --yes --prefix "$(CURDIR)/target/forge" -c conda-forge gitea=1.25 conftest=0.68 act=0.2 actionlint
	target/forge-npm/node_modules/.bin/gitlab-ci-local --version 2>/dev/null | grep -qxF $(GITLAB_CI_LOCAL_VERSION) || \
	    npm install --prefix target/forge-npm --ignore-scripts --no-audit --no-fund gitlab-ci-local@$(GITLAB_CI_LOCAL_VERSION)

# `validate` of ten sites beside one, and `render` beside `validate`.
.PHONY: bench-sets
bench-sets: packages toolchain
	$(if $(GIVEN_PROGRAM),,cargo build --release --locked --package seedbed-lite)
	tests/bench/sets.py $(or $(GIVEN_PROGRAM),target/release/seedbed-lite)
