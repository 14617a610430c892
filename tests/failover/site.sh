#!/usr/bin/env bash
# The example site keeps its PostgreSQL database through the crash of each member in turn. `make failover` provides the image.
export DISK_SIZE=6G
# shellcheck source=tests/failover/lib.sh
. "$(dirname "$0")/lib.sh"
db=law914-db repository=$here/../..

sql() { seedbed exec $db -- runuser -u postgres -- psql --tuples-only --no-align --quiet --command "$1"; }
is_replicated() { [ "$(replica $db age_ms)" -lt "$((($(date +%s) - $1) * 1000))" ]; }

cluster node1 node2 node3 >cluster.out 2>&1 || fail "no cluster: $(cat cluster.out)"
for member in node?; do ip -n "$member" route add default via 10.87.0.254; done
tar -C images/box -cf shop.tar metadata.yaml
expect 0 '' seedbed image import shop.tar "$repository/target/service.squashfs" --alias shop

# The laboratory finds the control groups of its containers by their names, and has the pools already.
cp -r "$repository/examples/service" shop
sed -i -E 's/\b(db|web)\.lxd/law914-&/' shop/web/shop shop/proxy/nginx.conf
sed -i -E 's/^(- name: |  after: \["?)(db|web|proxy)\b/\1law914-\2/; /^storage_pools:/,/^$/d; s/pool: data/pool: one/' shop/site.yaml
sed -i 's/secret: {sops: .*}/secret: env:LAB_SECRET/' shop/site.yaml
sed -i 's/^  protect: true/&\n  config: {replication.members: "node3,node2", replication.interval: 10s, failover.mode: auto}/' shop/site.yaml
apply shop/site.yaml
await_replica $db node3 node2 Armed
sql 'CREATE TABLE orders (member text)'

orders=
# crash_and_return MEMBER SURVIVOR ACTIVE STANDBY
crash_and_return() {
    section "$1 crashes"
    export SEEDBED_DIR=$LAB/$2
    sql "INSERT INTO orders VALUES ('$1')"
    orders+=$1
    within "$PATIENCE" is_replicated "$(($(date +%s) + 1))"
    power_off "$1"
    within "$PATIENCE" is_offline "$1"
    eventually "^$3 " replica $db active standby
    eventually "^$orders\$" sql "SELECT string_agg(member, '') FROM orders"
    [ "$1" = node1 ] || eventually 'as shop' curl -s --max-time 10 http://10.87.0.1:8080/
    start_member "$1"
    await_replica $db "$3" "$4" Armed
    await_convergence
    eventually 'as shop' curl -s --max-time 10 http://10.87.0.1:8080/
}

crash_and_return node3 node1 node2 node3
crash_and_return node2 node1 node3 node2
crash_and_return node1 node2 node3 node2
expect 0 'nothing to change' seedbed plan shop/site.yaml
passed
