# The laws, checked on drawn histories: tests/laws/README.md. With PROGRAM=FILE, nothing is built.

.PHONY: laws laws-members laws-remote laws-quick laws-program
laws: laws-members laws-remote
laws-members laws-remote laws-quick: laws-program
laws-program: packages toolchain
	[ -n "$(LAWS_GIVEN)" ] || cargo build

# The default of PROGRAM is the release that is packaged.
LAWS_GIVEN = $(if $(filter file,$(origin PROGRAM)),,$(PROGRAM))
LAWS_PROGRAM = $(or $(LAWS_GIVEN),target/debug/seedbed)
LAWS_SECONDS ?= 3600
LAWS = tests/laws/run --program $(LAWS_PROGRAM) --jobs 2

# New seeds, half of the time on simulated hosts and half on real containers. Needs root.
laws-members:
	@failed=0; for host in fake linux; do \
	    $(LAWS) --host $$host --seconds $$(($(LAWS_SECONDS) / 2)) || failed=1; \
	done; exit $$failed

# The same, half of the time on a real LXD and half on a real Incus.
laws-remote: lxd incus
	failed=0; for host in lxd incus; do \
	    $(LAWS) --host $$host --seconds $$(($(LAWS_SECONDS) / 2)) || failed=1; \
	done; exit $$failed

# Fixed seeds. Without root only the unit tests run, unless SEEDBED_REQUIRE_ROOT is set.
laws-quick: lxd incus
	PROGRAM=$(LAWS_PROGRAM) python3 -m unittest discover --start-directory tests/laws/unit --top-level-directory tests
	@if [ "$$(id -u)" != 0 ] && [ -z "$$SEEDBED_REQUIRE_ROOT" ]; then echo "The laws were not checked: they need root."; else \
	    $(LAWS) --shrink 60 --host fake $(addprefix --seed ,38 49 78 198 57) && \
	    $(LAWS) --shrink 60 --host linux $(addprefix --seed ,441 358) && \
	    $(LAWS) --shrink 0 --host linux --length 3 --seed 444 && \
	    $(LAWS) --shrink 0 --host lxd --seed 14 && \
	    $(LAWS) --shrink 0 --host incus --seed 8; \
	fi
