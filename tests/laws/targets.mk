# The laws, checked on drawn histories: tests/laws/README.md. With PROGRAM=FILE, nothing is built.

LAWS_QUICK := $(addprefix laws-quick-,members lxd incus)
.PHONY: laws laws-members laws-remote laws-quick $(LAWS_QUICK)
laws: laws-members laws-remote laws-commits laws-rollbacks laws-defaults laws-promotion
laws-quick: $(LAWS_QUICK)
laws-members laws-remote $(LAWS_QUICK): test-program
laws laws-members laws-remote: PACKAGES += age
laws-members laws-remote: sops

LAWS_SECONDS ?= 3600
LAWS = tests/laws/run --program $(TEST_PROGRAM) --jobs 2

# New seeds, half of the time on simulated hosts and half on real containers. Needs root.
laws-members:
	@failed=0; for host in fake linux; do \
	    $(LAWS) --host $$host --seed $(SEED) --seconds $$(($(LAWS_SECONDS) / 2)) || failed=1; \
	done; exit $$failed

# The same, half of the time on a real LXD and half on a real Incus.
laws-remote: lxd incus
	failed=0; for host in lxd incus; do \
	    $(LAWS) --host $$host --seed $(SEED) --seconds $$(($(LAWS_SECONDS) / 2)) || failed=1; \
	done; exit $$failed

# Second commits with new seeds: 264 on standalone servers of four releases, and 64 on clusters.
.PHONY: laws-commits
COMMITS = tests/laws/run-commits --program $(TEST_PROGRAM)
COMMIT_SERVERS := $(addprefix --server ,lxd incus incus7 incus-newest)
laws-commits: test-program lxd incus incus7 incus-newest
	$(COMMITS) $(COMMIT_SERVERS) --seed $(SEED) --seeds 22
	$(COMMITS) $(COMMIT_SERVERS) --seed $$(($(SEED) + 100)) --seeds 8 --members 3 --commits 8

# The way back with new seeds: 170 histories on single machines and 30 on clusters, and the trials on each product.
.PHONY: laws-rollbacks
ROLLBACKS = $(COMMITS) $(addprefix --server ,members lxd incus incus7)
laws-rollbacks: test-program lxd incus incus7
	$(ROLLBACKS) --law rollbacks --seed $(SEED) --seeds 170 --commits 2
	$(ROLLBACKS) --law rollbacks --seed $$(($(SEED) + 200)) --seeds 30 --commits 2 --members 3
	$(ROLLBACKS) --law trials --seed $(SEED) --seeds 4

# Secrets, and what leaves the files, with new seeds on each product.
.PHONY: laws-defaults
laws-defaults: test-program lxd incus incus7
	$(ROLLBACKS) --law secrets --seed $(SEED) --seeds 16 --commits 4
	$(ROLLBACKS) --law last-files --seed $(SEED) --seeds 16 --commits 3

# Successes at a real Gitea, skipped commits and plans against a base, with new seeds on each product.
.PHONY: laws-promotion
laws-promotion: test-program lxd incus incus7 pipeline-tools
	$(ROLLBACKS) --law promotion --seed $(SEED) --seeds 12 --commits 9

# Fixed seeds. Without root only the unit tests run, unless SEEDBED_REQUIRE_ROOT is set.
LAWS_NEED_ROOT = [ "$$(id -u)" = 0 ] || [ -n "$$SEEDBED_REQUIRE_ROOT" ] || { echo "The laws were not checked: they need root."; exit; }
laws-quick-members:
	PROGRAM=$(TEST_PROGRAM) python3 -m unittest discover --start-directory tests/laws/unit --top-level-directory tests
	@$(LAWS_NEED_ROOT); \
	    $(LAWS) --shrink 60 --host fake --detours 0 $(addprefix --seed ,38 49 78 198 57) && \
	    $(LAWS) --shrink 60 --host linux --releases 0 --detours 0 $(addprefix --seed ,441 358) && \
	    $(LAWS) --shrink 0 --host linux --releases 0 --detours 0 --length 3 --seed 444 && \
	    $(LAWS) --shrink 0 --host linux --releases 0 --detours 1 --length 0 $(addprefix --seed ,138 55 49)

laws-quick-lxd: lxd
	@$(LAWS_NEED_ROOT); $(LAWS) --shrink 0 --host lxd --releases 0 --seed 14

laws-quick-incus: incus
	@$(LAWS_NEED_ROOT); $(LAWS) --shrink 0 --host incus --seed 8 && $(COMMITS) --server incus --seed 1 --commits 8 && \
	    $(COMMITS) --law rollbacks --server incus --seed 1 --commits 4 && \
	    $(COMMITS) --law secrets --server incus --seed 1 --commits 2 && \
	    $(COMMITS) --law last-files --server incus --seed 1 --seeds 2 --commits 1
