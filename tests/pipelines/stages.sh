#!/usr/bin/env bash
# One controller promotes commits through a real Gitea, from an LXD to an Incus, and tells a chat.
export LAB_HOST=fake
# shellcheck source=tests/pipelines/common.sh
. "$(dirname "$0")/common.sh"
# shellcheck source=tests/pipelines/gitea.sh
. "$top/tests/pipelines/gitea.sh"
export LXD_DIR=$LAB/node2 INCUS_DIR=$LAB/node3
options=(--all-sites --git "$forge/ops/site.git" --token "file:$LAB/bot.token" --git-ca "$LAB/ca.crt" --interval 1s
    --status gitea --status-token "file:$LAB/bot.token")

# release NAME [CPUS]: pushes a commit, and prints it. Only staging gets this number of processors.
release() {
    echo "profiles: [{name: web, config: {user.release: $1}}]" >site/base/web.yaml
    echo "profiles: [{name: web, config: {limits.cpu: '${2:-1}'}}]" >site/staging/web.yaml
    commit "Release $1 <!channel>" && push --no-tags && head_commit
}
in_checkout() { (cd site && seedbed "$@"); }

start_gitea
machine node2 && start_lxd node2
machine node3 && start_incus node3
python3 "$here/receiver.py" >events 2>/dev/null &
git init -q -b main site
mkdir site/{base,staging,late}
cat >site/.seedbed.yaml <<END
sites:
- {name: staging, layers: [base, staging], product: lxd, version: "5.0", remote: lxd}
- {name: production, layers: [base], product: incus, remote: incus}
END

section a commit passes the stages in their order
first=$(release first)
expect 64 'promote names stagin, .* has no such site' seedbed watch "${options[@]}" --promote stagin
"$PROGRAM" watch "${options[@]}" --promote staging --status-after 3s --listen 10.87.0.254:9100 --page \
    --webhook http://10.87.0.254:9001/chat --webhook-format chat >node-watch.log 2>&1 </dev/null &
eventually '^success' last_status "$first" seedbed/production
expect 0 'http://10.87.0.254:9100/#production' api ops GET "/repos/ops/site/commits/$first/status"
eventually "production has applied commit ${first:0:12} by ops: Release first ‹!channel›" cat events

section a commit that staging refuses stays out of production, although another writer says so
bad=$(release bad many)
eventually '^failure' last_status "$bad" seedbed/staging
post eve "$bad" seedbed/staging success
eventually "commit ${bad:0:12} waits for seedbed/staging@bot \(failure\)" in_checkout source show production --site production
expect 4 "^ *staging +${first:0:12} +1 +Stalled" in_checkout status -f compact
same "$(key_in node3 user.release)" first

section a new site is followed, behind the gate
echo '- {name: late, layers: [late], product: incus, remote: incus}' >>site/.seedbed.yaml
echo 'profiles: [{name: late}]' >site/late/late.yaml
commit 'Add a site' && push --no-tags
eventually 'Reconciling: no commit has passed the gate yet' seedbed source show late --remote incus
expect 1 'not found' incus profile show late
second=$(release second)
for site in production late; do eventually '^success' last_status "$second" seedbed/$site; done
expect 0 "^ *late +${second:0:12} +0 +Ready +none +healthy" in_checkout status -f compact

section a rollback withdraws the success
expect 0 '' in_checkout rollback --site staging --yes
eventually '^failure:Was rolled back' last_status "$second" seedbed/staging
echo "one controller has promoted commits in $SECONDS s"
