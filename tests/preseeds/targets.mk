# Preseeds beside a real LXD and Incus. With PROGRAM=FILE, nothing is built for that.

.PHONY: corpus preseeds preseeds-quick write-back
ci-packages corpus preseeds preseeds-quick write-back: PACKAGES += python3-yaml
corpus preseeds preseeds-quick write-back: test-program lxd incus
PRESEEDS = tests/preseeds/run --program $(TEST_PROGRAM)

# A collection of other people's files, which is not in the repository: make corpus CORPUS=DIR. Needs root.
corpus:
	SEEDBED_CORPUS="$(CORPUS)" tests/cargo test --test manifests corpus:: -- --ignored
	SEEDBED_CORPUS="$(CORPUS)" tests/cargo test --test plan collections::
	$(PRESEEDS) "$(CORPUS)"/*.yaml

# New seeds. Needs root.
PRESEED_SEEDS ?= 40
preseeds:
	$(PRESEEDS) --seeds $$(seq $(SEED) $$(($(SEED) + $(PRESEED_SEEDS) - 1)))

# Manual edits with the servers' own clients, written back into the files. New seeds. Needs root.
WRITE_BACK = tests/preseeds/run-write-back --program $(TEST_PROGRAM)
write-back:
	$(WRITE_BACK) $$(seq $(SEED) $$(($(SEED) + $(PRESEED_SEEDS) - 1)))

preseeds-quick:
	@if [ "$$(id -u)" != 0 ] && [ -z "$$SEEDBED_REQUIRE_ROOT" ]; then echo "No preseed was compared: that needs root."; else \
	    $(PRESEEDS) --none-left-out --seeds 1 6 && $(WRITE_BACK) 0 1 2 3 4 5; \
	fi
