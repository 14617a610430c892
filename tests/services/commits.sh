#!/usr/bin/env bash
# The tutorial's site survives twelve bad commits while a client requests it. `make service` provides the image and sops.
# With arguments, only the commits of these names are made.
export DISK_SIZE=8G
# shellcheck source=tests/lab/checks.sh
. "$(dirname "$0")/../lab/checks.sh"
db=law931-db repository=$here/../.. chosen=" $* "

sql() { seedbed exec $db -- runuser -u postgres -- psql --tuples-only --no-align --quiet --command "$1"; }
request() { curl -fs --max-time 5 http://10.87.0.1:8080/; }
in_shop() { git -C shop -c user.name=ops -c user.email=ops@example.org "$@"; }
commit() { in_shop add -A && in_shop commit -qm "$1"; }
encrypt() { echo "$2" >"shop/$1" && sops -e -i --age "$(age-keygen -y age.key)" "shop/$1"; }
# edit INSTANCE SCRIPT: runs sed on the declaration of an instance.
edit() { sed -i "/^- name: law931-$1/,/^\$/{$2
}" shop/site.yaml; }
has_recovered() { seedbed status instance/law931-{db,web-1,web-2,proxy} && request; } >/dev/null 2>&1

wrong_socket() { sed -i s/fcgiwrap.socket/missing.socket/ shop/web/nginx.conf; }
syntax_error() { echo 'server {' >>shop/web/nginx.conf; }
new_file() { edit web '/^  files:/a\    /usr/local/bin/psql: {content: "#!/bin/sh\\nexit 1\\n", mode: "0755"}'; }
late_crash() { sed -i '2a find /usr/local/bin/shop -newermt -5seconds | grep -q . || exit' shop/web/shop; }
wrong_check() { edit web 's/{path: \/}/{port: 81}/'; }
wrong_mode() { edit web 's/mode: "0755"/mode: "0644"/'; }
wrong_secret() { encrypt other.env db=hush-wrong && edit web s/secrets.env/other.env/; }
bad_image() { edit web 's/image: shop/image: hollow/'; }
broken_dependent() { edit db 's,240.0.0.0/8,240.0.0.0/24,'; }
wrong_acl() { sed -i s/5432/5433/ shop/site.yaml; }
wrong_upstream() { sed -i s/web.lxd/www.lxd/ shop/proxy/nginx.conf; }
pruned_database() { edit db d && edit web '/after:/d'; }

# survives COMMIT [FAILURES]: the commit is rolled back with all data, and so many requests fail.
survives() {
    [[ $chosen == "  " || $chosen == *" $1 "* ]] || return 0
    local client failures
    sql "INSERT INTO orders VALUES ('$1')"
    orders+=$1
    while sleep 0.2; do request >/dev/null && echo passed || echo failed; done >requests &
    client=$!
    $1 && commit "$1"
    expect 1 'was rolled back' seedbed source sync shop
    within "$PATIENCE" has_recovered || fail "$(seedbed status 2>&1)"
    kill $client
    failures=$(grep -c failed requests || true)
    section "$1: $failures of $(wc -l <requests) requests failed"
    same "$failures $(sql "SELECT string_agg(name, '') FROM orders") $(inside law931-web-1 'cat /own')" "${2:-$failures} $orders mine"
    in_shop revert --no-edit HEAD >/dev/null
    expect 0 '' seedbed source sync shop
}

cluster node1 node2 node3 >cluster.out 2>&1 || fail "no cluster: $(cat cluster.out)"
for member in node?; do ip -n "$member" route add default via 10.87.0.254; done
tar -C images/box -cf shop.tar metadata.yaml
expect 0 '' seedbed image import shop.tar "$repository/target/service.squashfs" --alias shop

# The laboratory finds the control groups of its containers by their names, and has the pools already.
cp -r "$repository/examples/service" shop
sed -i -E 's/\b(db|web)\.lxd/law931-&/' shop/web/shop shop/proxy/nginx.conf
sed -i -E 's/^(- name: |  after: \["?)(db|web|proxy)\b/\1law931-\2/; /^storage_pools:/,/^$/d; s/pool: data/pool: one/' shop/site.yaml
# The site as it is would refuse two of the commits.
edit db 's/protect: true/delete: allow/'
edit web '/delete: allow/a\  rebuild: allow'
age-keygen -o age.key 2>/dev/null
encrypt secrets.env db=hush-right
in_shop init -q -b main && commit 'Declare the shop'
expect 0 '' seedbed source add shop --git "file://$LAB/shop" --prune --age-key "$LAB/age.key" --rollback
expect 0 '' seedbed source sync shop
sql 'CREATE TABLE orders (name text)'
inside law931-web-1 'echo mine >/own'
orders=

for it in wrong_socket syntax_error new_file late_crash wrong_check wrong_mode wrong_secret bad_image; do survives $it 0; done
for it in broken_dependent wrong_acl wrong_upstream pruned_database; do survives $it; done
expect 1 '' grep hush- all-said node?.log
echo "passed in $SECONDS s"
