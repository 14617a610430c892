# Tests on Debian 12 guests under QEMU: docs/testing.md. They need root.
# PROGRAM=FILE packages a program that is built already, and ONLY=PATTERN selects tests by name.

MACHINE_TESTS := cd tests/machine && python3 -m unittest --verbose

.PHONY: test-machine test-machine-smoke bench-machine machine-smoke-guest machine-guest

machine-guest machine-smoke-guest: PACKAGES += mmdebstrap qemu-system-x86 xz-utils python3
machine-guest: packages
	tests/machine/build
machine-smoke-guest: packages
	tests/machine/build --without-zfs

test-machine: machine-guest
	$(MAKE) deb DEB_OPTIONS=--fast
	$(MACHINE_TESTS) $(if $(ONLY),-k '$(ONLY)')

# What CI has time for: one guest, without ZFS.
test-machine-smoke: machine-smoke-guest
	$(MAKE) deb DEB_OPTIONS=--fast
	$(MACHINE_TESTS) $$(grep -v '^#' smoke.txt)

# Launch, snapshot and delete on zfs, beside LXD in the same guest.
bench-machine: machine-guest
	$(MAKE) deb DEB_OPTIONS=--fast
	python3 tests/machine/bench.py
