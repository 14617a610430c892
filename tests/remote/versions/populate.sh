#!/bin/sh
# populate.sh PRODUCT MEMBERS: fills an empty server as by-hand.sh does, and adds what an export can lose or get wrong.
set -eu
"$(dirname "$0")/../by-hand.sh" "$2"
first=$(if [ "$2" -gt 1 ]; then echo --target=node1; else echo --quiet; fi)
last=$(if [ "$2" -gt 1 ]; then echo "--target=node$2"; else echo --quiet; fi)

lxc init tiny isolated --no-profiles --storage data "$last"
lxc storage volume create data images "$first"
lxc config set storage.images_volume=data/images
lxc project create team -c features.images=false -c restricted=true -c restricted.devices.disk=allow \
    -c restricted.devices.disk.paths=/srv
lxc profile device add default root disk path=/ pool=data --project team
lxc profile device add default srv disk source=/srv/bulk path=/srv --project team
lxc storage volume create data shared --project team "$last"
[ "$1" != lxd ] || exit 0

lxc profile device add default shared disk pool=data source=shared path=/shared --project team
lxc profile device set docker eth0 security.acls=web
[ "$1" = incus7 ] || exit 0

lxc storage volume create data logs "$first"
lxc config set storage.logs_volume=data/logs
lxc config device add web scratch disk source=tmpfs: path=/scratch size=8MiB
lxc storage volume create bulk own "$last"
lxc config device add isolated own disk pool=bulk source=own path=/own dependent=true
lxc storage bucket create data files user.note=yes "$last"
[ "$2" -gt 1 ] || exit 0

# A tunnel without its far end is stored, and not set up.
lxc network set br1 tunnel.far.protocol=gre
for n in $(seq "$2"); do
    lxc config set "storage.linstor.satellite.name=satellite$n" --target "node$n"
    lxc network set br1 "tunnel.far.local=10.86.0.$n" --target "node$n"
done
