#!/usr/bin/env bash
# An OCI container on a real Incus 7, from a registry in the lab. `make test-remote-oci` gets the programs.
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
target=$here/../../target
PATH=$target/incus7/usr/bin:$target/incus7/usr/libexec/incus:$target/docker-registry/usr/bin:$PATH
HOST=incus DRIVER=dir
# shellcheck source=tests/lab/server.sh
. "$here/server.sh"
prepare_clients
# The lab removes the control groups of containers with such names.
registry=10.87.0.254:5000 app=law$RANDOM-app

# declare_tag TAG [FIELD]
declare_tag() { echo "instances: [{name: $app, image: 'oci://$registry/team/app:$1', state: running, ${2:-}}]" >app.yaml; }
running_tag() { lxc exec "$app" -- /busybox cat /tag </dev/null; }

section "a registry with two tags"
export SSL_CERT_FILE=$LAB/registry.crt
expect 0 '' openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=registry \
    -addext "subjectAltName=IP:${registry%:*}" -keyout registry.key -out registry.crt
cat >registry.yaml <<END
version: 0.1
storage: {filesystem: {rootdirectory: $LAB/registry}}
http: {addr: "$registry", tls: {certificate: registry.crt, key: registry.key}}
END
OTEL_TRACES_EXPORTER=none setsid --fork docker-registry serve registry.yaml >registry.log 2>&1
eventually '\{\}' curl -sS --cacert registry.crt "https://$registry/v2/"
# skopeo keeps a cache in /var/lib.
mount -t tmpfs none /var/lib
install -D "$(command -v busybox)" root/busybox
umoci init --layout layout
for tag in 1 2; do
    echo $tag >root/tag
    tar -C root -cf layer.tar .
    umoci new --image layout:$tag
    umoci raw add-layer --image layout:$tag layer.tar
    umoci config --image layout:$tag --config.env TAG=$tag --config.cmd={/busybox,sh,-c} \
        --config.cmd="trap exit TERM INT PWR; /busybox sleep ${tag}d & wait"
    skopeo copy --quiet oci:layout:$tag docker://$registry/team/app:$tag
done
machine node1
start_member node1
expect 0 '' form node1


section "an instance runs, and its manifest and its export change nothing"
declare_tag 1
expect 0 '' seedbed apply app.yaml
same "$(running_tag)" 1
expect 0 '' seedbed plan app.yaml
expect 0 '' seedbed status
seedbed export >export.yaml
expect 0 '' seedbed plan export.yaml

section "a tag that does not exist leaves it running"
declare_tag 3 'rebuild: allow'
expect 1 'team/app:3' seedbed apply app.yaml
same "$(running_tag)" 1

section "another tag replaces the root, the variables and the command"
declare_tag 2 'rebuild: allow'
expect 0 '' seedbed apply app.yaml
same "$(running_tag)" 2
expect 0 '^TAG=2$' lxc exec "$app" -- /busybox env
expect 0 'sleep 2d' lxc exec "$app" -- /busybox ps
expect 0 '' seedbed plan app.yaml
echo passed
