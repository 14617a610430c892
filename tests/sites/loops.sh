#!/usr/bin/env bash
# loops.sh source|watch|lxd|incus: one table of scenarios, with the same states and exit codes for every loop.
# They are a source of a cluster, and `seedbed watch --site` on a cluster, on an LXD and on an Incus.
loop=${1:?name the loop}
case $loop in source | watch) LAB_HOST=linux ;; *) LAB_HOST=$loop ;; esac
export LAB_HOST DRIVER=dir
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
instance=law$((940 + ${#loop}))-$loop
repository=file://$LAB/shop

in_shop() { git -C shop -c user.name=ops -c user.email=ops@example.org "$@"; }
commit() { in_shop add -A && in_shop commit -q --allow-empty -m "$1"; }
head_commit() { in_shop rev-parse HEAD; }
cpus() { lxc profile get web limits.cpu; }
has_cpus() { [ "$(cpus)" = "$1" ]; }
# reported: the state, the reason and the commit in force.
reported() { seedbed source show shop -f json | json '*[it["status"].get(key) for key in ("state", "reason", "commit")]'; }

# reports STATE REASON COMMIT STATUS [SYNC]: what `source` shows by itself, and the exit codes of `status` and `source sync`.
reports() {
    eventually "^$1 $2 $3\$" reported
    expect 0 "shop .* $1 .*${3:0:12}" seedbed source list
    expect "$4" '' seedbed status
    [ -z "${5:-}" ] || expect "$5" '' seedbed source sync shop
}

start_loop() {
    if [ "$loop" = source ]; then
        expect 0 added seedbed source add --site shop --git "$repository" --interval 1s --rollback=60s
        return
    fi
    "$PROGRAM" watch --site shop --git "$repository" --interval 1s --rollback=60s >>node-watch.log 2>&1 </dev/null &
    controller=$!
}

restart_loop() {
    if [ "$loop" = source ]; then
        kill_member node1 && start_member node1
        return
    fi
    kill "$controller" && wait "$controller"
    start_loop
    eventually '^(Ready Applied|Stalled Refused) ' reported
}

set_check() {
    cat >shop/base/instance.yaml <<END
instances:
- name: $instance
  image: box
  state: running
  health: {exec: [sh, -c, "$1"], interval: 1s, failures: 2, grace: 2s}
END
}

cluster node1 >/dev/null
git init -q -b main shop
mkdir -p shop/base shop/sites/shop
echo 'sites: [{name: shop, layers: [base, sites/shop], env_file: shop.env, prune: true}]' >shop/.seedbed.yaml
echo 'profiles: [{name: web}, {name: old}]' >shop/base/profiles.yaml
# shellcheck disable=SC2016
echo 'profiles: [{name: web, config: {limits.cpu: "${CPUS}"}}]' >shop/sites/shop/web.yaml
echo CPUS=1 >shop/shop.env
set_check true
commit first
start_loop
reports Ready Applied "$(head_commit)" 0 0

section a good commit
echo CPUS=2 >shop/shop.env
echo 'profiles: [{name: web}]' >shop/base/profiles.yaml
commit good && good=$(head_commit)
reports Ready Applied "$good" 0 0
same "$(cpus)" 2
expect 1 '' lxc profile show old

section drift
lxc profile set web limits.cpu=9
within "$PATIENCE" has_cpus 2
reports Ready Applied "$good" 0 0
expect 5 'no set that was rolled back' seedbed source retry shop

section an invalid commit
sed -i s/limits.cpu/limits.cpus/ shop/sites/shop/web.yaml
commit invalid
reports Stalled Invalid "$good" 4 1
expect 0 'limits.cpus.*sites/shop/web.yaml:1' seedbed source show shop
lxc profile set web limits.cpu=9
within "$PATIENCE" has_cpus 2
in_shop revert --no-edit HEAD >/dev/null && good=$(head_commit)
reports Ready Applied "$good" 0 0

section a commit without the site
sed -i 's/name: shop/name: other/' shop/.seedbed.yaml
commit renamed
reports Stalled Invalid "$good" 4 1
in_shop revert --no-edit HEAD >/dev/null && good=$(head_commit)
reports Ready Applied "$good" 0 0

section a rollback
echo CPUS=3 >shop/shop.env
set_check 'test -e /srv/mended'
commit unhealthy
reports Stalled Refused "$good" 4 1
expect 0 'was rolled back, and is not tried again' seedbed source show shop
within "$PATIENCE" has_cpus 2

section a restart keeps the verdict
applies=$(seedbed history -f csv | wc -l)
restart_loop
reports Stalled Refused "$good" 4 1
same "$(seedbed history -f csv | wc -l)" "$applies"
lxc profile set web limits.cpu=9
within "$PATIENCE" has_cpus 2
lxc exec "$instance" -- sh -c ': >/srv/mended'
expect 0 Ready seedbed source retry shop
good=$(head_commit)
reports Ready Applied "$good" 0 0
same "$(cpus)" 3

section a lost repository
mv shop lost
reports Reconciling FetchFailed "$good" 4 4
lxc profile set web limits.cpu=9
within "$PATIENCE" has_cpus 3
mv lost shop
reports Ready Applied "$good" 0 0

section a restart
restart_loop
reports Ready Applied "$good" 0 0
lxc profile delete web
within "$PATIENCE" has_cpus 3 2>/dev/null

section a suspension
expect 0 suspended seedbed source suspend shop --for 1h
lxc profile set web limits.cpu=9
reports Suspended Suspended "$good" 0 5
echo CPUS=4 >shop/shop.env
commit later
sleep 3
same "$(cpus)" 9
expect 0 resumed seedbed source resume shop
reports Ready Applied "$(head_commit)" 0 0
same "$(cpus)" 4

section a rollback by hand
echo CPUS=5 >shop/shop.env
commit more
reports Ready Applied "$(head_commit)" 0 0
expect 0 'seedbed source resume shop' seedbed rollback
eventually '^Suspended Suspended None$' reported
expect 0 ', 1 suspended' seedbed status --problems
sleep 3
same "$(cpus)" 4
expect 0 resumed seedbed source resume shop
within "$PATIENCE" has_cpus 5
reports Ready Applied "$(head_commit)" 0 0

if [ "$loop" != source ]; then
    section a controller that is killed
    kill -9 "$controller"
    reports Stalled ReaderLost "$(head_commit)" 4 4
    expect 4 'no controller has answered since' seedbed status
    start_loop
    reports Ready Applied "$(head_commit)" 0 0

    section a rollback while the controller is stopped
    echo CPUS=6 >shop/shop.env
    commit most
    reports Ready Applied "$(head_commit)" 0 0
    kill "$controller" && wait "$controller"
    expect 0 'seedbed source resume shop' seedbed rollback
    eventually '^Stalled ReaderLost None$' reported
    expect 0 resumed seedbed source resume shop
    same "$(reported)" 'Stalled ReaderLost None'
    ! seedbed source show shop | grep 'is in force' || fail "the message names the commit that was rolled back"
fi
echo "all scenarios passed in $SECONDS s"
