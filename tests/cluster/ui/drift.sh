# Adopts and puts back changes of devices, of the keys of one member, and of an object of a source.
set -ex
refused() { reason=$1; shift; "$@" 2> refusal.txt && exit 1; grep "$reason" refusal.txt; }
seedbed drift --put-back profile/web
refused 'does not differ' seedbed drift --accept profile/web

seedbed hold profile/batch --for 1h --reason test
seedbed profile set batch limits.cpu=3
refused 'the source fleet would put' seedbed drift --accept profile/batch
seedbed drift --put-back profile/batch
[ "$(seedbed profile get batch limits.cpu)" = 1 ]

cat > side.yaml <<END
networks:
- {name: side, config: {ipv4.address: auto, ipv6.address: none}, members: {node2: {bridge.external_interfaces: eth1}}}
profiles:
- {name: disks, devices: {a: {type: disk, path: /a, source: /a}, b: {type: disk, path: /b, source: /b}}}
END
seedbed apply side.yaml
seedbed network unset side bridge.external_interfaces --target node2
curl -sSf --unix-socket "$SEEDBED_DIR/unix.socket" -X PUT localhost/1.0/profiles/disks \
    -d '{"devices": {"a": {"type": "disk", "path": "/c", "source": "/a", "readonly": "true"}}}'
for key in network/side profile/disks; do
    seedbed drift --accept $key
    refused 'does not differ' seedbed drift --put-back $key
done
