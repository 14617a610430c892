#!/usr/bin/env bash
# What only real packets show: the name of a count, and the ACLs of an interface.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
web=law932-web

on_host() { nsenter --net=/run/netns/node1 "$@"; }
addresses() { on_host busybox nslookup -type=a "$1.lxd" 10.89.0.1 | awk '/^Address: /{ print $2 }' | sort | xargs; }
# apply PORT: the ACL allows this port.
apply() {
    expect 0 '' "$PROGRAM" apply - --timeout "${PATIENCE}s" <<END
networks: [{name: lan, config: {ipv4.address: 10.89.0.1/24, ipv6.address: none}}]
network_acls: [{name: web, egress: [{action: allow}], ingress: [{action: allow, protocol: tcp, destination_port: $1}]}]
instances:
- name: $web
  count: 2
  image: box
  state: running
  devices: {eth0: {type: nic, name: eth0, network: lan, security.acls: web}}
  health: {http: {path: /image}, interval: 1s, failures: 1, announce: true, drain: 8s}
END
}

expect 0 '' cluster node1
apply 81

section "the name of a count has its healthy instances"
eventually '^[0-9.]+ [0-9.]+$' addresses $web
first=$(addresses $web-1) second=$(addresses $web-2)
inside $web-2 'busybox mv /etc/image /'
eventually "^$first\$" addresses $web
inside $web-2 'busybox mv /image /etc/'
eventually "$second" addresses $web

section "an instance is withdrawn before it stops"
seedbed stop $web-2 2>/dev/null &
eventually "^$first\$" addresses $web
inside $web-2 true
wait $!

section "the removal of a rule ends its connections"
inside $web-1 'sleep 999 | nc -l -p 81 >/got' &>/dev/null &
while sleep 0.5; do while echo line; do sleep 0.1; done | on_host busybox nc "$first" 81 || true; done &>/dev/null &
eventually line inside $web-1 'busybox cat /got'
apply 80
lines=$(inside $web-1 'sleep 1; busybox wc -l /got')
same "$(inside $web-1 'sleep 2; busybox wc -l /got')" "$lines"
expect 0 box on_host curl -s --max-time 10 "http://$first/image"

section "the rules return at once after the reload of a firewall"
for _ in 1 2; do
    on_host nft flush ruleset
    PATIENCE=20 eventually seedbed-filter on_host nft list tables
done

section "a forward of SSH gets a note"
echo "network_forwards: [{network: lan, name: 10.87.0.1, ports: [{protocol: tcp, listen_port: 20-30, target_address: $first}]}]" >ssh.yaml
expect 2 'takes port 22 of 10.87.0.1' seedbed plan ssh.yaml
echo "passed in $SECONDS s"
