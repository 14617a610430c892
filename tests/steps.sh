# shellcheck shell=bash
# Runs commands as steps. A failure stops no later step, and `finish` names all failures and times.
steps=$(mktemp -d)
touch "$steps/results" "$steps/empty.log"
lanes=()

# An interrupted run shows how far its lanes had come.
end_lanes() {
    local lane
    for lane in "${lanes[@]}"; do kill -- "-$lane" 2>/dev/null; done
    cat "$steps"/*.lane 2>/dev/null
    rm -rf "$steps"
}
trap end_lanes EXIT
trap 'exit 130' INT

# step COMMAND...
step() {
    local begun=$SECONDS result=passed log
    log=$(mktemp "$steps/XXXXXX.log")
    echo "== $*"
    # The output goes to a file, because a process that a test leaves behind would keep a pipe open. cat waits for tail.
    (
        runner=$BASHPID
        tail --lines +1 --follow --sleep-interval 0.05 --pid $runner "$log" &
        "$@" >>"$log" 2>&1
    ) | cat
    [ "${PIPESTATUS[0]}" = 0 ] || result=FAILED
    printf '== %s %5d s  %s\n' $result $((SECONDS - begun)) "$*" >>"$steps/results"
    [ $result = passed ]
}

# lane COMMAND...: runs steps in the background. Their output comes at the end.
lane() {
    # With job control, the lane gets a process group, and its tests do not ignore SIGINT.
    set -m
    { "$@"; exit 0; } >"$steps/${#lanes[@]}.lane" 2>&1 </dev/null &
    lanes+=($!)
    set +m
}

# Waits for the lanes, and prints their output.
join_lanes() {
    local lane
    for lane in "${lanes[@]}"; do
        wait "$lane" || echo "== FAILED: a lane ended early, with status $?" >>"$steps/results"
    done
    lanes=()
    cat "$steps"/*.lane 2>/dev/null
    rm -f "$steps"/*.lane
}

# Joins the lanes, prints the summary, and fails if a step has failed.
finish() {
    local skipped
    join_lanes
    # The causes come last, because a log is often read, or kept, from its end.
    awk '/^thread .* panicked at|: FAILED|^(FAIL|FAILED|ERROR): / { left = seen[$0]++ ? 0 : 16 } /^$/ { left = 0 } left-- > 0' \
        "$steps"/*.log | grep -av '^note: run with' | cut -c 1-600 | tail -n 64
    skipped=$(grep -ah '^SKIPPED ' "$steps"/*.log | cut -d ' ' -f 2 | sort -u | wc -l)
    [ "$skipped" = 0 ] || echo "$skipped of the tests that count as passed were SKIPPED: see above."
    sort --stable --reverse --key 2,2 "$steps/results"
    echo "== $SECONDS s in all"
    ! grep -q '^== FAILED' "$steps/results"
}
