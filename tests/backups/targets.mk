# Backups with real containers and the real restic. With PROGRAM=FILE, nothing is built.
PACKAGES += restic acl libcap2-bin openssh-sftp-server

.PHONY: backups backups-quick bench-backups
backups-quick: test-program
	PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts $(addprefix backups/,faults truth losses round-trip leader) 'backups/stores sftp'

# A real S3 server, restores that fail or follow a switchover, and the runbook of docs/backups.md with real nginx and PostgreSQL.
backups: test-program service-image
	test -x target/minio/bin/minio || command -v minio || micromamba create -y -p target/minio -c conda-forge minio-server
	PATH="$(CURDIR)/target/minio/bin:$$PATH" PROGRAM=$(TEST_PROGRAM) tests/laws/run-scripts 'backups/stores s3' backups/recovery
	PATH="$(CURDIR)/target/sops/bin:$$PATH" tests/cargo test --test cluster drill:: -- --ignored --nocapture

# One backup beside `lxc export` of a real LXD. About six minutes.
bench-backups: service-image lxd release
	tests/bench/backups
