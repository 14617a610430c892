#!/usr/bin/env bash
# stores.sh sftp|s3: a round trip through a real server in the laboratory, which is then switched off.
DRIVER=dir
# shellcheck source=tests/backups/lib.sh
. "$(dirname "$0")/lib.sh"
server=10.87.0.254

listens() { (: <"/dev/tcp/$server/$1") 2>/dev/null; }

sftp() {
    mkdir -m 700 home home/.ssh
    ssh-keygen -q -t ed25519 -N '' -f key && cp key.pub home/.ssh/authorized_keys
    dropbearkey -t ed25519 -f host.key >/dev/null 2>&1
    unshare --mount sh -c "mount --bind home ~root && exec dropbear -F -E -s -r '$LAB/host.key' -p $server:2222" 2>server.out &
    within "$PATIENCE" listens 2222
    local ssh="ssh -F none -i $LAB/key -p 2222 -o UserKnownHostsFile=$LAB/known -o StrictHostKeyChecking=accept-new"
    target "repository: 'sftp:root@$server:$LAB/repository', options: {sftp.command: '$ssh root@$server -s sftp'}"
}

s3() {
    MINIO_ROOT_USER=backups MINIO_ROOT_PASSWORD=hush-store-key MINIO_UPDATE=off MINIO_BROWSER=off \
        minio server --quiet --address $server:9000 bucket >server.out 2>&1 &
    within "$PATIENCE" curl -fs -o /dev/null $server:9000/minio/health/cluster
    # As an editor on Windows saves it.
    printf '\xef\xbb\xbf# The store\r\nexport AWS_ACCESS_KEY_ID=backups\r\nAWS_SECRET_ACCESS_KEY="hush-store-key"\r\n' >restic.env
    target "repository: 's3:http://$server:9000/site', environment_file: $LAB/restic.env"
}

site node1
"$1"
process=$!
disown
echo "storage_volumes: [{name: data, pool: one, members: {node1: {}}, config: {backups.target: offsite}}]" >site.yaml
apply site.yaml
await_backup storage-volume/one/custom/data@node1
await_backup cluster/database
echo stored >disks/node1/one/custom/default_data/files/witness
expect 0 '' seedbed backup create --volume one/data
expect 0 'is intact' seedbed backup verify --volume one/data
expect 0 '' seedbed backup restore --volume one/data --as copy --storage two
same "$(cat disks/node1/two/custom/default_copy/files/witness)" stored
await_backup storage-volume/two/custom/copy@node1
expect 0 deleted seedbed backup delete "$(seedbed backup list --volume one/data -f json | json 'it[0]["id"]')"
same "$(count --volume one/data)" 1

if [ "$1" = s3 ]; then
    section "a wrong key"
    sed -i s/hush-store-key/hush-wrong-key/ restic.env
    expect 1 'backup target .offsite.: .*(signature|Denied)' seedbed backup create --volume one/data
    sed -i s/hush-wrong-key/hush-store-key/ restic.env
fi

section "the server is unreachable"
kill -9 $process
# restic may exit before it has passed on the message of ssh.
expect 1 'backup target .offsite.: .*(refused|unable to start the sftp session)' seedbed backup create --volume one/data
expect 0 'has been failing' seedbed status
await_clean
passed
