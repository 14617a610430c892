# The two laws of sites, and one repository that drives all three products: tests/laws/README.md. With PROGRAM=FILE, nothing is built.

SITES_SCRIPTS := $(foreach loop,source watch lxd incus,'sites/loops $(loop)') sites/fleet sites/neighbours 'sites/answers incus'
SITES_REPOSITORIES ?= 40

.PHONY: sites sites-quick bench-sites
sites sites-quick: PACKAGES += chromium
sites-quick: test-program lxd incus
	PROGRAM=$(TEST_PROGRAM) JOBS=1 tests/laws/run-scripts 'sites/same-set 1 4' $(SITES_SCRIPTS)

sites: test-program lxd incus
	PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts 'sites/same-set $(SEED) $(SITES_REPOSITORIES)' $(SITES_SCRIPTS) 'sites/answers lxd'

# Ten sites in one controller beside ten controllers, and the time from a push hook to converged, on a real Incus. Needs root.
bench-sites: packages toolchain incus
	$(if $(GIVEN_PROGRAM),,cargo build --release --locked --package seedbed-lite)
	tests/bench/sites.py $(or $(GIVEN_PROGRAM),target/release/seedbed-lite)

# How fast a controller answers while a commit waits for its health check, and `status` of ten sites. Needs root.
.PHONY: bench-answers
bench-answers: packages toolchain incus
	$(if $(GIVEN_PROGRAM),,cargo build --release --locked --package seedbed-lite)
	tests/bench/answers.py $(or $(GIVEN_PROGRAM),target/release/seedbed-lite)
