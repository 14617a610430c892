# shellcheck shell=bash
# What these scripts share: the lab, the tools of `make pipeline-tools`, and a repository in `site`.
export DRIVER=dir
# shellcheck source=tests/lab/checks.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lab/checks.sh"
top=${here%/tests/lab}
export INCUS_CONF=$LXD_CONF PATH=$PATH:$top/target/forge/bin:$top/target/forge-npm/node_modules/.bin

in_site() { git -C site -c user.name=ops -c user.email=ops@example.org "$@"; }
commit() { in_site add -A && in_site commit -q --allow-empty -m "$1"; }
head_commit() { in_site rev-parse HEAD; }
start_incus() { HOST=incus bash -c '. "$0"; start_member "$1"' "$here/lab.sh" "$1"; }

# key_in MEMBER KEY: a key of the profile `web`.
key_in() {
    curl -s --unix-socket "$1/unix.socket" http://server/1.0/profiles/web | json "(it['metadata'] or {}).get('config', {}).get('$2')"
}
