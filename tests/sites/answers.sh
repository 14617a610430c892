#!/usr/bin/env bash
# answers.sh lxd|incus: a controller answers while a commit waits for its health check, and goes on checking afterwards.
# The check has an hour of grace, so whatever waits behind it fails this test.
export LAB_HOST=${1:?name the product} DRIVER=dir
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
web=law95${#LAB_HOST}-web listener=http://127.0.0.1:9100

in_shop() { git -C shop -c user.name=Ann -c user.email=ann@example.org "$@"; }
commit() { in_shop add -A && in_shop commit -q -m "$1"; }
in_force() { eventually "Ready: commit $(in_shop rev-parse --short=12 HEAD) is in force" seedbed source show shop; }
in_web() { lxc exec "$web" -- sh -c "$1"; }
is_repaired() { lxc profile set other user.note=by-hand && eventually '^declared$' lxc profile get other user.note; }

start_controller() {
    "$PROGRAM" watch --site shop --git "file://$LAB/shop" --interval 1s --listen 127.0.0.1:9100 >>node-watch.log 2>&1 </dev/null &
    controller=$!
}

# release STATE GRACE ON_FAILURE: the check passes while the file says `good`, and the guest has not failed since its start.
release() {
    cat >shop/base/web.yaml <<END
instances:
- name: $web
  image: box
  state: running
  files: {/etc/state: {content: "$1\n"}}
  health: {exec: [sh, -c, 'read -r it </etc/state; [ \$it = good -a ! -e /dev/failed ]'], interval: 1s, failures: 1, grace: $2, on_failure: $3}
END
    commit "Release $*"
}

cluster node1 >/dev/null
git init -q -b main shop
mkdir shop/base
echo 'sites: [{name: shop, layers: [base]}]' >shop/.seedbed.yaml
echo 'profiles: [{name: other, config: {user.note: declared}}]' >shop/base/other.yaml
release good 1h report
start_controller
in_force
expect 0 'by Ann: Release good' seedbed history

section a repair, a suspension and a revert wait for no check
release bad 1h report
eventually '^bad$' in_web 'busybox cat /etc/state'
eventually Reconciling seedbed source show shop
is_repaired
expect 0 '' seedbed source suspend shop --for 1h
expect 0 '' seedbed source resume shop
release good 2s report
in_force
eventually '^ok$' curl -s $listener/healthz

section a check that fails later is shown, until it passes again
in_web ': >/dev/failed'
eventually 'its health check fails' seedbed status
expect 4 "instance/$web +Degraded" seedbed status
eventually 'shop: objects have not converged: 1 degraded' curl -s $listener/healthz
expect 0 'seedbed_watch_unconverged_objects\{site="shop"\} 1' curl -s $listener/metrics
in_web 'busybox rm /dev/failed'
eventually '^ok$' curl -s $listener/healthz
expect 0 '' seedbed status

section on_failure restarts the instance
release good 2s restart
in_force
in_web ': >/dev/failed'
eventually '^2 ' in_web 'busybox wc -l /boots'
eventually '^ok$' curl -s $listener/healthz

section an apply beside the controller needs a suspension
expect 5 'a controller .* follows the source shop' seedbed apply shop --site shop
expect 0 '' seedbed source suspend shop --for 1h
expect 0 '' seedbed apply shop --site shop
expect 0 '' seedbed source resume shop

section a controller that starts on a refused commit repairs from the one in force
echo "instances: [{name: $web-2, image: later}]" >shop/base/more.yaml
commit 'Use an image that is missing'
eventually Stalled seedbed source show shop
kill $controller && wait $controller
start_controller
is_repaired

section the refusal ends with its cause
lxc image alias create later "$(lxc image list box --format csv --columns F)"
in_force

section an object that has left the files is named, and deleting it is no drift
rm shop/base/more.yaml
commit 'Remove it'
in_force
expect 0 "instance/$web-2 +Left over" seedbed status
lxc delete "$web-2"
expect 0 'No drift' seedbed drift
eventually '^0$' sh -c "'$PROGRAM' status | grep -c -- $web-2"
echo "the controller has answered in $SECONDS s"
