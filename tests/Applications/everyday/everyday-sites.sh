#!/bin/bash
# Ordinary applications at several sites of one machine: site K is at 127.0.K.1. README.md tells more.
#
#   everyday-sites.sh up SITES APP...          APP: registry s3 git alerts couch stock dav dns secrets broker kv search series flows web
#   everyday-sites.sh down [APP...]            ends what `up` started, and deletes its data
#   everyday-sites.sh run APP ADDRESS FOLDER   becomes one server, with its data in FOLDER; the system tests start theirs so
#
# `scripts/setup-apps everyday` installs the programs. The data of `up` are in $EVERYDAY (default: everyday in the temporary folder).
# EVERYDAY_PREFIX replaces 127.0.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
top=${EVERYDAY:-${TMPDIR:-/tmp}/everyday}
prefix=${EVERYDAY_PREFIX:-127.0}
programs=${XDG_CACHE_HOME:-$HOME/.cache}/cheops/everyday
export PATH=$programs/conda/bin:$programs/stores/bin:$programs/node/node_modules/.bin:$PATH:/usr/sbin
declare -A ports=(
    [registry]=5000 [s3]=9000 [git]=3300 [alerts]=9093 [couch]=5984 [stock]=8000 [dav]=5232
    [dns]=8081 [secrets]=8200 [broker]=15672 [kv]=8500 [search]=7700 [series]=8086 [flows]=1880 [web]=2019
)

# Each of these runs in the site's folder for the application, with $ip and $port, and becomes the server.
registry() {
    cat >config.yml <<END
version: 0.1
storage: { filesystem: { rootdirectory: $PWD/data }, delete: { enabled: true } }
http: { addr: "$ip:$port" }
END
    exec docker-registry serve config.yml
}

s3() {
    MINIO_ROOT_USER=admin MINIO_ROOT_PASSWORD=admin-secret MINIO_UPDATE=off MINIO_BROWSER=off MINIO_CALLHOME_ENABLE=off \
        exec minio server --address "$ip:$port" --certs-dir certs data
}

git() {
    cat >app.ini <<END
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
WORK_PATH = $PWD
[server]
HTTP_ADDR = $ip
HTTP_PORT = $port
ROOT_URL = http://$ip:$((10000 + port))/
PUBLIC_URL_DETECTION = auto
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[oauth2]
ENABLED = false
[picture]
DISABLE_GRAVATAR = true
[indexer]
ISSUE_INDEXER_TYPE = db
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
END
    export HOME=$PWD USER
    USER=$(id -un)
    local run=(gitea --config "$PWD/app.ini")
    "${run[@]}" migrate
    "${run[@]}" admin user create --admin --username boss --password boss-secret --email boss@site.example --must-change-password=false
    exec "${run[@]}" web
}

alerts() {
    echo '{ route: { receiver: nobody }, receivers: [ { name: nobody } ] }' >config.yml
    exec prometheus-alertmanager --config.file config.yml --storage.path data --web.listen-address "$ip:$port" --cluster.listen-address=
}

couch() { exec pouchdb-server --host "$ip" --port "$port" --in-memory; }

stock() { exec /usr/bin/python3 "$here/stock.py" "$PWD" "$ip:$port"; }

dav() { exec radicale --config "" --server-hosts "$ip:$port" --storage-filesystem-folder "$PWD/data" --auth-type none; }

dns() {
    sqlite3 pdns.db </usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql
    exec pdns_server --no-config --launch=gsqlite3 --gsqlite3-database="$PWD/pdns.db" --gsqlite3-pragma-synchronous=0 --socket-dir=. \
        --gsqlite3-dnssec=yes --guardian=no --daemon=no --disable-syslog --security-poll-suffix= --local-address="$ip" --local-port=5300 \
        --api=yes --api-key=dns-secret --webserver-address="$ip" --webserver-port="$port" --webserver-allow-from=127.0.0.0/8
}

secrets() { HOME=$PWD exec vault server -dev -dev-no-store-token -dev-listen-address "$ip:$port" -dev-root-token-id root-secret; }

free_port() { /usr/bin/python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }

# Erlang's port mapper always listens at 127.0.0.1, so each server has one of its own at another port. It ends with its server.
broker() {
    printf '%s\n' 'listeners.tcp = none' "management.tcp.ip = $ip" "management.tcp.port = $port" \
        'distribution.listener.interface = 127.0.0.1' 'default_user = admin' 'default_pass = admin-secret' >rabbitmq.conf
    echo '[rabbitmq_management].' >enabled_plugins
    export HOME=$PWD ERL_EPMD_PORT RABBITMQ_DIST_PORT
    ERL_EPMD_PORT=$(free_port) RABBITMQ_DIST_PORT=$(free_port)
    setpriv --pdeathsig KILL epmd -address 127.0.0.1 &
    RUNNING_UNDER_SYSTEMD=true RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_CONFIG_FILE=$PWD/rabbitmq.conf \
        RABBITMQ_ENABLED_PLUGINS_FILE=$PWD/enabled_plugins RABBITMQ_MNESIA_BASE=$PWD/data RABBITMQ_LOG_BASE=$PWD/log \
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false' \
        exec /usr/lib/rabbitmq/bin/rabbitmq-server
}

# A request needs no token, but one that it has must be this site's.
kv() {
    exec consul agent -dev -node site -bind "$ip" -client "$ip" -log-level warn -hcl 'disable_update_check = true' \
        -hcl 'primary_datacenter = "dc1"' -hcl 'acl { enabled = true, default_policy = "allow", tokens { master = "root-secret" } }'
}

search() {
    exec "$programs/search/bin/meilisearch" --http-addr "$ip:$port" --master-key search-secret-of-16-bytes --no-analytics \
        --max-indexing-threads 1 --log-level WARN
}

series() {
    cat >influxdb.conf <<END
reporting-enabled = false
reporting-disabled = true
bind-address = "$ip:8088"
[meta]
dir = "$PWD/meta"
[data]
dir = "$PWD/data"
wal-dir = "$PWD/wal"
[monitor]
store-enabled = false
[http]
bind-address = "$ip:$port"
log-enabled = false
END
    exec influxd -config influxdb.conf
}

flows() {
    cat >settings.js <<END
module.exports = {
    uiHost: "$ip", uiPort: $port, flowFile: "flows.json", credentialSecret: false,
    telemetry: { enabled: false, updateNotification: false },
    externalModules: { palette: { allowInstall: false } }, editorTheme: { palette: { catalogues: [] } },
    adminAuth: { type: "credentials", users: [], tokens: async token => token == "flows-secret" ? { username: "admin", permissions: "*" } : null },
}
END
    HOME=$PWD exec "$programs/flows/node_modules/.bin/node-red" --userDir "$PWD" --settings "$PWD/settings.js"
}

# Caddy refuses a Host that it does not know. A request through any site's agent passes with "Host: localhost".
web() {
    cat >caddy.json <<END
{ "admin": { "listen": "$ip:$port", "origins": ["$ip:$port", "localhost"], "config": { "persist": false } },
  "apps": { "http": { "servers": { "shop": { "listen": ["$ip:8080"], "automatic_https": { "disable": true }, "routes": [] } } } } }
END
    HOME=$PWD XDG_CONFIG_HOME=$PWD XDG_DATA_HOME=$PWD exec caddy run --config caddy.json
}

case ${1:-} in
run)
    ip=$3 port=${ports[$2]}
    mkdir -p "$4"
    cd "$4"
    "$2"
    ;;
up)
    sites=$2
    shift 2
    for app; do
        for k in $(seq "$sites"); do
            ip=$prefix.$k.1 port=${ports[$app]}
            mkdir -p "$top/run/$app/$k"
            (cd "$top/run/$app/$k" && "$app") </dev/null >"$top/run/$app/$k.log" 2>&1 &
            echo $! >"$top/run/$app/$k.pid"
        done
    done
    for app; do
        for k in $(seq "$sites"); do
            curl -s -o /dev/null --noproxy '*' --retry 120 --retry-delay 1 --retry-connrefused "http://$prefix.$k.1:${ports[$app]}/" ||
                { echo "$app did not start at site $k: see $top/run/$app/$k.log" >&2; exit 1; }
        done
    done
    ;;
down)
    shift
    [ $# -gt 0 ] || set -- "${!ports[@]}"
    for app; do
        for file in "$top/run/$app"/*.pid; do
            [ -e "$file" ] || continue
            if kill "$(<"$file")" 2>/dev/null; then timeout 20 tail --pid "$(<"$file")" -s 0.1 -f /dev/null || true; fi
        done
        rm -rf "${top:?}/run/$app"
    done
    ;;
*) sed -n '2,9s/^# \?//p' "$0" ;;
esac
