#!/usr/bin/env bash
# forges.sh github|gitlab: a source with a gate reports to a mock of that forge.
export LAB_HOST=fake
# shellcheck source=tests/pipelines/common.sh
. "$(dirname "$0")/common.sh"
product=$1 api=http://127.0.0.1:3000/api
if [ "$product" = github ]; then
    repository=repos/ops/site field=context failed=failure replaced=pending ci='validate@github-actions[bot]'
else
    repository=projects/ops%2Fsite field=name failed=failed replaced=canceled ci=validate@ci
fi

call() { nsenter --net=/run/netns/node1 curl -fsS -o /dev/null -H "Authorization: Bearer $1" -d "$3" "$api/$repository/$2"; }
# post AUTHOR COMMIT CONTEXT STATE
post() { call "$1" "statuses/$2" "{\"$field\": \"$3\", \"state\": \"$4\"}"; }
# checked COMMIT [STATE]
checked() {
    if [ "$product" = gitlab ]; then post ci "$1" validate "${2:-success}"; return; fi
    call ci "check-runs/$1" "{\"name\": \"validate\", \"conclusion\": \"${2:-success}\", \"app\": {\"slug\": \"github-actions\"}}"
}
release() { echo "profiles: [{name: web, config: {user.release: $1}}]" >site/web.yaml && commit "$1" && head_commit; }
last_status() { grep "^$1 bot " posted | tail -n 1 | cut -d' ' -f3-; }

machine node1
start_member node1 >/dev/null
nsenter --net=/run/netns/node1 python3 "$top/tests/pipelines/mock_forge.py" "$product" >posted 2>/dev/null &
git init -q -b main site
mkdir ops && ln -s ../site ops/site
echo bot >token
first=$(release first)
within 60 post eve "$first" validate success 2>/dev/null

section a gate needs the right author, on any page
expect 0 added seedbed source add site --git "file://$LAB/ops/site" --interval 1s --status "$product" --status-api $api \
    --status-token "file:$LAB/token" --status-context seedbed/site --status-requires "$ci"
eventually 'only by others' seedbed source show site
expect 0 '' seedbed source suspend site --for 1h
checked "$first"
for number in $(seq 101); do post eve "$first" "other/$number" success; done
expect 0 '' seedbed source resume site
eventually '^success Has converged$' last_status "$first"

section a long history does not hide an ancestor
for number in $(seq 55); do latest=$(release "r$number"); done
checked "$(in_site rev-parse HEAD~50)" && checked "$(in_site rev-parse HEAD~5)" && checked "$latest"
eventually '^success' last_status "$latest"
in_site checkout -q --detach HEAD~5 && commit side && in_site merge -q --no-edit main && in_site checkout -q -B main
expect 0 "commit ${latest:0:12} is in force; .* waits for" seedbed source sync site
for earlier in "$latest~5" "$first"; do
    in_site reset -q --hard "$earlier"
    expect 0 "commit ${latest:0:12} is in force; .* the branch is back" seedbed source sync site
done
in_site reset -q --hard "$latest"

section a commit that waits for a window has to pass the gate again
day=$(LC_ALL=C date -u -d '+3 days' +%a)
expect 0 changed seedbed source set site --window "${day,} 02:00-03:00"
withdrawn=$(release withdrawn)
checked "$withdrawn"
eventually "commit ${withdrawn:0:12} waits for the window" seedbed source show site
checked "$withdrawn" $failed
expect 0 changed seedbed source set site --window ''
eventually "commit ${latest:0:12} is in force; .* waits for validate.* \\($failed\\)" seedbed source show site

section a deletion that a hold keeps back is no success
echo 'profiles: [{name: extra}]' >site/extra.yaml
extra=$(release extra)
checked "$extra"
eventually '^success' last_status "$extra"
expect 0 changed seedbed source set site --prune
expect 0 '' seedbed hold profile/extra --for 1h --reason test
rm site/extra.yaml
held=$(release held)
checked "$held"
eventually '1 not pruned' seedbed source show site
expect 0 '' seedbed source sync site
eventually '^pending' last_status "$held"
sleep 3
expect 0 '^pending' last_status "$held"
expect 0 '' seedbed hold release profile/extra
eventually '^success' last_status "$held"
expect 0 changed seedbed source set site --prune off

section a commit that is replaced has no result
expect 0 changed seedbed source set site --status-after 1h
second=$(release second)
checked "$second"
eventually '^second$' key_in node1 user.release
eventually '^pending' last_status "$second"
third=$(release third)
checked "$third"
eventually "^$replaced Was replaced by ${third:0:12}" last_status "$second"

section unconverged objects fail their commit
echo 'instances: [{name: app, image: box, state: running, health: {http: {port: 80}, interval: 1s, failures: 1, grace: 1s}}]' >site/app.yaml
echo 'storage_pools: [{name: one, driver: dir}]' >site/pool.yaml
echo 'profiles: [{name: default, devices: {root: {type: disk, path: /, pool: one}}}]' >>site/pool.yaml
image box >/dev/null
sick=$(release sick)
checked "$sick"
eventually "^$failed Has not converged: instance/app on " last_status "$sick"

section no commit changes the gate
echo "sources: [{name: site, git: 'file://$LAB/ops/site', config: {status.requires: ''}}]" >site/source.yaml
opening=$(release opening)
checked "$opening"
eventually "^$failed " last_status "$opening"
expect 0 'only commits with a success of validate@' seedbed source show site

section without the gate, the newest commit is applied
rm site/source.yaml
release last >/dev/null
eventually 'waits for validate' seedbed source show site
expect 0 changed seedbed source set site --status off
eventually "Ready: commit $(head_commit | cut -c 1-12) is in force\$" seedbed source show site
same "$(grep -c REFUSED posted || true)" 0
same "$(grep -c "^$first bot success" posted)" 1
echo "a source has reported to a mock of $product in $SECONDS s"
