#!/usr/bin/env bash
# One repository drives a Seedbed cluster, an LXD and an Incus: by the commands, and by one controller for all sites.
export DRIVER=dir
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
export LXD_DIR=$LAB/node2 INCUS_DIR=$LAB/node3 INCUS_CONF=$LXD_CONF
repository=file://$LAB/fleet listener=http://127.0.0.1:9100

in_fleet() { git -C fleet -c user.name=ops -c user.email=ops@example.org "$@"; }
commit() { in_fleet add -A && in_fleet commit -q -m "$1"; }
short_commit() { in_fleet rev-parse --short=12 HEAD; }
in_checkout() { (cd fleet && seedbed "$@"); }
value_in() { curl -s --unix-socket "$1/unix.socket" http://server/1.0/profiles/web | json 'it["metadata"]["config"]["user.site"]'; }
values_in() { for member; do value_in "$member"; done | paste -sd ' '; }
values() { values_in node1 node2 node3; }
# shellcheck disable=SC2016
release() { echo "profiles: [{name: web, config: {user.site: \"\${SITE}-$1\"}}]" >fleet/base/web.yaml && commit "release $1"; }
push_hook() { curl -s -o /dev/null -w '%{http_code}' -H "X-Gitlab-Token: $1" -d '{}' "$listener${2:-/hook}"; }
browse() {
    chromium --headless --no-sandbox --disable-gpu --no-first-run --disable-background-networking \
        --user-data-dir="$LAB/browser" --virtual-time-budget=2000 --dump-dom "$1" 2>/dev/null
}
as_text() { sed 's/<[^>]*>/ /g' | tr -s ' '; }
page() { browse $listener/ | as_text; }
# The rows of the page as a phone shows them, in the columns of `status`. The page allows no script, so a copy is measured.
rows_on_phone() {
    { curl -s $listener/ && echo "<script src='file://$here/../sites/rows-on-phone.js'></script>"; } >phone.html
    printf %s '<iframe src=phone.html width=390 height=844></iframe><pre></pre>
        <script>onmessage = (event) => { document.querySelector("pre").textContent = "\n" + event.data + "\n"; };</script>' >frame.html
    browse "file://$LAB/frame.html" | sed -n '/<pre>/,/<\/pre>/p' | grep '^row '
}
# agrees SITE ROW: `status` and the page have this commit, state, drift and health for a site.
agrees() {
    eventually "^$1 $2\$" status_without_counts
    eventually "^row $1 $2\$" rows_on_phone
}
status_without_counts() { in_checkout status -f csv 2>/dev/null | sed -E 's/,[0-9-]+,/ /; s/,([^ ])/ \1/g; s/"//g'; }

for member in node1 node2 node3; do machine $member; done
start_member node1 >/dev/null
start_lxd node2
HOST=incus bash -c '. "$0"; start_member node3' "$here/lab.sh"
git init -q -b main fleet
mkdir fleet/base
cat >fleet/.seedbed.yaml <<END
sites:
- {name: home, layers: [base], variables: {SITE: home}, product: seedbed, prune: true}
- {name: old, layers: [base], variables: {SITE: old}, product: lxd, version: "5.0", remote: lxd, prune: true}
- {name: new, layers: [base], variables: {SITE: new}, product: incus, remote: incus, prune: true}
END
release 1

section the commands need only the name of a site
expect 0 '3 objects in 1 file' in_checkout validate --strict
for site in home old new; do
    expect 2 '\+ profile/web' in_checkout plan --site $site
    expect 0 Converged in_checkout apply --site $site
    expect 0 '' in_checkout plan --site $site
    expect 0 'No drift' in_checkout drift --site $site
done
same "$(values)" 'home-1 old-1 new-1'
expect 0 '' seedbed status
expect 1 'has .product: incus., and its server is LXD' in_checkout apply --site new --remote lxd

section a saved plan leaves the site to its controller
release 1b
expect 2 '' in_checkout plan --site home --out ../home.plan
expect 0 Converged seedbed apply home.plan

section a finding in a shared file is shown once
echo 'profiles: [{name: vm, config: {security.devlxd: true, limits.cpus: 1}}]' >fleet/base/bad.yaml
expect 1 'security.devlxd.*\(site new\)' in_checkout validate
same "$(grep -c '^error.*limits.cpus.*(sites home, old, new)' said)" 1
rm fleet/base/bad.yaml

section one controller follows all sites
python3 "$here/receiver.py" >events 2>/dev/null &
echo 0123456789abcdef0123456789abcdef >secret
echo '- {name: away, layers: [base], variables: {SITE: away}, remote: nowhere}' >>fleet/.seedbed.yaml
release 2
"$PROGRAM" watch --all-sites --git "$repository" --interval 1h --listen 127.0.0.1:9100 --page --hook-secret-file secret \
    --webhook http://10.87.0.254:9001/fleet --webhook-secret-file secret >node-watch.log 2>&1 </dev/null &
controller=$!
eventually '^home-2 old-2 new-2$' values
eventually "^seedbed_watch_set_in_force\{name=\"new\",commit=\"$(short_commit)" curl -s $listener/metrics
expect 0 'seedbed_source_status\{name="away",status="stalled"\} 1' curl -s $listener/metrics
mapfile -t asked < <(grep -ohE 'seedbed_[a-z_]+' "$here"/../../{examples/monitoring/controller-rules.yml,docs/controllers.md})
for metric in "${asked[@]}"; do grep -q "^$metric{" said || fail "the examples name $metric, which is not served"; done
expect 0 '^away: ' curl -s $listener/healthz
expect 0 Ready seedbed source sync home
eventually "source new: Ready" seedbed doctor --remote incus

section push hooks
release 3
same "$(push_hook wrong)" 403
same "$(push_hook "$(cat secret)" /1.0/sources/old/hook)" 200
eventually '^home-2 old-3 new-2$' values
same "$(push_hook "$(cat secret)")" 200
eventually '^home-3 old-3 new-3$' values

section a server that is down delays no other
kill -STOP "$(cat node2.pid)"
release 4
push_hook "$(cat secret)" >/dev/null
PATIENCE=30 eventually '^home-4 new-4$' values_in node1 node3
kill -CONT "$(cat node2.pid)"
eventually '^home-4 old-4 new-4$' values

section a commit cannot give a site another server
incus profile set web user.site=hush-by-hand
eventually '^new-4$' value_in node3
good=$(short_commit)
sed -i '/name: new/s/product: incus, remote: incus/remote: lxd/' fleet/.seedbed.yaml
release 5
push_hook "$(cat secret)" >/dev/null
eventually '^home-5 old-5 new-4$' values
eventually 'Stalled: .*this controller stays with incus' seedbed source show new --remote incus
expect 1 'source new' seedbed doctor --remote incus
for event in 'apply None None' 'heal None None' 'source None Stalled'; do eventually "^/fleet $event\$" cat events; done

section the page
in_fleet checkout -q "$good" .seedbed.yaml
agrees new "$good Stalled none healthy"
agrees home "$(short_commit) Ready none healthy"
expect 0 '' in_checkout hold profile/web --site old --for 1h --reason test
lxc profile set web user.site=hush-held
agrees old "$(short_commit) Ready 1 object, 1 held healthy"
expect 0 '' in_checkout hold release profile/web --site old
kill -STOP "$(cat node2.pid)"
eventually '^row old unknown Unknown unknown unknown$' rows_on_phone
expect 0 '^old: ' curl -s $listener/healthz
kill -CONT "$(cat node2.pid)"
agrees old "$(short_commit) Ready none healthy"
in_fleet checkout -q HEAD .seedbed.yaml
expect 0 "That is commit $(short_commit)" page
for text in 'As of' 'away nowhere Unknown' "Repaired drift from commit $good update profile/web"; do
    grep -qF "$text" said || fail "the page lacks '$text': $(cat said)"
done
! grep -qE 'hush|new-4' said || fail "the page shows a value: $(cat said)"

section a controller that stops leaves its sites stalled
expect 5 'stop it first' seedbed source remove old --remote lxd
kill $controller && wait $controller
expect 4 'no controller has answered since' seedbed status --remote lxd
expect 4 'no controller has answered since' seedbed status
expect 0 removed seedbed source remove old --remote lxd
expect 0 '' seedbed status --remote lxd

section a restart does not give a site another server either
expect 5 'gives the site new to lxd, and this machine has followed it on incus' \
    seedbed watch --site new --git "$repository" --once
record=$(grep -oP 'if that is intended: rm \K.*' said)
same "$(values)" 'home-5 old-5 new-4'
rm "$record"
expect 5 'belongs to the source .old.' seedbed watch --site new --git "$repository" --once

section a window, and the cluster takes its site over
release 6
day=$(LC_ALL=C date -u -d '+3 days' +%a)
expect 5 'waits for the window' seedbed watch --site old --git "$repository" --once --window "${day,} 02:00-03:00"
expect 0 added seedbed source add --site home --git "$repository"
expect 0 Ready seedbed source sync home
same "$(values)" 'home-6 old-5 new-4'
expect 5 'follows the source home by itself' seedbed watch --site home --git "$repository"

section the cluster takes over a site that was applied from a checkout
mkdir fleet/more
echo 'profiles: [{name: more}]' >fleet/more/more.yaml
echo '- {name: more, layers: [more]}' >>fleet/.seedbed.yaml
commit more
expect 0 Converged in_checkout apply --site more
expect 0 added seedbed source add --site more --git "$repository"
expect 0 "Ready: commit $(short_commit)" seedbed source sync more
echo "one repository has driven three products in $SECONDS s"
