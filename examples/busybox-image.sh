#!/bin/sh
# busybox-image.sh FILE: builds a small image without any network, from Debian's package busybox-static.
set -eu
[ $# = 1 ] || { echo "usage: $0 FILE.tar.gz" >&2; exit 64; }
busybox=$(command -v busybox) && ! ldd "$busybox" >/dev/null 2>&1 ||
    { echo "No image is built: the package busybox-static is missing." >&2; exit 1; }
image=$(mktemp -d)
trap 'rm -rf "$image"' EXIT
umask 022
for dir in bin sbin etc dev proc sys tmp run root var mnt srv; do mkdir -p "$image/rootfs/$dir"; done
cp "$busybox" "$image/rootfs/bin/busybox"
for program in $("$busybox" --list | grep -vx busybox); do ln -s busybox "$image/rootfs/bin/$program"; done
echo 'root:x:0:0:root:/root:/bin/sh' >"$image/rootfs/etc/passwd"
echo 'root:x:0:' >"$image/rootfs/etc/group"
cat >"$image/rootfs/sbin/init" <<'END'
#!/bin/sh
trap 'exit 0' USR2 PWR
while :; do sleep 1000 & wait $!; done
END
chmod 755 "$image/rootfs/sbin/init"
printf 'architecture: %s\ncreation_date: %s\nproperties: {os: Busybox}\n' "$(uname -m)" "$(date +%s)" >"$image/metadata.yaml"
tar --create --gzip --owner 0 --group 0 --file "$1" --directory "$image" metadata.yaml rootfs
