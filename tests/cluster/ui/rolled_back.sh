# shellcheck shell=sh
# Rebuilds an instance, and adds a source whose second commit has pruned a volume, and whose third one was rolled back.
set -e
commit() {
    cat > wiki/site.yaml <<END
instances:
- name: wiki
  image: base
  state: running
  files: {/etc/wiki.conf: {content: "title = Wiki\nport = $2\npassword: hunter$2\n"}}
  health: {exec: ['$3'], interval: 1s, grace: 1s, failures: 1}
storage_volumes: [$4]
END
    git -C wiki add site.yaml
    git -C wiki -c user.name='Wiki team' -c user.email=wiki@example.org commit --quiet --message "$1"
}
seedbed config set storage.keep_deleted=7d
seedbed launch base notes
seedbed stop notes
seedbed rebuild base notes
seedbed start notes
git init --quiet wiki
commit 'Open the wiki' 80 true '{name: drafts, pool: data, delete: allow}'
seedbed source add wiki --git "file://$PWD/wiki" --prune --rollback
seedbed source sync wiki
commit 'Drop the drafts' 80 true
seedbed source sync wiki
commit 'Move to port 8080' 8080 false
seedbed source sync wiki 2>&1 | grep 'was rolled back'
