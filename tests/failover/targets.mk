# Replication and failover with real containers on btrfs. With PROGRAM=FILE, nothing is built.
PACKAGES += iputils-arping

.PHONY: failover-quick
failover-quick: laws-program
	PROGRAM=$(LAWS_PROGRAM) tests/laws/run-scripts $(addprefix failover/,leases crashes manual moves)
