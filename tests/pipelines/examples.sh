#!/usr/bin/env bash
# The pipelines of examples/gitops run with act and gitlab-ci-local, against a Seedbed cluster and a real Incus.
# The actions of other people cannot be downloaded here, so small ones stand for them. Seedbed's own action is the real one.
export LAB_HOST=fake
# shellcheck source=tests/pipelines/common.sh
. "$(dirname "$0")/common.sh"
export INCUS_DIR=$LAB/node2

# stand_in REPOSITORY@REF DIRECTORY INPUTS COMMAND
stand_in() {
    mkdir -p "actions/${1%@*}/$2"
    printf 'name: stand-in\ninputs: {%s}\nruns: {using: composite, steps: [{shell: bash, run: "%s"}]}\n' "$3" "$4" >"actions/${1%@*}/$2/action.yml"
    local_actions+=(--local-repository "$1=$LAB/actions/${1%@*}")
}
local_actions=(--local-repository "example/seedbed@main=$LAB/actions/seedbed")
stand_in github/codeql-action@v4 upload-sarif 'sarif_file: {}' "cp seedbed.sarif $LAB/"
stand_in actions/upload-artifact@v6 . 'name: {}, path: {}, if-no-files-found: {}' "rm -f $LAB/site.plan; [ ! -e site.plan ] || cp site.plan $LAB/"
stand_in actions/download-artifact@v7 . 'pattern: {}, merge-multiple: {}' "[ ! -e $LAB/site.plan ] || cp $LAB/site.plan ."
stand_in actions/cache@v5 . 'path: {}, key: {}' false

# A release in a directory, whose program is the one under test.
mkdir -p actions/seedbed release bin
cp -r "$top/packaging" actions/seedbed/
echo "file://$LAB/release" >actions/seedbed/packaging/download-url
printf '#!/bin/sh\nexec %q "$@"\n' "$PROGRAM" >"release/seedbed-lite-$(uname -m)-linux"
(cd release && sha256sum seedbed-lite-* >SHA256SUMS)
printf '#!/bin/sh\ncp plan.md %s/comment\n' "$LAB" >bin/gh
chmod +x bin/gh

# github EVENT [REPOSITORY]: runs the workflow. A pull request from another repository gets no secret.
github() {
    local secrets=(--secret "CLIENT_KEY=$(cat ci.key)")
    [ "$1" = push ] || secrets=()
    printf '{"number": 1, "ref": "refs/heads/main", "pull_request": {"base": {"ref": "main"}, "head": {"repo": {"full_name": "%s"}}}}' \
        "${2:-ops/site}" >event.json
    rm -f comment
    PATH=$LAB/bin:$PATH timeout 300 act "$1" --directory site --platform ubuntu-latest=-self-hosted --eventpath "$LAB/event.json" \
        --env GITHUB_REPOSITORY=ops/site --action-offline-mode --no-cache-server --container-daemon-socket - --use-new-action-cache "${local_actions[@]}" "${secrets[@]}" \
        --var "CLUSTER_URL=$url" --var "CLUSTER_CERT=$(cat "$server_certificate")" --var "CLIENT_CERT=$(cat ci.crt)" </dev/null
}

# gitlab push|merge_request_event: runs the pipeline. Its jobs get the program as if they had the image.
gitlab() {
    local options=(--manual apply --variable "CLIENT_KEY=$(cat ci.key)" --variable CI_COMMIT_BRANCH=main)
    [ "$1" = push ] || options=(--variable "CI_MERGE_REQUEST_DIFF_BASE_SHA=$(in_site merge-base origin/main HEAD)")
    SEEDBED_DOWNLOAD_URL=file://$LAB/release "$top/packaging/install-lite" "$LAB/image" >/dev/null
    rm -rf site/.gitlab-ci-local
    (cd site && PATH=$LAB/image:$PATH gitlab-ci-local --force-shell-executor --shell-isolation --no-artifacts-to-source \
        --variable "CI_PIPELINE_SOURCE=$1" --variable CI_DEFAULT_BRANCH=main --variable "CLUSTER_URL=$url" \
        --variable "CLUSTER_CERT=$(cat "../$server_certificate")" --variable "CLIENT_CERT=$(cat ../ci.crt)" "${options[@]}" </dev/null)
}

merge() { in_site checkout -q -B main && in_site update-ref refs/remotes/origin/main HEAD; }
set_cpus() { sed -i -E "s/limits.cpus?: [0-9]+/$1/" site/sites/production/site.yaml && commit "$1"; }
propose() { in_site checkout -q -B change && set_cpus "$1"; }

expect 0 '' actionlint "$top/examples/gitops/.github/workflows/manifests.yml" "$top/.github/workflows/release.yml"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ci -keyout ci.key -out ci.crt 2>/dev/null
machine node1 && start_member node1 >/dev/null
machine node2 && start_incus node2
seedbed config set core.https_address=10.87.0.1:8443 && seedbed config trust add ci.crt
incus config set core.https_address=10.87.0.2:8443 && incus config trust add-certificate ci.crt
cp -r "$top/examples/gitops" site
git init -q -b main site
in_site remote add origin https://forge.example/ops/site.git
echo .gitlab-ci-local >site/.git/info/exclude

for server in seedbed:node1 incus:node2; do
    product=${server%:*} member=${server#*:}
    url=https://10.87.0.${member#node}:8443 server_certificate=$member/server.crt
    sed -i -E "s/product: [a-z]+/product: $product/" site/.seedbed.yaml

    section "$product: the main branch is applied"
    set_cpus 'limits.cpu: 4' && merge
    expect 0 Converged github push
    same "$(key_in "$member" limits.cpu)" 4
    expect 0 '"version": *"2.1.0"' cat seedbed.sarif
    set_cpus 'limits.cpu: 5' && merge
    expect 0 Converged gitlab push
    same "$(key_in "$member" limits.cpu)" 5

    section "$product: a fork gets its plan"
    propose 'limits.cpu: 6'
    expect 0 'limits.cpu: 5 -> 6' github pull_request eve/site
    [ ! -e comment ] || fail "the token of a fork has tried to comment"
    expect 0 'limits.cpu: 5 -> 6' gitlab merge_request_event
    same "$(key_in "$member" limits.cpu)" 5
done

section a commit without changes applies nothing
in_site checkout -q main
expect 0 'Job succeeded' github push
[ ! -e site.plan ] || fail "a plan without changes was saved"

section the pull request that repairs an invalid main branch passes
set_cpus 'limits.cpus: 5' && merge
expect 1 'limits.cpus' github push
propose 'limits.cpu: 7'
expect 0 '' github pull_request
expect 0 'profile/web' cat comment
expect 0 'profile/web' gitlab merge_request_event

section a policy stops both pipelines
echo 'profiles: [{name: open, config: {security.privileged: "on"}}]' >site/base/open.yaml
commit privileged && merge
expect 1 'profile/open .* is privileged' github push
expect 1 'profile/open .* is privileged' gitlab push
same "$(key_in node2 limits.cpu)" 5
echo "the example pipelines have run in $SECONDS s"
