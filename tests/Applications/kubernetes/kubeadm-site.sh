#!/usr/bin/env bash
# A control plane with the certificates, kubeconfigs and flags that kubeadm writes, for docs/kubernetes.md. See control-plane.sh.
set -euo pipefail
owner=/etc/kubernetes/super-admin.conf
# shellcheck source=tests/Applications/kubernetes/control-plane.sh
. "$(dirname "$0")/control-plane.sh"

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

# start_pod POD [FLAG…]: the command of its manifest, which has one argument a line.
start_pod() {
  local command
  mapfile -t command < <(sed -n '/- command:$/,/^    [a-z]/s/^    - //p' "/etc/kubernetes/manifests/$1.yaml")
  start "${command[@]}" "${@:2}"
}

# These flags are newer than the etcd that scripts/setup-apps installs.
sed -i -E '/--(feature-gates|watch-progress-notify-interval)=/d' /etc/kubernetes/manifests/etcd.yaml
start_pod etcd --unsafe-no-fsync
start_pod kube-apiserver
await /readyz
start_pod kube-controller-manager "${controllers[@]}"
# kubeadm init does this after it has started the kubelet.
as_owner create clusterrolebinding kubeadm:cluster-admins --clusterrole=cluster-admin --group=kubeadm:cluster-admins
start_node
