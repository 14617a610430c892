# `make help` lists the main targets.

# Debian packages that the daemon, its build and the tests of `make test` use.
QUICK_PACKAGES := gcc libc6-dev iproute2 dnsmasq-base nftables btrfs-progs ca-certificates libxml2-utils procps \
    attr e2fsprogs mount xfsprogs lxd-client lxc busybox-static squashfs-tools libarchive-tools xz-utils openssl \
    curl git openssh-client shellcheck python3-venv
# The other tests need more.
PACKAGES := $(QUICK_PACKAGES) g++ faketime tmux
# The ssh server of a private repository. This package starts no service.
PACKAGES += dropbear-bin
# The firewalls beside which bridges are tested. Installing ufw does not enable it.
PACKAGES += iptables ufw
# Tests delay packets with these.
PACKAGES += vde-switch vde-wirefilter
# What the daemon of LXD needs besides. It is unpacked, not installed.
PACKAGES += libdqlite0 rsync
# tests/remote/run-unit starts the unit of the controller.
PACKAGES += systemd

# A shell that has not been restarted since rustup ran does not know cargo; one that is not root's does not know `ip`.
export PATH := $(HOME)/.cargo/bin:$(PATH):/usr/sbin:/sbin

# The long targets draw from this number, and their command lines show it. SEED=N repeats a run.
SEED := $(or $(SEED),$(shell date +%s))

# Scripts test the shared build, unless PROGRAM=FILE names another. The default of PROGRAM is the release that is packaged.
GIVEN_PROGRAM := $(PROGRAM)
TEST_PROGRAM := $(or $(GIVEN_PROGRAM),target/debug/seedbed)

FUZZ_SECONDS ?= 60
FUZZ_OPTIONS ?=
# A target may name its share of FUZZ_SECONDS: the readers of images are small, and get a quarter each.
FUZZ_TARGETS := parse validate plan edit archive/4 stream/4

DENY_VERSION := 0.22.3

.PHONY: demo test clients deny soak chaos oracle bench bench-validate bench-objects fuzz packages cargo toolchain

# With FAILOVER=1 it ends with the crash of a member.
# The profile is in Cargo.toml: a release is optimised for much longer, and this is to be shown soon.
# Ubuntu has these packages too, unlike some of those for the tests.
demo: PACKAGES := gcc libc6-dev iproute2 dnsmasq-base nftables lxc busybox-static $(if $(FAILOVER),btrfs-progs)
demo: packages cargo
	cargo build --profile demo --package seedbed
	./target/demo/seedbed sandbox examples/three-members.yaml \
	    $$(examples/busybox-image.sh target/busybox.tar.gz && echo --image target/busybox.tar.gz $(if $(FAILOVER),--failover))

define HELP
Try and install:
  make demo            Starts a cluster of three members on this machine, and removes it again
  make deb             Builds the Debian package
  make dist            Builds all files of a release
Check a change:
  make test            Runs the lints and the main tests
  make test-ci         Runs the Rust tests that .ci/run adds to those
  make suite-NAME      Runs one slow suite of tests/suites.txt, such as runtime, laws or remotes
  make test-all        Runs all suites, for hours
  make test-upgrade    Upgrades from the real programs of two releases
  make fuzz            Looks for inputs that break the readers, the planner and the editor
  make deny            Checks the licences, origins and advisories of the dependencies
Measure:
  make bench           Measures beside LXD and etcd, for about an hour
  make bench-validate  Measures validation beside check-jsonschema

SEED=N repeats a random run. tests/README.md describes all targets.
endef

.PHONY: help
help:
	$(info $(HELP))
	@:

.PHONY: test-quick test-ci test-runtime test-lxd test-all test-program ci-packages ci-tools lint-format
test test-quick lint-scripts: PACKAGES := $(QUICK_PACKAGES)
test: lint-format lint-scripts test-quick

test-quick: packages toolchain
	tests/run quick

# The Rust tests of the other sizes in tests/sizes.txt. The first target also builds, and so lints, the benchmark.
test-ci: packages toolchain lxd incus
	tests/cargo build --bench load
	tests/run ci

test-runtime test-lxd: test-%: packages toolchain lxd incus
	tests/run $*

ci-packages: packages toolchain
ci-tools: lxd incus

test-all:
	tests/run-suites all

suite-%:
	tests/run-suites $*

# Without a test among its targets, cargo would choose other features of the dependencies, and compile everything again.
test-program: packages toolchain
	$(if $(GIVEN_PROGRAM),,tests/cargo build --bin seedbed --test architecture)

lint-format: toolchain
	cargo fmt --check

.PHONY: lint-scripts
lint-scripts: packages
	tests/lint/run

include tests/machine/targets.mk
include tests/laws/targets.mk
include tests/sites/targets.mk
include tests/preseeds/targets.mk
include tests/pipelines/targets.mk
include tests/backups/targets.mk
include tests/failover/targets.mk

# Licences, doubled crates and where crates come from; known holes and crates that nobody keeps, where the database of
# advisories can be had. cargo-deny is built once, without optimising: it runs for a second.
deny: cargo-deny
	cargo deny check licenses bans sources
	@if cargo deny fetch db >/dev/null 2>&1; then \
	    cargo deny check advisories; \
	else \
	    echo "Advisories were not checked: their database could not be fetched."; \
	fi

.PHONY: cargo-deny
cargo-deny: toolchain
	@cargo deny --version 2>/dev/null | grep -qF $(DENY_VERSION) || { \
	    echo "Installing cargo-deny $(DENY_VERSION)"; \
	    CARGO_PROFILE_DEV_DEBUG=false cargo install --quiet --locked --debug --force --version $(DENY_VERSION) cargo-deny; \
	}

SOAK_SECONDS ?= 1800
SIM_SEEDS ?= 5000
.PHONY: simulations hostile soak-clusters
soak: simulations hostile soak-clusters

# New seeds for the simulations, and for the property tests of manifests and plans.
simulations: packages toolchain
	SEEDBED_FIRST_SEED=$(SEED) SEEDBED_SIM_SEEDS=$(SIM_SEEDS) tests/cargo test --test simulation every_seed -- --nocapture
	SEEDBED_FIRST_SEED=$(SEED) SEEDBED_SIM_SEEDS=$(SIM_SEEDS) tests/cargo test --test plan kept::histories
	SEEDBED_FIRST_SEED=$(SEED) SEEDBED_SIM_SEEDS=$(SIM_SEEDS) tests/cargo test --lib two_copies_never_run
	PROPTEST_RNG_SEED=$(SEED) tests/cargo test --test manifests --test plan

# Hostile inputs of their full size.
hostile: packages toolchain
	SEEDBED_HOSTILE_FULL=1 tests/cargo test --test cli hostile -- --nocapture

# The half hour that the suite `runtime` has in 45 seconds, at its real length.
soak-clusters: packages toolchain
	SEEDBED_SOAK_SEED=$${SEEDBED_SOAK_SEED:-$(SEED)} SEEDBED_SOAK_SECONDS=$(SOAK_SECONDS) tests/cargo test --test cluster soak -- --nocapture

# The faults of the suite `runtime` drawn by chance, for hours: CHAOS_RUNS times CHAOS_SECONDS on new clusters of 3 and of 5, whose small disks
# would not hold more. Then five members are restarted in all 120 orders. SEEDBED_CHAOS_SEED=N repeats a run.
CHAOS_SECONDS ?= 600
CHAOS_RUNS ?= 12
chaos: export SEEDBED_CHAOS_SECONDS = $(CHAOS_SECONDS)
chaos: packages toolchain
	for run in $$(seq $(CHAOS_RUNS)); do \
	    SEEDBED_CHAOS_SEED=$${SEEDBED_CHAOS_SEED:-$$(($(SEED) + run))} tests/cargo test --test cluster whatever_happens_nothing -- --nocapture || exit 1; \
	done
	tests/cargo test --test cluster restarted_in_every_order -- --nocapture

# promtool checks examples/monitoring, and Prometheus answers each panel of the dashboard from a cluster.
.PHONY: monitoring
monitoring: PACKAGES += prometheus
monitoring: packages toolchain
	tests/cargo test --test cluster monitoring::examples -- --ignored

# Debian 12 with systemd boots, pulled from a simplestreams server of the tests. Its root is built once, in about a minute.
.PHONY: debian
debian: PACKAGES += mmdebstrap
debian: packages toolchain
	test -f target/debian-12.squashfs || examples/debian-root target/debian-12.squashfs
	tests/cargo test --test cluster images::debian -- --ignored

# The tutorial with real nginx and PostgreSQL, and the tests that need the program `sops`. Some minutes.
.PHONY: service service-image service-quick
service: service-image test-program
	PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts services/commits
	PATH="$(CURDIR)/target/sops/bin:$$PATH" tests/cargo test --test cluster service:: -- --skip drill:: --ignored --nocapture --test-threads 1

service-quick: test-program
	PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts services/files services/disks services/network services/volume-moves services/volume-copies

service backups bench-backups service-image: PACKAGES += mmdebstrap age
.PHONY: sops
sops: packages
	test -x target/sops/bin/sops || command -v sops || micromamba create -y -p target/sops -c conda-forge go-sops

service-image: sops toolchain
	test -f target/service.squashfs || examples/debian-root target/service.squashfs nginx-light,postgresql,fcgiwrap,systemd-resolved

# The play of examples/ansible forms a cluster.
.PHONY: ansible
ansible: PACKAGES += ansible-core
ansible: packages toolchain
	tests/cargo test --test cluster book::examples::the_play -- --ignored

# Asks a real LXD 5.0.2 and Incus 6.0.4 about every key with good and bad values, writes what
# they say into tests/oracle and holds the key table to it. About twenty minutes; SEEDBED_ORACLE=lxd-5.0.2 asks one of them.
oracle: packages toolchain lxd incus
	tests/cargo test --test oracle -- --ignored record --nocapture
	tests/cargo test --test oracle -- --include-ignored --skip record

# The web page with 10,000 objects, in outages and under axe-core, and its pictures for docs/pictures, which are left in
# target/tmp. Some minutes.
AXE_VERSION := 4.14.2
.PHONY: ui
ui: PACKAGES += fonts-inter
ui: packages toolchain node
	npm install --prefix target/axe --ignore-scripts --no-audit --no-fund axe-core@$(AXE_VERSION)
	tests/cargo test --test cluster ui:: -- --ignored --nocapture --test-threads 1

# Seedbed against real servers. CI and the suite `lxd` have LXD and Incus alone; this adds OVN, clusters of both, and Incus 7. Needs root.
REMOTE_TARGETS := $(addprefix test-remote-,standalone lxd-3 incus-2 incus7)
.PHONY: test-remote $(REMOTE_TARGETS) bench-remote bench-incus bench-kept lxd incus incus7 incus-newest
test-remote:
	$(MAKE) --keep-going $(REMOTE_TARGETS) test-remote-oci

$(REMOTE_TARGETS): PACKAGES += ovn-central openvswitch-switch
$(REMOTE_TARGETS): export SEEDBED_REQUIRE_ROOT = 1
$(REMOTE_TARGETS): packages toolchain lxd incus

test-remote-standalone:
	PATH="$(CURDIR)/target/incus/usr/bin:$$PATH" tests/cargo test --test cluster the_client_of_incus -- --ignored
	failed=0; for server in lxd-1 incus-1; do \
	    SEEDBED_REMOTE=$$server tests/cargo test --test remote -- --ignored --skip members:: --skip kinds:: || failed=1; \
	done; exit $$failed

test-remote-lxd-3 test-remote-incus-2: test-remote-%:
	SEEDBED_REMOTE=$* tests/cargo test --test remote -- --include-ignored --skip stand_in:: --skip formation:: --skip kinds::buckets

test-remote-incus7: incus7 incus-newest
	SEEDBED_REMOTE=incus7-1 tests/cargo test --test remote -- --skip members:: --skip ovn:: --skip stand_in::
	SEEDBED_REMOTE=incus7-1 tests/cargo test --test remote -- --ignored kinds::
	SEEDBED_REMOTE=incus-newest-1 tests/cargo test --test remote -- --include-ignored keys:: kinds:: order::
	PROGRAM=target/debug/seedbed tests/remote/upgrade.sh

.PHONY: test-remote-oci
test-remote-oci: PACKAGES += skopeo umoci
test-remote-oci: test-program incus7
	tests/remote/unpack docker-registry
	PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts remote/oci

# Profiles on a real LXD, beside the bare API calls, a loop of `lxc` and Ansible. Needs root and some minutes.
bench-remote: PACKAGES += ansible python3 time
bench-remote: packages toolchain lxd
	$(if $(GIVEN_PROGRAM),,cargo build --release --locked --package seedbed-lite)
	tests/bench/remote.py $(or $(GIVEN_PROGRAM),target/release/seedbed-lite)

# 1,000 profiles on a real Incus, beside the bare API calls. Needs root and a minute.
bench-incus: packages toolchain incus
	$(if $(GIVEN_PROGRAM),,cargo build --release --locked --package seedbed-lite)
	tests/bench/incus.py $(or $(GIVEN_PROGRAM),target/release/seedbed-lite)

# A prune, its revert and a rebuild on a real Incus, beside its own client. Needs root and a minute.
bench-kept: packages toolchain incus
	$(if $(GIVEN_PROGRAM),,cargo build --release --locked --package seedbed-lite)
	tests/bench/kept.py $(or $(GIVEN_PROGRAM),target/release/seedbed-lite)

lxd incus: packages
	tests/remote/unpack $@

# It refuses the Open vSwitch of Debian 12, so its tests leave OVN out.
incus7: packages
	tests/remote/unpack-incus7

incus-newest: packages
	tests/remote/unpack-incus7 newest

# The tests of the web page drive a browser.
ci-packages test-ci test-runtime test-lxd ui: PACKAGES += chromium

# Upgrades from the real programs of two releases, which are built once from the git history. Needs root.
.PHONY: test-upgrade
test-upgrade: packages toolchain
	tests/fixtures/build-release 0e951351
	tests/fixtures/build-release de69ab36
	SEEDBED_REQUIRE_ROOT=1 tests/cargo test --test cluster releases::programs -- --ignored --test-threads 1

# Sends backups and an image to a real LXD, takes its backups in, and validates against it. Less than a minute.
.PHONY: interop
interop: packages toolchain lxd
	PATH="$(CURDIR)/target/lxd/usr/bin:$$PATH" tests/cargo test --test cluster real_lxd -- --ignored

# Other people's clients: pylxd, Ansible, `incus`, schemathesis on /1.0/openapi.json, and `lxc` side by side with a real LXD. Needs root and
# some minutes. ONLY=pylxd runs one of them; EXAMPLES and SEED are the knobs of schemathesis. With PROGRAM=FILE, nothing is built.
CLIENT_TESTS := target/clients/bin/python -W ignore::ResourceWarning -m unittest discover --verbose --start-directory tests/clients
.PHONY: clients-quick client-tools
clients: test-program client-tools $(if $(filter ansible pylxd,$(ONLY)),,lxd incus)
	SEED=$(SEED) $(CLIENT_TESTS) --pattern 'test_*$(ONLY)*.py'

clients-quick: test-program client-tools
	failed=0; for client in ansible pylxd; do \
	    timeout --foreground --signal KILL 600 $(CLIENT_TESTS) --pattern test_$$client.py || failed=1; \
	done; exit $$failed

client-tools: packages
	[ -d target/clients ] || python3 -m venv target/clients
	target/clients/bin/pip install --quiet --no-compile --requirement tests/clients/requirements.txt

# The benchmarks that tests/bench/all names, with one release build.
.PHONY: bench-all
bench-all:
	tests/bench/all

# Takes about an hour. ROUNDS, ONLY, IDLE and QUICK are the knobs: see tests/bench/run.
bench: packages toolchain
	tests/bench/run

# Validation alone, beside check-jsonschema: some minutes, and no root is needed.
bench-validate: packages toolchain
	tests/bench/validate

# What one member does with 10,000 and with 100,000 objects: about ten minutes, and no root is needed. COUNTS and IDLE are the
# knobs: see tests/bench/objects.py.
bench-objects: release
	tests/bench/objects.py

# How the cost of one member follows the size of a job: some minutes. ONLY names parts of tests/bench/growth.py.
.PHONY: bench-growth bench-members
bench-growth: release
	tests/bench/growth.py $(ONLY)

# Joins, an apply and the loss of the leader, with up to 50 members on real hosts and 100 on simulated ones. Needs root.
bench-members: packages release
	tests/bench/members.py linux 5 20 50
	tests/bench/members.py fake 100

# The processor time of 1,000 health probes in 10 s. Some minutes. Needs root.
.PHONY: bench-probes
bench-probes: packages release
	tests/bench/probes

# Build times beside release de69ab36: several hours. ONLY is one of edit, small, demo, release, test and ci.
.PHONY: bench-build
bench-build: packages toolchain
	tests/bench/build.py $(ONLY)

# New inputs stay in target/fuzz: what broke something belongs into tests/fuzz/corpus. Stable Rust has no sanitizers, but
# the program has no unsafe code in these layers that they could watch.
fuzz: fuzz-targets
	@for share in $(FUZZ_TARGETS); do \
	    target=$${share%/*}; divided=$${share#"$$target"}; seconds=$$((1 + ($(FUZZ_SECONDS) - 1) $$divided)); \
	    mkdir -p target/fuzz/corpus/$$target && \
	    cargo fuzz run $(FUZZ_OPTIONS) --fuzz-dir tests/fuzz --sanitizer none --target-dir target/fuzz $$target \
	        target/fuzz/corpus/$$target tests/fuzz/corpus/$$target -- -max_total_time=$$seconds \
	        -seed=$(SEED) -timeout=10 -rss_limit_mb=1024 -max_len=16384 -dict=tests/fuzz/words.dict -print_final_stats=1 || exit 1; \
	done

.PHONY: fuzz-targets
fuzz-targets: packages toolchain
	@command -v cargo-fuzz >/dev/null || { echo "Installing cargo-fuzz"; cargo install --quiet --locked --debug cargo-fuzz; }
	cargo fuzz build $(FUZZ_OPTIONS) --fuzz-dir tests/fuzz --sanitizer none --target-dir target/fuzz

include packaging/targets.mk

packages:
	@command -v dpkg-query >/dev/null || { echo "Not a Debian system: see to it that these are there: $(PACKAGES)"; exit 0; }; \
	missing=$$(for package in $(PACKAGES); do \
	    dpkg-query -W -f='$${db:Status-Status}' $$package 2>/dev/null | grep -qx installed || printf ' %s' $$package; \
	done); \
	[ -n "$$missing" ] || exit 0; \
	if [ "$$(id -u)" != 0 ]; then \
	    echo "Missing packages:$$missing. Without them only --host fake works. To install: sudo apt-get install$$missing"; \
	    exit 0; \
	fi; \
	echo "Installing with apt-get:$$missing"; \
	apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends $$missing

cargo:
	@command -v cargo >/dev/null || { echo "cargo is missing: install Rust from https://rustup.rs and run make again"; exit 1; }

# Only tests use Node.js. Debian's is too old for them.
NODE_VERSION := 26
.PHONY: node
node:
	@[ "$$(node --print 'String(parseInt(process.versions.node) >= $(NODE_VERSION))' 2>/dev/null)" = true ] || \
	    { echo "Node.js $(NODE_VERSION) or later is missing: install it from https://nodejs.org and run make again"; exit 1; }

# rustup's minimal profile comes without the formatter and the linter.
toolchain: cargo
	@cargo fmt --version >/dev/null 2>&1 || { echo "Installing rustfmt with rustup"; rustup component add rustfmt; }
	@cargo clippy --version >/dev/null 2>&1 || { echo "Installing clippy with rustup"; rustup component add clippy; }
