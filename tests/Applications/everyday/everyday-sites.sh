#!/bin/bash
# Ordinary applications at several sites of one machine: site K is at 127.0.K.1. README.md tells more.
#
#   everyday-sites.sh install            needs the network
#   everyday-sites.sh up SITES APP...    APP: registry s3 git alerts couch stock dav; in a network namespace of your own
#   everyday-sites.sh down [APP...]      ends what `up` started, and deletes its data
#
# Programs and data are in $EVERYDAY (default: everyday in the temporary folder). EVERYDAY_PREFIX replaces 127.0.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
top=${EVERYDAY:-${TMPDIR:-/tmp}/everyday}
prefix=${EVERYDAY_PREFIX:-127.0}
export PATH=$top/conda/bin:$top/node/node_modules/.bin:$PATH
declare -A ports=([registry]=5000 [s3]=9000 [git]=3300 [alerts]=9093 [couch]=5984 [stock]=8000 [dav]=5232)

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
    # Gitea does not run as root.
    cat >app.ini <<END
RUN_USER = nobody
WORK_PATH = $PWD
[server]
HTTP_ADDR = $ip
HTTP_PORT = $port
ROOT_URL = http://$ip:$((10000 + port))/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
END
    chown -R nobody .
    local run=(setpriv --reuid nobody --regid nogroup --clear-groups env USER=nobody HOME="$PWD" gitea --config "$PWD/app.ini")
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

case ${1:-} in
install)
    apt-get install -y --no-install-recommends docker-registry skopeo prometheus-alertmanager radicale cadaver python3-boto3 \
        python3-djangorestframework python3-djangorestframework-spectacular python3-gunicorn curl git
    micromamba create -y -p "$top/conda" --override-channels --channel conda-forge minio-server gitea
    npm install --prefix "$top/node" --no-audit --no-fund pouchdb-server@4.2.0 nano@10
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
*) sed -n '2,8s/^# \?//p' "$0" ;;
esac
