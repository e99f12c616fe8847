#!/usr/bin/env bash
#
# kubeadm-site.sh - a control plane with the certificates, kubeconfigs and flags that kubeadm writes, for docs/tutorial-kubernetes.md.
#
#   kubeadm-site.sh NODE ADDRESS
#
# Runs the commands of kubeadm's static pods as plain processes, with fake-node.sh as scheduler and kubelet, and returns when they
# are ready. It fills /etc/kubernetes and stops nothing, so it runs only in the namespaces of scripts/lib/tutorial/run.
set -euo pipefail
node=${1:?the name of the node} address=${2:?the address of the API server}
state=$HOME/cluster

die() { printf 'kubeadm-site: %s\n' "$*" >&2; exit 1; }

[[ $(findmnt -no SOURCE /etc) == tutorial ]] || die "/etc is this host's own: use scripts/lib/tutorial/run"
[[ -x $(command -v kubeadm) ]] || die "kubeadm is not in PATH: run scripts/setup-apps kubernetes"
mkdir -p /etc/kubernetes "$state"
mount -t tmpfs "$node" /etc/kubernetes

cat >"$state/kubeadm.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: $address}
nodeRegistration: {name: $node, criSocket: "unix://$state/no-runtime"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubeadm version -o json | jq -r '.clientVersion | "v\(.major).\(.minor | rtrimstr("+")).0"')
etcd: {local: {dataDir: $state/etcd}}
END
phase() { kubeadm init phase "$@" --config "$state/kubeadm.yaml" >/dev/null; }
phase certs all
phase kubeconfig all
phase etcd local
phase control-plane all

# start POD: the command of its manifest, which has one argument a line.
start() {
  local command
  mapfile -t command < <(sed -n '/- command:$/,/^    [a-z]/s/^    - //p' "/etc/kubernetes/manifests/$1.yaml")
  setsid "${command[@]}" "${@:2}" >"$state/$1.log" 2>&1 </dev/null &
}

as_owner() { kubectl --kubeconfig /etc/kubernetes/super-admin.conf --cache-dir "$state/cache" "$@"; }

# await URL-PATH: gives up at once if the process that was started last has ended.
await() {
  local end=$((SECONDS + 100))
  until as_owner get --raw "$1" >/dev/null 2>&1; do
    if ((SECONDS >= end)) || ! kill -0 $!; then
      tail -n 10 "$state"/*.log >&2
      die "the API server does not serve $1"
    fi
    sleep 0.5
  done
}

# These flags are newer than the etcd that scripts/setup-apps installs.
sed -i -E '/--(feature-gates|watch-progress-notify-interval)=/d' /etc/kubernetes/manifests/etcd.yaml
start etcd --unsafe-no-fsync
start kube-apiserver
await /readyz
start kube-controller-manager --leader-elect=false --controllers=deployment,replicaset,garbagecollector,serviceaccount,namespace
# kubeadm init does this after it has started the kubelet.
as_owner create clusterrolebinding kubeadm:cluster-admins --clusterrole=cluster-admin --group=kubeadm:cluster-admins
await /api/v1/namespaces/default/serviceaccounts/default
TMPDIR=$state POLL=1 setsid "$(dirname "$0")/fake-node.sh" /etc/kubernetes/admin.conf "$node" >"$state/node.log" 2>&1 </dev/null &
