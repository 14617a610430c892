# shellcheck shell=bash
# What scripted tests share. Each runs in a laboratory of lab.sh, with real containers. LAB_HOST=lxd or incus makes its members such servers.
export PROGRAM=${PROGRAM:-target/debug/seedbed} HOST=${LAB_HOST:-linux} DRIVER=${DRIVER:-btrfs}
self=$(realpath "$0")
# shellcheck source=tests/lab/lab.sh
. "$(dirname "${BASH_SOURCE[0]}")/lab.sh" && enter bash "$self" "$@"
set -eE
trap 'fail "lines $LINENO ${BASH_LINENO[*]}: $BASH_COMMAND"' ERR

# A busy machine only makes a test longer.
PATIENCE=${PATIENCE:-240}

fail() {
    echo "FAILED: $*" >&2
    [ "$BASHPID" != $$ ] || tail -n 15 node*.log >&2 2>/dev/null || true
    exit 1
}

section() { echo "-- $* (at $SECONDS s)"; }

# expect CODE PATTERN COMMAND…: the command exits with this code, and its output matches. The output is left in `said`.
expect() {
    local code=0
    "${@:3}" >said 2>&1 || code=$?
    cat said >>all-said
    if [ $code != "$1" ] || ! { [ -z "$2" ] || grep -qE -- "$2" said; }; then
        fail "${*:3}: wanted exit $1 and /$2/, got $code: $(cat said)"
    fi
}

says() { "${@:2}" >said 2>&1 || true; cat said >>all-said; grep -qE -- "$1" said; }
# eventually PATTERN COMMAND…
eventually() { within "$PATIENCE" says "$@" || fail "${*:2}: wanted /$1/, got: $(cat said)"; }
same() { [ "$1" = "$2" ] || fail "wanted '$2', got '$1'"; }
# follow PATTERN: runs the command of Seedbed that the last output names after this text, as it is printed.
follow() {
    local words
    read -ra words < <(grep -oP -- "$1: seedbed \K[^;(]*" said) || fail "no command after /$1/ in: $(cat said)"
    expect 0 '' seedbed "${words[@]}"
}

# json EXPRESSION: evaluates Python on the JSON of standard input, which is `it`.
json() { python3 -c "import json, sys; it = json.load(sys.stdin); print($1)"; }
inside() { seedbed exec "$1" -- sh -c "$2"; }

# These take a member and a container.
init_of() { sed -n '3s/ .*//p' "$1/containers/$2/run"; }
is_frozen() { grep -qsE '^(FROZEN|frozen 1)' "$(group_of "$@")"/{freezer.state,cgroup.events}; }
group_of() {
    local group
    group=$(grep -oE '/.*lxc\.payload[^/]*' "/proc/$(init_of "$@")/cgroup" | head -n 1)
    if [ -d /sys/fs/cgroup/freezer ]; then echo "/sys/fs/cgroup/freezer$group"; else echo "/sys/fs/cgroup$group"; fi
}

# subscribe EVENTS: the file `events` gets the messages of a webhook with these events, and of one with the default ones.
subscribe() {
    python3 "$here/receiver.py" >events 2>/dev/null &
    disown
    expect 0 '' seedbed webhook add chosen --url http://10.87.0.254:9001/chosen --events "$1"
    expect 0 '' seedbed webhook add default --url http://10.87.0.254:9001/default
}
await_event() { eventually "^/chosen $*\$" cat events && same "$(grep -c "^/default $1" events || true)" 0; }
