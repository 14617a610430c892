# liblxc runs this just before a container's init, and when the container has ended. It records the processes and the ending,
# so that a daemon that starts later finds them.
folder=${0%/*}
exec 2>> "$folder/hook.log"
read -r boot < /proc/sys/kernel/random/boot_id
case $LXC_HOOK_TYPE in
start-host)
    read -r monitor < "/proc/$PPID/stat"
    read -r init < "/proc/$LXC_PID/stat"
    # The daemon mounts the disks now. Opened like this, neither pipe blocks when the daemon has died.
    # shellcheck disable=SC2094
    exec 3<> "$folder/resume" 4< "$folder/resume" 3>&-
    printf '%s\n' "$init" 1<> "$folder/paused"
    read -r _ <&4 || exit 1
    : > "$folder/ended"
    printf '%s\n' "$boot" "$monitor" "$init" > "$folder/run"
    ;;
post-stop)
    # This also runs after a start that failed, which is no ending.
    { read -r run_boot && read -r monitor _; } 2> /dev/null < "$folder/run"
    [ "$run_boot $monitor" = "$boot $PPID" ] || exit 0
    # An ending counts only until the next boot of the machine.
    printf '%s\n' "$LXC_TARGET" "$boot" > "$folder/ended"
    # liblxc would restart it with the old configuration. The daemon restarts it with the current one.
    [ "$LXC_TARGET" != reboot ]
    ;;
esac
