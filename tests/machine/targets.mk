# Tests on Debian 12 guests under QEMU, or on Debian 13 with MACHINE_RELEASE=trixie: tests/README.md. They need root.
# PROGRAM=FILE packages another program than that of the tests, and ONLY=PATTERN selects tests by name.

MACHINE_TESTS = cd tests/machine && MACHINE_DEB="$(CURDIR)/$(TEST_DEB)" python3 -m unittest --verbose
STORAGE_MODULES := test_volumes test_pools test_kept
CLUSTER_MODULES := test_failover test_main_job test_tutorials
QEMU_x86_64 := qemu-system-x86
QEMU_aarch64 := qemu-system-arm
QEMU_PACKAGE = $(QEMU_$(shell uname -m))

.PHONY: test-machine test-machine-system test-machine-storage test-machine-clusters test-machine-smoke bench-machine machine-packages machine-smoke-guest machine-guest

# QEMU's packages must be of one release, and the machine may have qemu-utils from the backports.
machine-packages:
	@[ -n "$(QEMU_PACKAGE)" ] || { echo "No guest is defined for $$(uname -m): use an x86-64 or ARM64 machine." >&2; exit 1; }
	@command -v "qemu-system-$$(uname -m)" >/dev/null || ! dpkg-query -W -f='$${Version}' qemu-utils 2>/dev/null | grep -q '~bpo' || { \
	    . /etc/os-release && apt-get update -qq && DEBIAN_FRONTEND=noninteractive \
	        apt-get install -qq -y --no-install-recommends -t "$$VERSION_CODENAME-backports" $(QEMU_PACKAGE); \
	}
	$(MAKE) packages PACKAGES='mmdebstrap $(QEMU_PACKAGE) squashfs-tools xz-utils openssh-client openssl python3 dpkg-dev busybox-static libfaketime'

machine-guest: machine-packages
	tests/machine/build
machine-smoke-guest: machine-packages
	tests/machine/build --without-zfs

test-machine: machine-guest test-package
	$(MACHINE_TESTS) $(if $(ONLY),-k '$(ONLY)')

# The same tests in three parts.
test-machine-storage: machine-guest test-package
	$(MACHINE_TESTS) $(STORAGE_MODULES)
test-machine-system: machine-guest test-package
	$(MACHINE_TESTS) $(filter-out $(STORAGE_MODULES) $(CLUSTER_MODULES),$(basename $(notdir $(wildcard tests/machine/test_*.py))))
# An unoptimised program is too slow for three emulated members.
test-machine-clusters: machine-guest
	mkdir -p $(dir $(TEST_DEB))
	$(MAKE) deb DEB=$(TEST_DEB) DEB_OPTIONS=--fast
	$(MACHINE_TESTS) $(CLUSTER_MODULES)

# The events of a whole machine under a replicated instance.
.PHONY: test-machine-failover
test-machine-failover: machine-smoke-guest test-package
	MACHINE_DEB="$(CURDIR)/$(TEST_DEB)" PROGRAM=$(TEST_PROGRAM) tests/failover/machine.sh

# The quick part: one guest, without ZFS.
test-machine-smoke: machine-smoke-guest test-package
	$(MACHINE_TESTS) $$(grep -v '^#' smoke.txt)

# Launch, snapshot and delete on zfs, beside LXD in the same guest.
bench-machine: machine-guest
	$(MAKE) deb DEB_OPTIONS=--fast
	python3 tests/machine/bench.py
