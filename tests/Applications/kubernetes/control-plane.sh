# What kubeadm-site.sh and k3s-site.sh share; sourced. They run a control plane as plain processes, with fake-node.sh as scheduler and
# kubelet, and return when it is ready. They write below /etc and /var and stop nothing, so they run only on the machines of
# scripts/lib/tutorial/run.
# shellcheck shell=bash disable=SC2034,SC2154 # they set owner, the kubeconfig with all rights, and read the address

die() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }

grep -qzx container=cheops-test /proc/1/environ || die "this is no machine of scripts/lib/tutorial/run"
[[ -x $(command -v kubeadm) ]] || die "kubeadm is not in PATH: run scripts/setup-apps kubernetes"
node=$(uname -n) address=$(ip -json -4 address show eth0 | jq -r '.[0].addr_info[0].local')
state=/var/lib/cluster
controllers=(--leader-elect=false '--controllers=deployment,replicaset,garbagecollector,serviceaccount,namespace')
mkdir -p "$state"

# start COMMAND…
start() { setsid "$@" >"$state/${1##*/}.log" 2>&1 </dev/null & }

as_owner() { kubectl --kubeconfig "$owner" --cache-dir "$state/cache" "$@"; }

# await URL-PATH: gives up at once if the process that was started last has ended.
await() {
  local end=$((SECONDS + 150))
  until as_owner get --raw "$1" >/dev/null 2>&1; do
    if ((SECONDS >= end)) || ! kill -0 $!; then
      tail -n 10 "$state"/*.log >&2
      die "the API server does not serve $1"
    fi
    sleep 0.5
  done
}

start_node() {
  await /api/v1/namespaces/default/serviceaccounts/default
  TMPDIR=$state POLL=1 start "$(dirname "$0")/fake-node.sh" "$owner" "$node"
  await "/api/v1/nodes/$node"
}
