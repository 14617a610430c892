#!/usr/bin/env bash
# What `make demo FAILOVER=1` runs.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
examples=$here/../../examples

"$examples/busybox-image.sh" "$PWD/busybox.tar.gz"
expect 0 'db runs on node3 again' seedbed sandbox "$examples/three-members.yaml" --image busybox.tar.gz --failover
grep -qE '^-r.* /order$' said || fail "the file is missing on the standby: $(cat said)"
grep -qE 'db-[0-9]+[ |]+instance/db[ |]+node2[ |]+Pending' said || fail "no data is kept: $(cat said)"
echo "passed in $SECONDS s"
