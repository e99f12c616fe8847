#!/usr/bin/env bash
#
# openstack-sites.sh - run N independent small OpenStacks on this machine.
#
# Each site K is a real keystone and glance and, if wanted, a real placement and
# nova (API, scheduler, conductor and a compute with the fake hypervisor in one
# process), all on the loopback address 127.0.K.1 with a database of their own
# (SQLite). No system daemon, message broker or database server is involved.
#
#   openstack-sites.sh packages  print the Debian 12 packages that it needs;
#                                scripts/setup-apps installs them
#   openstack-sites.sh databases make the empty databases, which "up" would do
#   openstack-sites.sh up N [options]
#                                start sites 1..N (running ones are left alone)
#     --services LIST            keystone,glance (default), placement, nova
#                                (nova brings placement along)
#     --shared-identity          same users, projects, roles and token keys at
#                                every site: a token of one is good at all
#     --front-port-offset P      the catalog shows port+P instead of the port
#     --internal-port-offset P   the same for what services call (see below)
#   openstack-sites.sh status    one line per process: pid, memory, readiness
#   openstack-sites.sh env K [admin|demo] [--direct]
#                                print OS_* exports for the openstack client;
#                                --direct: keystone itself, not its front
#   openstack-sites.sh smoke [K] image and, with nova, server round trip at site
#                                K (default 1)
#   openstack-sites.sh down [--purge]
#                                stop every site; --purge also drops its state
#
# Environment
#   OPENSTACK_SITES_DIR          state folder, default ./.openstack-sites
#   OPENSTACK_SITES_PREFIX       site K is at PREFIX.K.1, default 127.0
#   OPENSTACK_SITES_CACHE        where the empty databases are kept between runs,
#                                default ${XDG_CACHE_HOME:-~/.cache}/cheops
#   OPENSTACK_SITES_TIMEOUT      seconds to wait for readiness, default 180
#   OPENSTACK_SITES_DEBUG        non-empty: services log at debug level
#   OPENSTACK_FRONT_<SERVICE>    address that the catalog shows for KEYSTONE,
#                                GLANCE, PLACEMENT or NOVA instead of the
#                                service's own, for example
#                                http://127.0.%K.1:19292 (%K is the site)
#   OPENSTACK_INTERNAL_<SERVICE> the same for the internal and admin interfaces,
#                                that is for what the services call; default is
#                                the front
#   OPENSTACK_NOVA_NO_FETCH      non-empty: the fake hypervisor does not download
#                                the image when it starts a server
#   OPENSTACK_ADMIN_PASSWORD     default "secret" (users admin and demo)
#
# The services always listen on 5000, 9292, 8778 and 8774. Fronts are read when
# a site starts; nothing needs to listen on them before the services are used.

set -euo pipefail

STATE=${OPENSTACK_SITES_DIR:-./.openstack-sites}
PREFIX=${OPENSTACK_SITES_PREFIX:-127.0}
CACHE=${OPENSTACK_SITES_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/cheops}
LIB=$(cd "$(dirname "$0")" && pwd)/lib
READY_TIMEOUT=${OPENSTACK_SITES_TIMEOUT:-180}
PASSWORD=${OPENSTACK_ADMIN_PASSWORD:-secret}
SERVICE_PASSWORD=service-secret
# The packages belong to Debian's own interpreter, whatever PATH says.
PY=/usr/bin/python3
PACKAGES="python3-keystone python3-glance python3-placement python3-nova python3-openstackclient uwsgi-core uwsgi-plugin-python3 curl"
ALL="keystone placement glance netstub nova"

die() { printf 'openstack-sites: %s\n' "$*" >&2; exit 1; }
say() { printf '%s\n' "$*"; }
usage() { sed -n '3,/^$/s/^# \{0,1\}//p' "$0"; exit "${1:-0}"; }

port_of() {
  case $1 in
    keystone) echo 5000 ;; placement) echo 8778 ;; glance) echo 9292 ;; nova) echo 8774 ;; netstub) echo 9696 ;;
    *) die "no service is called '$1'" ;;
  esac
}

# shellcheck source=tests/Applications/sites.sh
. "$(dirname "${BASH_SOURCE[0]}")/../sites.sh"

answers() { # K SERVICE: its version document (300 for glance and nova is fine)
  local path=/
  [[ $2 != netstub ]] || path=/v2.0/ports
  curl --noproxy "*" -sS -m 5 -o /dev/null "http://$(ip "$1"):$(port_of "$2")$path"
}

listens() { # URL: 7 is curl's code for a refused connection; a front that is only slow does listen
  local status=0
  curl --noproxy "*" -s -m 5 -o /dev/null "$1" || status=$?
  ((status != 7))
}

# --- addresses --------------------------------------------------------------

FRONT_OFFSET=
INTERNAL_OFFSET=

fill() { local v=$1; printf '%s' "${v//%K/$2}"; }

address() { # K SERVICE front|internal|direct
  local k=$1 s=$2 kind=$3 var base
  base="http://$(ip "$k")"
  if [[ $kind == internal ]]; then
    var=OPENSTACK_INTERNAL_${s^^}
    if [[ -n ${!var:-} ]]; then fill "${!var}" "$k"; return; fi
    if [[ -n $INTERNAL_OFFSET ]]; then printf '%s:%s' "$base" $(($(port_of "$s") + INTERNAL_OFFSET)); return; fi
  fi
  if [[ $kind != direct ]]; then
    var=OPENSTACK_FRONT_${s^^}
    if [[ -n ${!var:-} ]]; then fill "${!var}" "$k"; return; fi
    if [[ -n $FRONT_OFFSET ]]; then printf '%s:%s' "$base" $(($(port_of "$s") + FRONT_OFFSET)); return; fi
  fi
  printf '%s:%s' "$base" "$(port_of "$s")"
}

suffix() { case $1 in keystone) echo /v3 ;; nova) echo /v2.1 ;; *) echo ;; esac; }
type_of() { case $1 in keystone) echo identity ;; glance) echo image ;; placement) echo placement ;; nova) echo compute ;; esac; }

# --- configuration ----------------------------------------------------------

helper() { "$PY" "$LIB/ossites.py" "$@"; }

log_options() {
  printf 'use_stderr = true\ndebug = %s\n' "$([[ -n ${OPENSTACK_SITES_DEBUG:-} ]] && echo true || echo false)"
  printf 'logging_default_format_string = %%(asctime)s %%(levelname)s %%(name)s %%(message)s\n'
  printf 'logging_context_format_string = %%(asctime)s %%(levelname)s %%(name)s [%%(global_request_id)s %%(request_id)s] %%(message)s\n'
}

authtoken() { # K SERVICE SECTION
  local url; url=$(address "$1" keystone internal)
  cat <<EOF
[$3]
auth_type = password
auth_url = $url/v3
username = $2
password = $SERVICE_PASSWORD
project_name = service
user_domain_id = default
project_domain_id = default
EOF
}

middleware() { # K SERVICE
  authtoken "$1" "$2" keystone_authtoken
  cat <<EOF
www_authenticate_uri = $(address "$1" keystone front)/v3
interface = internal
service_token_roles_required = true
EOF
}

conf_keystone() { # K DIR
  cat <<EOF
[DEFAULT]
$(log_options)
[database]
connection = sqlite:///$2/db/keystone.sqlite?check_same_thread=false
sqlite_synchronous = false
[token]
provider = fernet
expiration = 86400
[fernet_tokens]
key_repository = $2/keys/fernet
[fernet_receipts]
key_repository = $2/keys/fernet
[credential]
key_repository = $2/keys/credential
[identity]
password_hash_rounds = 4
[oslo_middleware]
enable_proxy_headers_parsing = true
[oslo_messaging_notifications]
driver = noop
EOF
}

conf_placement() { # K DIR
  cat <<EOF
[DEFAULT]
$(log_options)
[api]
auth_strategy = keystone
[oslo_middleware]
enable_proxy_headers_parsing = true
[placement_database]
connection = sqlite:///$2/db/placement.sqlite?check_same_thread=false
sqlite_synchronous = false
$(middleware "$1" placement)
EOF
}

conf_glance() { # K DIR
  cat <<EOF
[DEFAULT]
$(log_options)
bind_host = $(ip "$1")
bind_port = 9292
workers = 0
transport_url = fake://
node_staging_uri = file://$2/staging
image_cache_dir = $2/cache
enabled_import_methods = [glance-direct,web-download,copy-image]
[database]
connection = sqlite:///$2/db/glance.sqlite?check_same_thread=false
sqlite_synchronous = false
[glance_store]
stores = file,http
default_store = file
filesystem_store_datadir = $2/images
[paste_deploy]
flavor = keystone
config_file = $LIB/glance-paste.ini
[oslo_concurrency]
lock_path = $2/run
[oslo_middleware]
enable_proxy_headers_parsing = true
[oslo_messaging_notifications]
driver = noop
$(middleware "$1" glance)
EOF
}

conf_nova() { # K DIR
  cat <<EOF
[DEFAULT]
$(log_options)
host = site-$1
my_ip = $(ip "$1")
state_path = $2/nova
instances_path = $2/nova/instances
transport_url = fake://
rpc_response_timeout = 120
osapi_compute_listen = $(ip "$1")
osapi_compute_listen_port = 8774
enabled_apis = osapi_compute
compute_driver = fake.$([[ -n ${OPENSTACK_NOVA_NO_FETCH:-} ]] && echo SmallFakeDriver || echo FetchingDriver)
update_resources_interval = 10
[api_database]
connection = sqlite:///$2/db/nova_api.sqlite?check_same_thread=false
sqlite_synchronous = false
[database]
connection = sqlite:///$2/db/nova_cell1.sqlite?check_same_thread=false
sqlite_synchronous = false
[api]
auth_strategy = keystone
[wsgi]
api_paste_config = $LIB/nova-paste.ini
[glance]
valid_interfaces = internal
$(authtoken "$1" nova neutron)
endpoint_override = http://$(ip "$1"):9696
$(authtoken "$1" nova placement)
valid_interfaces = internal
$(authtoken "$1" nova service_user)
[vnc]
enabled = false
[oslo_concurrency]
lock_path = $2/run
[oslo_middleware]
enable_proxy_headers_parsing = true
[oslo_messaging_notifications]
driver = noop
[workarounds]
disable_rootwrap = true
$(middleware "$1" nova)
EOF
}

# --- state of one site ------------------------------------------------------

has() { [[ ",$SERVICES," == *",$1,"* ]]; }

# Empty databases, made with the services' own migrations. That takes longer than all else, so they are kept for as long as the
# packages and this script stay the same. Sets EMPTY.
make_databases() {
  local s pids=() status=0 lock
  EMPTY=$CACHE/openstack-$({ dpkg-query -W python3-{keystone,glance,placement,nova}; cat "$0" "$LIB/ossites.py"; } | sha256sum | cut -c1-12)
  mkdir -p "$EMPTY"/{db,run,log,etc}
  EMPTY=$(cd "$EMPTY" && pwd)
  exec {lock}<"$EMPTY"
  flock "$lock"
  for s in keystone glance placement nova; do
    has "$s" || continue
    [[ -e $EMPTY/$s.done ]] && continue
    rm -f "$EMPTY/db/$s"[._]*
    "conf_$s" 0 "$EMPTY" >"$EMPTY/etc/$s.conf"
    (helper schema "$s" "$EMPTY/etc/$s.conf" >"$EMPTY/log/$s.log" 2>&1 || { tail -n 20 "$EMPTY/log/$s.log" >&2; exit 1; }
     if [[ $s == nova ]]; then cp "$EMPTY/db/nova_cell1.sqlite" "$EMPTY/db/nova_cell0.sqlite"; fi
     helper wal "$EMPTY/db/$s"[._]*sqlite
     touch "$EMPTY/$s.done") &
    pids+=($!)
  done
  for s in "${pids[@]}"; do wait "$s" || status=1; done
  exec {lock}<&-
  ((status == 0)) || die "could not make the empty databases"
}

make_template() { # what the sites are copied from
  local t=$STATE/template f
  make_databases
  mkdir -p "$t"/{db,run,log,etc}
  for f in ${SERVICES//,/ }; do
    [[ -e $t/$f.done ]] || { cp "$EMPTY/db/$f"[._]*sqlite "$t/db/"; touch "$t/$f.done"; }
  done
}

make_identity() { # DIR: users and token keys in DIR/db and DIR/keys
  [[ -e $1/identity.done ]] && return 0
  rm -rf "$1/keys"
  conf_keystone 0 "$1" >"$1/etc/keystone.conf"
  helper identity "$1/etc/keystone.conf" "$1/keys" "$PASSWORD" "$SERVICE_PASSWORD" >"$1/log/identity.log" 2>&1 ||
    { tail -n 20 "$1/log/identity.log" >&2; die "could not make users and projects"; }
  touch "$1/identity.done"
}

prepare() { # K
  local k=$1 dir t=$STATE/template s f front internal entries=()
  dir=$(site "$k")
  mkdir -p "$dir"/{db,etc,run,log,keys,images,staging,cache,nova/instances}
  chmod 700 "$dir"
  [[ -e $dir/identity.done ]] || rm -f "$dir/db/keystone.sqlite"*
  for s in keystone glance placement nova; do
    # what runs keeps the addresses that it was started with
    if ! alive "$dir/run/$s.pid" >/dev/null; then
      has "$s" || continue
      for f in "$t/db/$s"[._]*sqlite; do [[ -e $dir/db/${f##*/} ]] || cp "$f" "$dir/db/"; done
      "conf_$s" "$k" "$dir" >"$dir/etc/$s.conf"
      printf '%s %s\n' "$(address "$k" "$s" front)$(suffix "$s")" "$(address "$k" "$s" internal)$(suffix "$s")" >"$dir/run/$s.address"
    fi
    read -r front internal <"$dir/run/$s.address"
    entries+=("$(type_of "$s"),$s,$front,$internal")
  done
  if [[ ! -e $dir/identity.done ]]; then
    if [[ $(<"$STATE/identity") == shared ]]; then
      rm -rf "$dir/keys"; cp -r "$t/keys" "$dir/keys"; touch "$dir/identity.done"
    else
      make_identity "$dir"
    fi
  fi
  helper catalog "$dir/db/keystone.sqlite" "$k" "${entries[@]}"
  if has nova; then helper cells "$dir/db"; fi
}

uwsgi() { # K SERVICE DIR
  local k=$1 s=$2 dir=$3
  launch "$s" "$dir" "$(ip "$k"):$(port_of "$s")" \
    env "OPENSTACK_SERVICE=$s" "OS_KEYSTONE_CONFIG_DIR=$dir/etc" "OS_PLACEMENT_CONFIG_DIR=$dir/etc" \
    uwsgi-core --plugins python3 --http-socket "$(ip "$k"):$(port_of "$s")" --wsgi-file "$LIB/site-wsgi.py" --procname "$s" \
    --processes 1 --threads 4 --enable-threads --buffer-size 65535 --add-header 'Connection: close' \
    --die-on-term --need-app --disable-logging
}

start() { # K SERVICE
  local k=$1 s=$2 dir; dir=$(site "$k")
  has "$s" || return 0
  case $s in
    keystone) uwsgi "$k" keystone "$dir" ;;
    placement) uwsgi "$k" placement "$dir" ;;
    glance) launch glance "$dir" "$(ip "$k"):9292" "$PY" "$LIB/ossites.py" glance "$dir/etc/glance.conf" ;;
    nova)
      launch netstub "$dir" "$(ip "$k"):9696" "$PY" "$LIB/ossites.py" netstub "$(ip "$k")" 9696
      alive "$dir/run/nova.pid" >/dev/null || rm -f "$dir/run/nova.ready"
      launch nova "$dir" "$(ip "$k"):8774" "$PY" "$LIB/ossites.py" nova "$dir/etc/nova.conf" "$dir/run/nova.ready" ;;
  esac
}

await() { # K SERVICE
  local dir; dir=$(site "$1")
  has "$2" || return 0
  wait_for "$2 of site $1" "$dir/run/$2.pid" "$dir/log/$2.log" answers "$1" "$2"
}

auth_url() { local front rest; read -r front rest <"$(site "$1")/run/keystone.address"; printf '%s' "$front"; }

# --- subcommands ------------------------------------------------------------

cmd_up() {
  local n='' s k shared='' t0=$SECONDS fronted='' pids=()
  SERVICES=keystone,glance
  while (($#)); do
    case $1 in
      --services) SERVICES=${2:-}; shift ;;
      --services=*) SERVICES=${1#*=} ;;
      --shared-identity) shared=1 ;;
      --front-port-offset) FRONT_OFFSET=${2:-}; shift ;;
      --front-port-offset=*) FRONT_OFFSET=${1#*=} ;;
      --internal-port-offset) INTERNAL_OFFSET=${2:-}; shift ;;
      --internal-port-offset=*) INTERNAL_OFFSET=${1#*=} ;;
      -*) usage 2 ;;
      *) [[ -z $n ]] || usage 2; n=$1 ;;
    esac
    shift
  done
  [[ -n $n ]] || usage 2
  check_number "$n"
  for s in ${SERVICES//,/ }; do case $s in keystone | glance | placement | nova) ;; *) die "no service is called '$s'" ;; esac; done
  has keystone || SERVICES=keystone,$SERVICES
  if has nova && ! has placement; then SERVICES+=,placement; fi
  for s in "$FRONT_OFFSET" "$INTERNAL_OFFSET"; do [[ $s =~ ^-?[0-9]*$ ]] || die "'$s' is not a port offset"; done
  command -v uwsgi-core >/dev/null || die "OpenStack is not installed: run scripts/setup-apps openstack"

  mkdir -p "$STATE"
  STATE=$(cd "$STATE" && pwd)
  if [[ ! -e $STATE/identity ]]; then
    if [[ -n $shared ]]; then echo shared; else echo separate; fi >"$STATE/identity"
  elif [[ -n $shared && $(<"$STATE/identity") != shared ]]; then
    die "the sites under $STATE have separate identities; run 'down --purge' first"
  fi
  make_template
  if [[ $(<"$STATE/identity") == shared ]]; then make_identity "$STATE/template"; fi
  for ((k = 1; k <= n; k++)); do
    prepare "$k" & pids+=($!)
    if ((k % $(nproc) == 0 || k == n)); then
      for s in "${pids[@]}"; do wait "$s" || die "could not prepare the sites"; done
      pids=()
    fi
  done
  for s in keystone placement glance nova; do
    for ((k = 1; k <= n; k++)); do start "$k" "$s"; done
    # nova's compute looks for keystone and placement when it starts
    [[ $s != glance ]] || for ((k = 1; k <= n; k++)); do await "$k" keystone; await "$k" placement; await "$k" glance; done
  done
  for ((k = 1; k <= n; k++)); do
    await "$k" nova
    # With fronts nobody may listen there yet, and compute needs them.
    if has nova; then
      if listens "$(address "$k" keystone internal)" && listens "$(address "$k" placement internal)"; then
        wait_for "compute of site $k" "$(site "$k")/run/nova.pid" "$(site "$k")/log/nova.log" test -e "$(site "$k")/run/nova.ready"
      else
        fronted=1
      fi
    fi
    say "site $k: OS_AUTH_URL=$(auth_url "$k"), services $SERVICES"
  done
  [[ -z $fronted ]] || say "compute services become ready when their fronts answer"
  say "up in $((SECONDS - t0))s"
}

cmd_env() {
  local k='' user=admin direct='' dir url
  while (($#)); do
    case $1 in
      admin | demo) user=$1 ;;
      --direct) direct=1 ;;
      -*) usage 2 ;;
      *) [[ -z $k ]] || usage 2; k=$1 ;;
    esac
    shift
  done
  [[ -n $k ]] || usage 2
  check_number "$k"
  dir=$(site "$k")
  [[ -s $dir/run/keystone.address ]] || die "site $k was never started under $STATE"
  url=$(auth_url "$k")
  [[ -z $direct ]] || url=http://$(ip "$k"):5000/v3
  cat <<EOF
export OS_AUTH_URL=$url
export OS_USERNAME=$user
export OS_PASSWORD=$PASSWORD
export OS_PROJECT_NAME=$user
export OS_USER_DOMAIN_ID=default
export OS_PROJECT_DOMAIN_ID=default
export OS_IDENTITY_API_VERSION=3
export OS_REGION_NAME=RegionOne
export OS_COMPUTE_API_VERSION=2.90
EOF
}

rss_of() { awk '/^VmRSS:/ {printf "%d", $2 / 1024}' "/proc/$1/status" 2>/dev/null || true; }

cmd_status() {
  local dir k s pid any='' total=0 rss ready
  for dir in "$STATE"/site-*; do
    [[ -d $dir ]] || continue
    k=${dir##*site-}
    for s in $ALL; do
      [[ -e $dir/log/$s.log ]] || continue
      any=1
      if pid=$(alive "$dir/run/$s.pid"); then
        rss=$(rss_of "$pid"); total=$((total + rss))
        if answers "$k" "$s" 2>/dev/null; then ready=ready; else ready=not-ready; fi
        [[ $s != nova || -e $dir/run/nova.ready ]] || ready+=" compute-not-ready"
        say "site $k $s pid=$pid ${rss}MiB http://$(ip "$k"):$(port_of "$s") $ready"
      else
        say "site $k $s -"
      fi
    done
  done
  if [[ -n $any ]]; then say "total ${total}MiB"; else say "no site under $STATE"; fi
}

cmd_smoke() {
  local k=${1:-1} image server n file
  [[ $# -le 1 ]] || usage 2
  check_number "$k"
  eval "$(cmd_env "$k")"
  # The client's own interpreter line may find another python first.
  os() { "$PY" /usr/bin/openstack "$@"; }
  step() { local t=${EPOCHREALTIME/./}; "$@" || die "failed: $*"; say "  ($(((${EPOCHREALTIME/./} - t) / 1000)) ms) ${*:2}"; }
  file=$(mktemp); printf 'a tiny image of site %s\n' "$k" >"$file"
  trap 'rm -f "$file"' RETURN
  say "site $k at $OS_AUTH_URL"
  step os catalog list -f value -c Name -c Type
  image=$(os image create smoke --disk-format raw --container-format bare --file "$file" -f value -c id) || die "no image"
  say "  image $image created"
  step os image list
  step os image show "$image" -f value -c status -c checksum -c size -c file
  [[ $(os image save "$image") == "$(cat "$file")" ]] || die "the image's data came back different"
  say "  its data came back the same"
  if alive "$(site "$k")/run/nova.pid" >/dev/null; then
    server=$(os server create smoke --image "$image" --flavor m1.tiny --nic none -f value -c id) || die "no server"
    say "  server $server created"
    for ((n = 0; n < 60; n++)); do
      [[ $(os server show "$server" -f value -c status) == BUILD ]] || break
      sleep 1
    done
    step os server list
    step os server show "$server" -f value -c status -c OS-EXT-SRV-ATTR:host -c image
    [[ $(os server show "$server" -f value -c status) == ACTIVE ]] ||
      { os server show "$server" -f yaml -c fault; die "the server is not ACTIVE"; }
    # the client exits with 0 even if it prints "Error deleting server"
    step os server delete "$server" --wait
    if os server show "$server" -f value -c status 2>/dev/null; then die "the server is still there"; fi
  fi
  step os image delete "$image"
  say "smoke of site $k: ok"
}

cmd_down() {
  [[ $# == 0 || ${1:-} == --purge ]] || usage 2
  local name dir signal=TERM
  # The services take their time to end, which is of no use to data that is dropped.
  [[ ${1:-} != --purge ]] || signal=KILL
  for name in nova netstub glance placement keystone; do stop_all "$name" $signal; done
  if [[ ${1:-} == --purge ]]; then
    for dir in "$STATE"/site-*; do if [[ -e $dir/identity.done ]]; then rm -rf "$dir"; fi; done
    if [[ -e $STATE/identity && -d $STATE/template/db ]]; then rm -rf "$STATE/template" "$STATE/identity"; fi
    rmdir "$STATE" 2>/dev/null || true
  fi
}

case ${1:-} in
  packages) say "$PACKAGES" ;;
  databases) SERVICES=keystone,glance,placement,nova; make_databases ;;
  up) shift; cmd_up "$@" ;;
  env) shift; cmd_env "$@" ;;
  status) shift; cmd_status ;;
  smoke) shift; cmd_smoke "$@" ;;
  down) shift; cmd_down "$@" ;;
  -h | --help | help) usage 0 ;;
  *) usage 2 ;;
esac
