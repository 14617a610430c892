# shellcheck shell=bash
# A real Gitea over https in the lab, with the repository ops/site. `ops` owns it, and `bot` and `eve` may write to it.
forge=https://10.87.0.254:3000

# Gitea refuses to run as root.
as_gitea() { unshare --user --map-user=1000 --map-group=1000 env -u GIT_CONFIG_GLOBAL USER=git GITEA_WORK_DIR="$LAB/gitea" gitea --config "$LAB/gitea/app.ini" "$@"; }

# api USER METHOD PATH [JSON]
api() {
    curl --silent --show-error --fail --cacert "$LAB/ca.crt" --header "Authorization: Bearer $(cat "$LAB/$1.token")" \
        --header 'Content-Type: application/json' --request "$2" ${4:+--data "$4"} "$forge/api/v1$3"
}

start_gitea() {
    local user key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
    mkdir gitea
    openssl req -x509 "${key[@]}" -subj /CN=authority -keyout ca.key -out ca.crt 2>/dev/null
    openssl req -x509 "${key[@]}" -subj /CN=forge -CA ca.crt -CAkey ca.key -keyout gitea/tls.key -out gitea/tls.crt \
        -addext subjectAltName=IP:10.87.0.254 -addext basicConstraints=CA:false 2>/dev/null
    cat >gitea/app.ini <<END
[server]
PROTOCOL = https
HTTP_ADDR = 10.87.0.254
ROOT_URL = $forge/
LOCAL_ROOT_URL = $forge/
CERT_FILE = $LAB/gitea/tls.crt
KEY_FILE = $LAB/gitea/tls.key
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[api]
MAX_RESPONSE_ITEMS = 3
[log]
LEVEL = warn
END
    as_gitea migrate >node-gitea.log
    for user in ops bot eve; do
        as_gitea admin user create --username $user --email $user@example.org --random-password --must-change-password=false >>node-gitea.log
        as_gitea admin user generate-access-token --username $user --scopes write:repository,write:user --raw | tail -n 1 >$user.token
    done
    as_gitea web --pid "$LAB/gitea.pid" >>node-gitea.log 2>&1 &
    within 120 api ops GET /user >/dev/null 2>&1
    api ops POST /user/repos '{"name": "site", "private": true, "default_branch": "main"}' >/dev/null
    for user in bot eve; do api ops PUT /repos/ops/site/collaborators/$user '{"permission": "write"}'; done
}

push() { GIT_SSL_CAINFO=$LAB/ca.crt in_site -c "http.extraHeader=Authorization: Bearer $(cat ops.token)" push -q "$@" "$forge/ops/site.git" HEAD:main; }

# post USER COMMIT CONTEXT STATE
post() { api "$1" POST "/repos/ops/site/statuses/$2" "{\"context\": \"$3\", \"state\": \"$4\"}" >/dev/null; }

# statuses COMMIT CONTEXT: those of `bot`, the oldest first, as STATE:DESCRIPTION.
statuses() {
    local page entries
    for ((page = 1; ; page++)); do
        entries=$(api ops GET "/repos/ops/site/commits/$1/statuses?sort=highestindex&page=$page")
        [ "$entries" != '[]' ] || return 0
        json "''.join(f'{s[\"status\"]}:{s[\"description\"]}\\n' for s in it if (s['context'], s['creator']['login']) == ('$2', 'bot')), end=''" <<<"$entries"
    done
}
last_status() { statuses "$@" | tail -n 1; }
