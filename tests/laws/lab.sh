# shellcheck shell=bash
# The commands of a history. The generator runs them, and the scripts that it prints source this file.
# shellcheck source=tests/lab/lab.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lab/lab.sh"

# The program with a certificate that may only read and plan.
reviewer() { seedbed --remote https://10.87.0.1:8443 --cluster-cert node1/cluster.crt --client-cert pr.crt --client-key pr.key "$@"; }
trust_reviewer() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pr -keyout pr.key -out pr.crt &&
        echo "certificates: [{name: pr, type: plan, certificate: '$(xargs <pr.crt)'}]" >reviewer.yaml &&
        seedbed init --preseed reviewer.yaml
}
certificate() { awk '{printf "%s\\n", $0}' node1/cluster.crt; }

replug() { ip -n "$1" link delete far1 && plug "$1"; }
fill_pool() { for disk in disks/*/two; do cat /dev/zero >"$disk/ballast" 2>/dev/null || true; done; }
free_pool() { rm -f disks/*/two/ballast; }

# write FILE: writes its input to a file below draft/, where no source reads it.
write() { mkdir -p "$(dirname "draft/$1")" && cat >"draft/$1"; }

# publish SOURCE…: shows sources their drafts in one step: as a commit of repo/, and in a directory for each.
publish() {
    local name copy
    [ -d repo ] || git init -q -b main repo
    for name; do
        copy=$(mktemp -d "$LAB/published.XXXXXX")
        rm -rf "repo/$name"
        cp -r "draft/$name" repo/ && cp -r "draft/$name" "$copy/"
        ln -s "$copy" "$name.new" && mv -T "$name.new" "$name"
    done
    git -C repo add -A
    git -C repo -c user.name=laws -c user.email=laws@example.invalid commit -q --allow-empty -m Edit
}

# begin COMMAND…: runs a command in the background. `finish` waits for it, and has its output and exit code.
begin() {
    rm -f begun.exit
    { "$@"; echo $? >begun.exit; } >begun.out 2>&1 &
}
finish() {
    until [ -s begun.exit ]; do sleep 0.2; done
    cat begun.out
    return "$(cat begun.exit)"
}

# crash MEMBER CONTAINER: kills the init of a real container.
crash() { kill -9 "$(nsenter --net="/run/netns/$1" lxc-info -P "$LAB/$1/containers" -n "$2" -pH)"; }

export SOPS_AGE_KEY_FILE=/run/lab/age.key
# write_secret WORD [encrypted]: the secret of the service of law 13.
write_secret() {
    echo "hush-$1" >secrets/key
    [ $# = 1 ] || { echo "key=hush-$1" >plain.env && sops -e --age "$(age-keygen -y age.key)" plain.env >shop/key.env; }
}
# request INSTANCE: its page, found by its name.
request() {
    local address
    address=$(nsenter --net=/run/netns/node1 busybox nslookup -type=a "$1" 10.89.0.1 | awk '/^Address: /{ print $2 }')
    nsenter --net=/run/netns/node1 curl -fs --max-time 5 "http://${address:?}/cgi-bin/page"
}
