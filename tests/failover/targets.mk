# Replication and failover with real containers on btrfs. With PROGRAM=FILE, nothing is built.
PACKAGES += iputils-arping

.PHONY: failover failover-quick bench-failover
failover-quick: test-program
	PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts $(addprefix failover/,leases crashes planned manual moves demo)

# The example site with PostgreSQL, recovery after a failover, and 200 random faults in four laboratories. About half an hour.
FAILOVER_FAULTS ?= 50
failover: PACKAGES += mmdebstrap age
failover: test-program service-image
	PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts failover/protection failover/protected-moves failover/site failover/recovery
	PROGRAM=$(TEST_PROGRAM) JOBS=4 tests/laws/run-scripts \
	    $(foreach lab,1 2 3 4,"failover/faults $(FAILOVER_FAULTS) $$(($(SEED) % 10000 + $(lab)))")

# The time of a failover, the stop in a move beside a real LXD, and the cost of idle replicas. About a quarter of an hour.
bench-failover: lxd release
	tests/bench/failover
