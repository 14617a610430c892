#!/bin/sh
# by-hand.sh MEMBERS: fills an empty server with objects of every kind that it can have here, through its own client.
set -eu
nodes=$(if [ "$1" -gt 1 ]; then seq "$1"; fi)
last=$(if [ "$1" -gt 1 ]; then echo "--target=node$1"; else echo --quiet; fi)

lxc config set images.auto_update_interval=12 user.site=here
for n in $nodes; do
    lxc storage create data dir --target "node$n"
    lxc storage create bulk dir "source=/srv/bulk$n" --target "node$n"
    lxc network create br0 --target "node$n"
    lxc network create br1 --target "node$n"
    lxc network create lan --type macvlan parent=spare --target "node$n"
done
if [ -n "$nodes" ]; then
    lxc storage create bulk dir
    lxc network create lan --type macvlan
    lxc cluster group create fast
    lxc cluster group assign node2 fast
    lxc cluster set node1 scheduler.instance=manual
    lxc cluster role add node1 event-hub
else
    lxc storage create bulk dir source=/srv/bulk
    lxc network create lan --type macvlan parent=spare
fi
lxc storage create data dir volume.snapshots.expiry=1d
lxc storage volume create data home user.owner=me "$last"
lxc storage volume create data disk --type block size=8MiB "$last"
lxc query --wait -X POST -d '{"name": "before"}' "/1.0/storage-pools/data/volumes/custom/home/snapshots?target=${nodes:+node$1}"

lxc network acl create admin
lxc network acl create web user.note=yes
lxc network acl rule add web ingress action=allow protocol=tcp 'destination_port=80, 443' source=10.0.0.0/8
lxc network acl create peers
lxc network acl rule add admin egress action=drop destination=peers state=logged
lxc network acl rule add peers ingress action=allow source=admin
lxc network zone create example.test dns.nameservers=ns.example.test
lxc network zone record create example.test www
lxc network zone record entry add example.test www A 192.0.2.1
lxc network zone record entry add example.test www TXT hello --ttl 60
lxc network create br0 ipv4.address=10.9.0.1/24 ipv6.address=fd42:9::1/64 dns.zone.forward=example.test
lxc network create br1 ipv4.address=10.10.0.1/24 ipv4.nat=true ipv6.address=none security.acls=web
lxc network forward create br0 192.0.2.7 target_address=10.9.0.7 "$last"
lxc network forward create br0 2001:db8::7 "$last"
lxc network forward port add br0 2001:db8::7 tcp 80,81 fd42:9::7 8080 "$last"

lxc profile device add default root disk path=/ pool=data
lxc profile create docker
lxc profile set docker security.privileged=true security.nesting=true linux.kernel_modules=overlay 'raw.lxc=lxc.apparmor.profile=unconfined'
lxc profile set docker 'user.user-data=#cloud-config
packages: [git]
' user.flag=yes user.number=007 user.like=env:HOME
lxc profile device add docker tty unix-char path=/dev/null
lxc profile device add docker eth0 nic network=br0
lxc project create shop -c limits.containers=5
lxc project create plain -c features.profiles=false -c features.images=false
lxc profile create small --project shop
lxc profile set small limits.cpu=1 --project shop
lxc storage volume create bulk files --project shop "$last"
lxc init tiny web -c limits.memory=64MiB -p default -p docker "$last"
lxc config device add web home disk pool=data source=home path=/home
lxc init --empty blank --project plain "$last"
