# What is shipped: docs/installing.md. PROGRAM=FILE takes a program that is built already.

PREFIX ?= /usr/local
PROGRAM ?= target/release/seedbed
BUILT := $(if $(filter file,$(origin PROGRAM)),release)
STATIC_TARGET ?= $(shell uname -m)-unknown-linux-musl
DEB_VERSION := 3.8.0
DEB := target/debian/seedbed.deb
TEST_DEB := target/test-package/seedbed.deb
STAGE := target/stage

.PHONY: release install uninstall sbom cargo-deb deb test-package deb-test static reproducible wheel test-install check-portable

release: toolchain
	packaging/release

install: $(BUILT)
	packaging/install "$(PROGRAM)" "$(PREFIX)" "$(DESTDIR)"
	@echo "To run it as a service: systemd-sysusers && systemctl enable --now seedbed"

uninstall:
	cd "$(DESTDIR)$(PREFIX)" && rm -rf bin/seedbed lib/systemd/system/seedbed.service lib/systemd/system/seedbed-containers.service \
	    lib/systemd/system/seedbed-watch@.service lib/sysusers.d/seedbed.conf lib/tmpfiles.d/seedbed.conf share/seedbed share/man/man1/seedbed.1 share/man/man1/seedbed-*.1 \
	    share/bash-completion/completions/seedbed share/fish/vendor_completions.d/seedbed.fish share/zsh/*/_seedbed

sbom: toolchain
	mkdir -p target
	packaging/sbom > target/seedbed.cdx.json

cargo-deb: toolchain
	@cargo deb --version 2>/dev/null | grep -qF $(DEB_VERSION) || { \
	    echo "Installing cargo-deb $(DEB_VERSION)"; \
	    CARGO_PROFILE_DEV_DEBUG=false cargo install --quiet --locked --debug --force --version $(DEB_VERSION) cargo-deb; \
	}

# The files have the time of the newest commit, so that one program always gives the same package.
deb: PACKAGES := dpkg-dev python3
deb: packages sbom cargo-deb $(BUILT)
	rm -rf $(STAGE)
	packaging/install "$(PROGRAM)" /usr $(STAGE)
	strip $(STAGE)/usr/bin/seedbed
	gzip -9 --no-name $(STAGE)/usr/share/man/man1/*
	SOURCE_DATE_EPOCH=$${SOURCE_DATE_EPOCH:-$$(git log -1 --format=%ct || date +%s)} \
	    cargo deb --package seedbed --no-build --no-strip --compress-system $(DEB_OPTIONS) --output $(DEB)

# The package with the program of the tests. It has its own path, so that nobody installs it as a release.
test-package: test-program
	mkdir -p $(dir $(TEST_DEB))
	$(MAKE) deb DEB=$(TEST_DEB) DEB_OPTIONS=--fast PROGRAM=$(TEST_PROGRAM)

# Boots a Debian 12 that has only what the package depends on, and installs, uses, upgrades and removes it there. Needs root.
deb-test: PACKAGES += mmdebstrap
deb-test: test-package
	depends="$$(dpkg-deb --field $(TEST_DEB) Depends | sed -E 's/ [(|][^,]*//g; s/ //g'),apt"; \
	[ -f target/debian-clean.squashfs ] && grep -sqxF "$$depends" target/debian-clean.txt || { \
	    examples/debian-root target/debian-clean.squashfs "$$depends" && echo "$$depends" >target/debian-clean.txt; \
	}
	tests/cargo test --test cluster images::package -- --ignored

# The whole program as one file. `make dist` has such a file of seedbed-lite, without a second Rust target.
static: PACKAGES := musl-tools openssl
static: packages toolchain
	rustup target add $(STATIC_TARGET)
	packaging/release --target $(STATIC_TARGET)
	! readelf --program-headers target/$(STATIC_TARGET)/release/seedbed | grep INTERP
	target/$(STATIC_TARGET)/release/seedbed validate examples/three-members.yaml
	packaging/try-remote target/$(STATIC_TARGET)/release/seedbed

reproducible: toolchain
	packaging/reproduce

# The small program for pip and uv. pyproject.toml says how it is packed, and with which maturin.
wheel maturin: PACKAGES := python3-venv
wheel: maturin
	rm -rf target/wheel
	target/pip/bin/maturin build --out target/wheel --profile $(or $(WHEEL_PROFILE),release)

.PHONY: maturin dist dist-test
maturin: packages toolchain
	[ -x target/pip/bin/pip ] || python3 -m venv target/pip
	target/pip/bin/pip install --quiet --disable-pip-version-check "$$(grep -o 'maturin==[0-9.]*' pyproject.toml)"

# Everything that a release offers, in target/dist. Needs root. SEEDBED_DOWNLOAD_URL overrides packaging/download-url.
dist:
	$(MAKE) packages maturin PACKAGES='python3-venv binutils mmdebstrap umoci'
	$(MAKE) deb
	packaging/dist $(DEB)

# Uses each of these files outside of the checkout.
dist-test: dist
	$(MAKE) packages PACKAGES='curl dnsmasq-base iproute2 openssl skopeo'
	tests/install/dist.sh

# Installs outside of the checkout, and uses what was installed. ONLY names one way: wheel, hook, cargo or action.
test-install: PACKAGES := python3-venv git
test-install: packages toolchain $(if $(filter hook cargo action,$(ONLY)),,test-program)
	tests/install/run $(ONLY)

PORTABLE_TARGETS := aarch64-apple-darwin x86_64-apple-darwin x86_64-unknown-freebsd
# Only the Rust is checked: the C code of ring would need a compiler for each target.
check-portable: toolchain
	rustup target add $(PORTABLE_TARGETS)
	CC=true AR=true cargo check --locked --package seedbed-lite $(addprefix --target ,$(PORTABLE_TARGETS))
