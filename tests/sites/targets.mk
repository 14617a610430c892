# The two laws of sites, and one repository that drives all three products: tests/laws/README.md. With PROGRAM=FILE, nothing is built.

SITES_SCRIPTS := $(foreach loop,source watch lxd incus,'sites/loops $(loop)') sites/fleet sites/neighbours
SITES_REPOSITORIES ?= 40

.PHONY: sites sites-quick bench-sites
sites sites-quick: PACKAGES += chromium
sites-quick: test-program lxd incus
	PROGRAM=$(TEST_PROGRAM) JOBS=1 tests/laws/run-scripts 'sites/same-set 1 4' $(SITES_SCRIPTS)

sites: test-program lxd incus
	PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts 'sites/same-set $(SEED) $(SITES_REPOSITORIES)' $(SITES_SCRIPTS)

# Ten sites in one controller beside ten controllers, and the time from a push hook to converged, on a real Incus. Needs root.
bench-sites: packages toolchain incus
	$(if $(GIVEN_PROGRAM),,cargo build --release --locked --package seedbed-lite)
	tests/bench/sites.py $(or $(GIVEN_PROGRAM),target/release/seedbed-lite)
