# The engine runs this before a container starts, when it starts and when it has ended. Whoever looks later finds out who runs
# and how it ended, also after a restart of the daemon.
folder=${0%/*}
exec 2>> "$folder/hook.log"
case $LXC_HOOK_TYPE in
pre-start)
    # What the container is to see may be where its users cannot pass. From here on only the engine sees these mounts.
    PATH=/usr/sbin:/usr/bin:/sbin:/bin
    for source in "$folder"/sources/*; do
        # The container can undo what is made read-only inside of it, and not what it finds so.
        case $source in *.ro) options=bind,ro ;; *) options=bind ;; esac
        place=$folder/disks/${source##*/} checked=$folder/sources/.${source##*/}
        mount -o "$options" "$source" "$place" || exit 1
        # A tenant may have put a link into the path since it was checked.
        if [ -e "$checked" ] && [ "$(stat -c %d:%i "$place")" != "$(cat "$checked")" ]; then
            echo "the source of a disk was replaced while the container started" >&2
            exit 1
        fi
    done
    mount --rbind "$folder/disks" "$folder/stage"
    ;;
start-host)
    read -r boot < /proc/sys/kernel/random/boot_id
    read -r monitor < "/proc/$PPID/stat"
    read -r init < "/proc/$LXC_PID/stat"
    : > "$folder/ended"
    printf '%s\n' "$boot" "$monitor" "$init" > "$folder/run"
    ;;
post-stop)
    # A machine that is switched off ends its containers, too: how they ended says something only while it is on.
    read -r boot < /proc/sys/kernel/random/boot_id
    printf '%s\n' "$LXC_TARGET" "$boot" > "$folder/ended"
    # The engine would start it again as it was. It is started with what is written down now, by whoever reads this.
    [ "$LXC_TARGET" != reboot ]
    ;;
esac
