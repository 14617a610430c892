#!/usr/bin/env bash
# One member of a cluster of Incus 6 is upgraded to Incus 7, and waits for the others. What does not need it is applied.
export LAB_HOST=incus DRIVER=dir
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"

site() { echo "{profiles: [{name: web, config: {user.release: $1}}], networks: [{name: br0}]}" >site.yaml; }

cluster node1 node2 node3 >/dev/null
kill_member node3
setsid --fork "$here/serve" incus "$LAB/node3" "$here/../../target/incus7/usr/libexec/incus/incusd" >>node3.out 2>&1 </dev/null
eventually BLOCKED lxc cluster list

for release in first second; do
    site $release
    expect 4 'network/br0 is left out: the state of the member node3 is unknown' seedbed apply site.yaml --timeout 1s
    same "$(lxc profile get web user.release)" $release
done
expect 4 'user.release: second' seedbed export
expect 4 'waits for the upgrade' seedbed drift
echo "A cluster that is being upgraded takes the changes that need no upgraded member."
