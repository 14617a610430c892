# Replication and failover with real containers on btrfs. With PROGRAM=FILE, nothing is built.
PACKAGES += iputils-arping

.PHONY: failover failover-quick bench-failover
failover-quick: laws-program
	PROGRAM=$(LAWS_PROGRAM) tests/laws/run-scripts $(addprefix failover/,leases crashes manual moves demo)

# The example site with PostgreSQL, and 200 random faults in four laboratories. About half an hour.
failover: PACKAGES += mmdebstrap age
failover: laws-program service-image
	PROGRAM=$(LAWS_PROGRAM) tests/laws/run-scripts failover/site
	PROGRAM=$(LAWS_PROGRAM) JOBS=4 tests/laws/run-scripts $(foreach seed,1 2 3 4,'failover/faults 50 $(seed)')

# The time of a failover, the stop in a move beside a real LXD, and the cost of idle replicas. About a quarter of an hour.
bench-failover: lxd
	cargo build --release
	tests/bench/failover
