#!/usr/bin/env bash
#
# kube-sites.sh - run N independent Kubernetes control planes on this machine.
#
# Each site K is one etcd, one kube-apiserver and (if the binary is there) one
# kube-controller-manager, all on the loopback address 127.0.K.1. There are no
# nodes and no kubelets: objects are stored, admitted, watched and reconciled,
# but no container is ever started.
#
#   kube-sites.sh up N           start sites 1..N (running ones are left alone)
#   kube-sites.sh status         one line per site: pids, memory, readiness
#   kube-sites.sh kubeconfig K [admin|user|token|front-proxy]
#                                print the path of a kubeconfig of site K
#   kube-sites.sh down [--purge] stop every site; --purge also drops its state
#
# Environment
#   KUBEBUILDER_ASSETS   folder with kube-apiserver, etcd, kubectl and, if
#                        wanted, kube-controller-manager. Default: what
#                        scripts/setup-apps installed for KUBERNETES_VERSION
#   KUBERNETES_VERSION   1.34 (default) or 1.20
#   KUBE_SITES_PREFIX    site K is at PREFIX.K.1, default 127.0
#   KUBE_SITES_DIR       state folder, default ./.kube-sites
#   KUBE_SITES_PORT      API server port of every site, default 6443
#   KUBE_SITES_NO_KCM    non-empty: do not start kube-controller-manager
#   KUBE_SITES_TIMEOUT   seconds to wait for a site to be ready, default 180
#
# Every site has its own certificate authorities, so a credential of one site is
# worth nothing on another. What a site holds under $KUBE_SITES_DIR/site-K:
#   pki/ca.crt                          signs the server and the client users
#   pki/front-proxy-ca.crt              signs the front proxy, and nothing else
#   pki/front-proxy-client.{crt,key}    the front proxy's client certificate
#   tokens.csv                          static bearer tokens (user "dev-token")
#   {admin,user,token,front-proxy}.kubeconfig
# The users "dev" (certificate) and "dev-token" (bearer token) are in the group
# "devs", which may do everything with pods, deployments, config maps and the
# like in any namespace, but may not create namespaces or change RBAC.
#
# A proxy that connects with pki/front-proxy-client.crt acts for the user it
# names in X-Remote-User and X-Remote-Group (one header per group).

set -euo pipefail

STATE=${KUBE_SITES_DIR:-./.kube-sites}
PREFIX=${KUBE_SITES_PREFIX:-127.0}
PORT=${KUBE_SITES_PORT:-6443}
ASSETS=${KUBEBUILDER_ASSETS:-${XDG_CACHE_HOME:-$HOME/.cache}/cheops/kubernetes-${KUBERNETES_VERSION:-1.34}/bin}
READY_TIMEOUT=${KUBE_SITES_TIMEOUT:-180}

die() { printf 'kube-sites: %s\n' "$*" >&2; exit 1; }
say() { printf '%s\n' "$*"; }
usage() { sed -n '3,/^$/s/^# \{0,1\}//p' "$0"; exit "${1:-0}"; }

# --- binaries ---------------------------------------------------------------

# Never from PATH: the machine's kubectl or etcd may be of any version.
need_bins() {
  local name
  for name in kube-apiserver etcd kubectl; do
    [[ -x $ASSETS/$name ]] || die "$name is not in $ASSETS: run scripts/setup-apps, or set KUBEBUILDER_ASSETS"
  done
  ASSETS=$(cd "$ASSETS" && pwd)
  APISERVER=$ASSETS/kube-apiserver ETCD=$ASSETS/etcd KUBECTL=$ASSETS/kubectl KCM=''
  if [[ -z ${KUBE_SITES_NO_KCM:-} && -x $ASSETS/kube-controller-manager ]]; then KCM=$ASSETS/kube-controller-manager; fi
  command -v openssl >/dev/null || die "openssl is needed"
  command -v curl >/dev/null || die "curl is needed"
}

# A flag is passed only to a version of the binary that knows it. The help text
# goes through a variable: with pipefail, "binary | grep -q" can fail on SIGPIPE.
declare -A HELP=()
knows_flag() { # BINARY FLAG
  [[ -n ${HELP[$1]:-} ]] || HELP[$1]=$("$1" --help 2>&1 || true)
  [[ ${HELP[$1]} =~ (^|[[:space:]])"--$2"([[:space:]=]|$) ]]
}

# shellcheck source=tests/Applications/sites.sh
. "$(dirname "${BASH_SOURCE[0]}")/../sites.sh"

# --- certificates -----------------------------------------------------------

new_key() { openssl ecparam -name prime256v1 -genkey -noout -out "$1" 2>/dev/null; chmod 600 "$1"; }

new_ca() { # PKI NAME CN
  new_key "$1/$2.key"
  openssl req -x509 -new -sha256 -days 3650 -key "$1/$2.key" -subj "/CN=$3" -out "$1/$2.crt" \
    -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign
}

new_cert() { # PKI NAME CA SUBJECT EXTENDED_USAGE [SAN]
  local pki=$1 name=$2 ca=$3 subject=$4 usage=$5 san=${6:-}
  new_key "$pki/$name.key"
  openssl req -new -sha256 -key "$pki/$name.key" -subj "$subject" -out "$pki/$name.csr"
  openssl x509 -req -sha256 -days 3650 -in "$pki/$name.csr" -CA "$pki/$ca.crt" -CAkey "$pki/$ca.key" \
    -set_serial "0x$(openssl rand -hex 8)" -out "$pki/$name.crt" 2>/dev/null -extfile <(
      printf 'basicConstraints=critical,CA:FALSE\nkeyUsage=critical,digitalSignature\nextendedKeyUsage=%s\n' "$usage"
      [[ -z $san ]] || printf 'subjectAltName=%s\n' "$san")
  rm -f "$pki/$name.csr"
}

make_pki() { # K
  local k=$1 pki tmp
  pki=$(site "$k")/pki
  [[ -d $pki ]] && return 0
  tmp=$pki.new; rm -rf "$tmp"; mkdir -p "$tmp"; chmod 700 "$tmp"
  new_ca "$tmp" ca "site-$k-ca"
  new_ca "$tmp" front-proxy-ca "site-$k-front-proxy-ca"
  new_cert "$tmp" apiserver ca /CN=kube-apiserver serverAuth \
    "IP:$(ip "$k"),IP:127.0.0.1,IP:10.96.0.1,DNS:localhost,DNS:site-$k,DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc"
  new_cert "$tmp" admin ca /O=system:masters/CN=admin clientAuth
  new_cert "$tmp" kcm ca /CN=system:kube-controller-manager clientAuth
  new_cert "$tmp" dev ca /O=devs/CN=dev clientAuth
  new_cert "$tmp" front-proxy-client front-proxy-ca /CN=front-proxy-client clientAuth
  new_key "$tmp/sa.key"
  openssl ec -in "$tmp/sa.key" -pubout -out "$tmp/sa.pub" 2>/dev/null
  chmod 600 "$tmp"/*.key
  mv "$tmp" "$pki"
}

write_kubeconfig() { # FILE K USER_YAML
  cat >"$1" <<EOF
apiVersion: v1
kind: Config
clusters:
- name: site-$2
  cluster:
    server: https://$(ip "$2"):$PORT
    certificate-authority: pki/ca.crt
users:
- name: user
  user:
$3
contexts:
- name: site-$2
  context: {cluster: site-$2, user: user}
current-context: site-$2
EOF
  chmod 600 "$1"
}

write_configs() { # K
  local k=$1 dir; dir=$(site "$k")
  [[ -s $dir/tokens.csv ]] || (umask 077; printf '%s,dev-token,dev-token,"devs"\n' "$(openssl rand -hex 24)" >"$dir/tokens.csv")
  cert_user() { printf '    client-certificate: pki/%s.crt\n    client-key: pki/%s.key' "$1" "$1"; }
  write_kubeconfig "$dir/admin.kubeconfig" "$k" "$(cert_user admin)"
  write_kubeconfig "$dir/kcm.kubeconfig" "$k" "$(cert_user kcm)"
  write_kubeconfig "$dir/user.kubeconfig" "$k" "$(cert_user dev)"
  write_kubeconfig "$dir/front-proxy.kubeconfig" "$k" "$(cert_user front-proxy-client)"
  write_kubeconfig "$dir/token.kubeconfig" "$k" "    token: $(cut -d, -f1 "$dir/tokens.csv")"
}

# --- one site ---------------------------------------------------------------

start_etcd() { # K DIR
  local k=$1 dir=$2 a
  a=$(ip "$k")
  # Its data need not outlive the machine. etcd has had this flag since 3.4.10, though its help does not name it.
  launch etcd "$dir" "$a:2379,$a:2380" "$ETCD" --name "site-$k" --data-dir "$dir/etcd" \
    --listen-client-urls "http://$a:2379" --advertise-client-urls "http://$a:2379" \
    --listen-peer-urls "http://$a:2380" --initial-advertise-peer-urls "http://$a:2380" \
    --initial-cluster "site-$k=http://$a:2380" --log-level warn --unsafe-no-fsync
  wait_for "etcd of site $k" "$dir/run/etcd.pid" "$dir/log/etcd.log" curl --noproxy "*" -fsS -m 2 "http://$a:2379/health"
}

start_apiserver() { # K DIR
  local k=$1 dir=$2 a extra=()
  a=$(ip "$k")
  # Nothing creates service accounts without the controller manager, and the
  # admission plugin would then refuse every pod.
  [[ -n $KCM ]] || extra+=(--disable-admission-plugins=ServiceAccount)
  launch kube-apiserver "$dir" "$a:$PORT" "$APISERVER" \
    --bind-address="$a" --advertise-address="$a" --secure-port="$PORT" --endpoint-reconciler-type=none \
    --etcd-servers="http://$a:2379" --service-cluster-ip-range=10.96.0.0/16 \
    --tls-cert-file="$dir/pki/apiserver.crt" --tls-private-key-file="$dir/pki/apiserver.key" \
    --cert-dir="$dir/run" \
    --client-ca-file="$dir/pki/ca.crt" --token-auth-file="$dir/tokens.csv" \
    --authorization-mode=RBAC --allow-privileged=true \
    --service-account-issuer=https://kubernetes.default.svc \
    --service-account-key-file="$dir/pki/sa.pub" --service-account-signing-key-file="$dir/pki/sa.key" \
    --requestheader-client-ca-file="$dir/pki/front-proxy-ca.crt" \
    --requestheader-allowed-names=front-proxy-client \
    --requestheader-username-headers=X-Remote-User \
    --requestheader-group-headers=X-Remote-Group \
    --requestheader-extra-headers-prefix=X-Remote-Extra- \
    --proxy-client-cert-file="$dir/pki/front-proxy-client.crt" \
    --proxy-client-key-file="$dir/pki/front-proxy-client.key" \
    "${extra[@]}"
}

ask() { # K DIR PATH
  curl --noproxy "*" -fsS -m 5 --cacert "$2/pki/ca.crt" --cert "$2/pki/admin.crt" --key "$2/pki/admin.key" \
    "https://$(ip "$1"):$PORT$3"
}

ready() { ask "$1" "$2" /readyz; } # K DIR

start_kcm() { # K DIR
  local k=$1 dir=$2 a extra=()
  a=$(ip "$k")
  # Old versions also open an unauthenticated port on every address.
  knows_flag "$KCM" port && extra+=(--port=0)
  launch kube-controller-manager "$dir" "$a:10257" "$KCM" \
    --kubeconfig="$dir/kcm.kubeconfig" --authentication-kubeconfig="$dir/kcm.kubeconfig" \
    --authorization-kubeconfig="$dir/kcm.kubeconfig" \
    --bind-address="$a" --secure-port=10257 --cert-dir="$dir/run" --leader-elect=false \
    --use-service-account-credentials=false \
    --service-account-private-key-file="$dir/pki/sa.key" --root-ca-file="$dir/pki/ca.crt" \
    --cluster-signing-cert-file="$dir/pki/ca.crt" --cluster-signing-key-file="$dir/pki/ca.key" \
    --controllers='*,-nodeipam,-nodelifecycle,-route,-service,-cloud-node-lifecycle,-ttl' "${extra[@]}"
}

KUBE() { local dir=$1; shift; "$KUBECTL" --kubeconfig "$dir/admin.kubeconfig" --cache-dir "$dir/run/kubectl-cache" "$@"; }

provision() { # K DIR
  local dir=$2
  # The built-in roles "edit" and "view" are empty until the controller manager
  # has aggregated them, so "devs" is spelt out. Without per-controller service
  # accounts every controller acts as system:kube-controller-manager, whose own
  # role does not cover what the controllers do.
  # On the server, so that kubectl need not read the OpenAPI document.
  KUBE "$dir" apply --server-side --force-conflicts --validate=false -f - >/dev/null <<'EOF'
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: devs}
rules:
- apiGroups: ["", apps, autoscaling, batch, events.k8s.io, networking.k8s.io, policy]
  resources:
  - configmaps
  - controllerrevisions
  - cronjobs
  - daemonsets
  - deployments
  - deployments/scale
  - endpoints
  - events
  - horizontalpodautoscalers
  - ingresses
  - jobs
  - networkpolicies
  - persistentvolumeclaims
  - poddisruptionbudgets
  - pods
  - pods/attach
  - pods/exec
  - pods/log
  - pods/portforward
  - replicasets
  - replicasets/scale
  - secrets
  - serviceaccounts
  - services
  - statefulsets
  - statefulsets/scale
  verbs: ["*"]
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: devs}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: devs}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: devs}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kube-controller-manager-admin}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: system:kube-controller-manager}
EOF
}

up_one() { # K
  local k=$1 dir t0=$SECONDS
  mkdir -p "$(site "$k")"; dir=$(cd "$(site "$k")" && pwd)
  mkdir -p "$dir/run" "$dir/log"
  make_pki "$k"
  write_configs "$k"
  start_etcd "$k" "$dir"
  start_apiserver "$k" "$dir"
  wait_for "kube-apiserver of site $k" "$dir/run/kube-apiserver.pid" "$dir/log/kube-apiserver.log" ready "$k" "$dir"
  # Ready comes before the namespace does.
  wait_for "the namespace default of site $k" "$dir/run/kube-apiserver.pid" "$dir/log/kube-apiserver.log" \
    ask "$k" "$dir" /api/v1/namespaces/default
  if [[ ! -e $dir/provisioned ]]; then provision "$k" "$dir"; touch "$dir/provisioned"; fi
  if [[ -n $KCM ]]; then
    start_kcm "$k" "$dir"
    wait_for "service accounts of site $k" "$dir/run/kube-controller-manager.pid" "$dir/log/kube-controller-manager.log" \
      ask "$k" "$dir" /api/v1/namespaces/default/serviceaccounts/default
  fi
  say "site $k: https://$(ip "$k"):$PORT ready in $((SECONDS - t0))s, KUBECONFIG=$dir/admin.kubeconfig"
}

# --- subcommands ------------------------------------------------------------

cmd_up() {
  [[ $# == 1 ]] || usage 2
  check_number "$1"
  need_bins
  mkdir -p "$STATE"
  local k pid pids=() status=0
  for ((k = 1; k <= $1; k++)); do up_one "$k" & pids+=($!); done
  # All are awaited, so that "down" finds whatever was started.
  for pid in "${pids[@]}"; do wait "$pid" || status=1; done
  return $status
}

cmd_kubeconfig() {
  [[ $# == 1 || $# == 2 ]] || usage 2
  check_number "$1"
  case ${2:-admin} in admin | user | token | front-proxy) ;; *) die "no kubeconfig is called '$2'" ;; esac
  local dir; dir=$(site "$1")
  [[ -s $dir/${2:-admin}.kubeconfig ]] || die "site $1 was never started under $STATE"
  say "$(cd "$dir" && pwd)/${2:-admin}.kubeconfig"
}

rss_of() { awk '/^VmRSS:/ {printf "%d", $2 / 1024}' "/proc/$1/status" 2>/dev/null || true; }

cmd_status() {
  local dir k name pid line any=
  for dir in "$STATE"/site-*; do
    [[ -d $dir ]] || continue
    any=1; k=${dir##*site-}; line="site $k https://$(ip "$k"):$PORT"
    for name in etcd kube-apiserver kube-controller-manager; do
      if pid=$(alive "$dir/run/$name.pid"); then line+=" $name=$pid($(rss_of "$pid")MiB)"; else line+=" $name=-"; fi
    done
    if ready "$k" "$dir" >/dev/null 2>&1; then line+=" ready"; else line+=" not-ready"; fi
    say "$line"
  done
  [[ -n $any ]] || say "no site under $STATE"
}

cmd_down() {
  [[ $# == 0 || ${1:-} == --purge ]] || usage 2
  local name dir
  local signal=TERM
  # An API server takes its time to drain, which is of no use to data that is dropped.
  [[ ${1:-} != --purge ]] || signal=KILL
  for name in kube-controller-manager kube-apiserver etcd; do stop_all "$name" $signal; done
  if [[ ${1:-} == --purge ]]; then
    for dir in "$STATE"/site-*; do if [[ -d $dir/pki ]]; then rm -rf "$dir"; fi; done
    rmdir "$STATE" 2>/dev/null || true
  fi
}

case ${1:-} in
  up) shift; cmd_up "$@" ;;
  kubeconfig) shift; cmd_kubeconfig "$@" ;;
  status) shift; cmd_status ;;
  down) shift; cmd_down "$@" ;;
  -h | --help | help) usage 0 ;;
  *) usage 2 ;;
esac
