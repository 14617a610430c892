#!/usr/bin/env bash
# Commits go through a real Gitea to staging, a Seedbed cluster, and from there to production, a real Incus with a controller.
export LAB_HOST=fake
# shellcheck source=tests/pipelines/common.sh
. "$(dirname "$0")/common.sh"
# shellcheck source=tests/pipelines/gitea.sh
. "$top/tests/pipelines/gitea.sh"
export INCUS_DIR=$LAB/node4
access=(--git "$forge/ops/site.git" --token "file:$LAB/bot.token" --git-ca "$LAB/ca.crt" --interval 1s
    --status gitea --status-token "file:$LAB/status.token")

# release NAME [ANSWER]: pushes a commit, and prints it. The instance of staging answers its health check with this status.
release() {
    echo "profiles: [{name: web, config: {user.release: $1}}]" >site/base/web.yaml
    cat >site/staging/app.yaml <<END
instances:
- name: app
  image: box
  state: running
  files: {/ports/80: {content: "HTTP/1.1 ${2:-200} Status\r\n\r\n"}}
  health: {http: {port: 80}, interval: 1s, failures: 1, grace: 3s}
END
    commit "$1" && push && head_commit
}
checked() { post ops "$1" ci/validate success; }
start_controller() {
    "$PROGRAM" watch --site production "${access[@]}" --status-requires seedbed/staging@bot --status-requires ci/validate \
        >>node-watch.log 2>&1 </dev/null &
    controller=$!
}
kill_controller() { kill -9 $controller && { wait $controller || true; } 2>/dev/null; }
production() { seedbed source show production --remote incus; }
in_production() { key_in node4 user.release; }
is_repaired() { incus profile set web user.release=by-hand && eventually "^$1\$" in_production; }
leader() { seedbed cluster list --format csv | grep database-leader | cut -d, -f1; }

start_gitea
cp bot.token status.token
cluster node1 node2 node3 >/dev/null
machine node4 && start_incus node4
git init -q -b main site
mkdir site/{base,staging}
cat >site/.seedbed.yaml <<END
sites:
- {name: staging, layers: [base, staging], product: seedbed}
- {name: production, layers: [base], product: incus, remote: incus}
END

section production waits for staging and for CI
first=$(release first)
start_controller
eventually 'no commit has passed the gate yet.* waits for seedbed/staging@bot \(missing\), ci/validate \(missing\)' production
expect 4 'no commit has passed' seedbed source sync production --remote incus
expect 0 added seedbed source add --site staging "${access[@]}" --rollback=60s --status-after 6s
eventually '^success:Has converged$' last_status "$first" seedbed/staging
expect 0 '^pending:Has converged, and has to stay so for 6' statuses "$first" seedbed/staging
eventually 'waits for ci/validate \(missing\)' production
same "$(in_production)" None
checked "$first"
eventually '^success' last_status "$first" seedbed/production
same "$(in_production)" first

section a commit that fails its trial never reaches production, although another writer says so
sick=$(release sick 500)
checked "$sick"
post eve "$sick" seedbed/staging success
kill_controller
start_controller
eventually '^failure:Was rolled back' last_status "$sick" seedbed/staging
post eve "$sick" seedbed/staging success
eventually "Ready: commit ${first:0:12} is in force; at the forge: commit ${sick:0:12} waits for seedbed/staging@bot \(failure\)" production
is_repaired first
same "$(statuses "$first" seedbed/production | grep -c ^success)" 1
same "$(last_status "$first" seedbed/production)" 'success:Has converged'

section an invalid commit gets its cause, without the value
echo 'profiles: [{name: web, config: {limits.memory: hush-value}}]' >site/base/web.yaml
commit invalid && push
invalid=$(head_commit)
checked "$invalid"
eventually '^failure:Is invalid: SB[0-9]+ .*, at base/web.yaml:1$' last_status "$invalid" seedbed/staging

section the newest commit that passes is taken, also after a change of the leader and of the controller
kill_controller
second=$(release second)
checked "$second"
eventually '^pending' statuses "$second" seedbed/staging
lost=$(leader)
kill_member "$lost"
start_member "$lost" >/dev/null
eventually '^success' last_status "$second" seedbed/staging
commit 'the same set' && push
unchecked=$(head_commit)
eventually '^success' last_status "$unchecked" seedbed/staging
start_controller
eventually '^success' last_status "$second" seedbed/production
expect 0 "commit ${second:0:12} is in force; at the forge: commit ${unchecked:0:12} waits for ci/validate" production
same "$(statuses "$unchecked" seedbed/staging | grep -c ^success)" 1

section a forge that does not answer closes the gate, and repairs go on
echo hush-wrong >status.token
third=$(release third)
checked "$third"
eventually 'the gate is closed; at the forge: cannot read the statuses of commits: .* answered 401' production
eventually "Ready: commit ${third:0:12} is in force; at the forge: cannot post the status seedbed/staging" seedbed source show staging
is_repaired second
cp bot.token status.token
eventually '^success' last_status "$third" seedbed/production
kill -STOP "$(cat gitea.pid)"
is_repaired third
kill -CONT "$(cat gitea.pid)"

section production never goes back to an earlier commit
in_site reset -q --hard "$second"
push --force
eventually "the branch is back at commit ${second:0:12}" production
commit 'not checked' && push
eventually "Ready: commit ${third:0:12} is in force; at the forge: commit $(head_commit | cut -c 1-12) waits" production
same "$(in_production)" third

section no bad commit was ever in production
for bad in "$sick" "$invalid"; do
    same "$(statuses "$bad" seedbed/production)" ''
    ! statuses "$bad" seedbed/staging | grep ^success || fail "staging has passed $bad"
    ! grep "commit ${bad:0:12} \(applied\|nothing\)" node-watch.log || fail "production has taken $bad"
done
{ seedbed export --with-sources; seedbed history; statuses "$invalid" seedbed/staging; } >>all-said
! grep -e "$(cat bot.token)" -e hush-wrong all-said node*.log || fail "a token was shown"
! statuses "$invalid" seedbed/staging | grep hush || fail "a value has reached the forge"
echo "commits were promoted through Gitea in $SECONDS s"
