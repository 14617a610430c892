#!/usr/bin/env bash
# preseeds.sh lxd|incus: rendered preseeds form a cluster through the product's own `init`. The plan of the original then only adopts.
export LAB_HOST=$1
# shellcheck source=tests/pipelines/common.sh
. "$(dirname "$0")/common.sh"
if [ "$HOST" = lxd ]; then dialect=lxd-5.0 init=(lxd init); else dialect=incus init=(incus admin init); fi

mkdir base overlay
cat >base/cluster.yaml <<END
cluster:
  enabled: true
  members:
    node3: {address: 10.87.0.3, config: {core.https_address: "[::]:8443", core.metrics_address: "10.87.0.3:8444"}}
    node1: {address: "10.87.0.1:8443"}
    node2: {address: "10.87.0.2:8443"}
config: {images.auto_update_interval: 15, user.site: "\${SITE}", user.deploy_token: hush-token}
storage_pools:
- name: data
  driver: dir
  protect: true
  members:
    node1: {source: $LAB/disks/node1/one}
    node2: {source: $LAB/disks/node2/one}
    node3: {source: $LAB/disks/node3/one}
networks:
- name: lan
  type: bridge
  config: {ipv4.address: 10.88.0.1/24, ipv6.address: none, ipv4.nat: true}
  members:
    "*": {bridge.external_interfaces: eth1}
projects:
- {name: shop, description: The shop, config: {limits.containers: 5}}
profiles:
- name: default
  devices:
    root: {type: disk, path: /, pool: data}
- name: web
  config:
    limits.cpu: 1
    user.octal: "010"
    user.text: "text:env:HOME"
    cloud-init.user-data: |
      #cloud-config
      packages: [nginx]
  devices:
    eth0: {type: nic, network: lan}
network_acls:
- {name: later}
END
echo 'profiles: [{name: web, config: {limits.cpu: 2}}]' >overlay/web.yaml
set=(base --overlay overlay --var SITE=north)
render() { seedbed render "${set[@]}" --dialect $dialect --quiet "$@"; }

section nothing is dropped silently
expect 1 'network-acl/later: .* has no section' render --member node3
expect 1 'to print it: --show-secrets' render --member node3 --exclude 'network-acl/*'
! grep -q hush all-said || fail "a secret was printed: $(cat all-said)"
expect 64 'needs a token' render --member node1

section each member takes its preseed
for member in node1 node2 node3; do machine $member && start_member $member; done
render --member node3 --exclude 'network-acl/*' --show-secrets >node3.yaml
at node3 "${init[@]}" --preseed <node3.yaml
for member in node1 node2; do
    at node3 lxc cluster add --quiet $member >token
    render --member $member --exclude 'network-acl/*' --token-file token >$member.yaml
    at $member "${init[@]}" --preseed <$member.yaml
done
eventually '^3$' bash -c "curl -s --unix-socket node1/unix.socket 'http://server/1.0/cluster/members?recursion=1' | grep -o '\"Online\"' | wc -l"

section the original only adopts
# Until it is restarted, a member that has joined LXD 5.0 shows the server's keys as they were before.
export LXD_DIR=$LAB/node3 INCUS_DIR=$LAB/node3
expect 0 '' seedbed plan "${set[@]}" --exclude 'network-acl/*' --quiet --format json
cp said plan.json
changed='[(change["key"], field["path"]) for change in it["changes"] for field in change.get("fields", []) if field["path"] != "protect"]'
same "$(json "$changed" <plan.json)" '[]'
same "$(json '{change["action"] for change in it["changes"]}' <plan.json)" "{'adopt'}"
expect 0 Converged seedbed apply "${set[@]}"
expect 0 '' seedbed plan "${set[@]}"
echo "rendered preseeds have formed a cluster of $HOST in $SECONDS s"
