#!/usr/bin/env bash
# Two sites share a server. A declaration that moves from one to the other deletes no data, by `apply` and by a controller.
export LAB_HOST=incus DRIVER=dir
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"

has_volume() { lxc storage volume show spare home >/dev/null; }
volume='storage_volumes: [{name: home, pool: spare, delete: allow}]'

cluster node1 >/dev/null
lxc storage create spare dir >/dev/null
mkdir -p repo/one repo/two
echo 'sites: [{name: one, layers: [one], prune: true}, {name: two, layers: [two], prune: true}]' >repo/.seedbed.yaml
echo 'profiles: [{name: one}]' >repo/one/profile.yaml
echo 'profiles: [{name: two}]' >repo/two/profile.yaml
echo "$volume" >repo/one/volume.yaml
for site in one two; do expect 0 Converged seedbed apply --site $site repo; done

section the other site declares it
mv repo/one/volume.yaml repo/two/
expect 5 'but the site .two. declares it' seedbed apply --site one repo
expect 5 'but the site .two. declares it' seedbed watch --site one repo --once
has_volume

section the other site cannot be read
echo 'storage_volumes: [' >repo/two/volume.yaml
expect 5 'may have moved to the site .two.' seedbed apply --site one repo
has_volume

section it is handed over
echo "$volume" >repo/two/volume.yaml
expect 5 'seedbed apply --site two --take-over' seedbed plan --site one repo
expect 0 '' seedbed apply --site two repo --take-over
expect 0 '' seedbed apply --site one repo
has_volume

section no site declares it
rm repo/two/volume.yaml
expect 0 'storage-volume/spare/custom/home' seedbed apply --site two repo
expect 1 '' has_volume
echo "no data was lost between two sites, in $SECONDS s"
