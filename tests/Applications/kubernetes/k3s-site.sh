#!/usr/bin/env bash
# A plain API server with the files, names and authentication flags of a k3s server, for docs/kubernetes.md. See control-plane.sh.
# They follow k3s' pkg/daemons/control. k3s itself has a listener of its own on port 6443, which hands requests to the API server.
set -euo pipefail
owner=/etc/rancher/k3s/k3s.yaml
# shellcheck source=tests/Applications/kubernetes/control-plane.sh
. "$(dirname "$0")/control-plane.sh"

umask 077
mkdir -p /var/lib/rancher/k3s/server/tls "${owner%/*}"
cd /var/lib/rancher/k3s/server/tls

new_key() { openssl ecparam -name prime256v1 -genkey -noout -out "$1.key"; }

# authority NAME
authority() {
  new_key "$1-ca"
  openssl req -x509 -key "$1-ca.key" -subj "/CN=k3s-$1-ca@$(date +%s)" -days 3650 -out "$1-ca.crt" \
    -addext keyUsage=critical,digitalSignature,keyEncipherment,keyCertSign
}

# certificate FILE AUTHORITY SUBJECT EXTENSION…: the file ends with the authority's own certificate.
certificate() {
  new_key "$1"
  openssl req -new -key "$1.key" -subj "$3" | openssl x509 -req -CA "$2-ca.crt" -CAkey "$2-ca.key" -days 365 -out "$1.crt" \
    -extfile <(printf '%s\n' keyUsage=critical,digitalSignature,keyEncipherment "${@:4}")
  cat "$2-ca.crt" >>"$1.crt"
}

for one in server client request-header; do authority $one; done
certificate serving-kube-apiserver server /CN=kube-apiserver extendedKeyUsage=serverAuth \
  "subjectAltName=DNS:kubernetes,DNS:localhost,DNS:$node,IP:127.0.0.1,IP:$address,IP:10.43.0.1"
certificate client-auth-proxy request-header /CN=system:auth-proxy extendedKeyUsage=clientAuth
certificate client-admin client /O=system:masters/CN=system:admin extendedKeyUsage=clientAuth
openssl genrsa -out service.key 2048

as_owner config set-cluster default --server https://127.0.0.1:6443 --certificate-authority server-ca.crt --embed-certs
as_owner config set-credentials default --client-certificate client-admin.crt --client-key client-admin.key --embed-certs
as_owner config set-context default --cluster default --user default
as_owner config use-context default

start etcd --data-dir "$state/etcd" --unsafe-no-fsync
start kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address="$address" --service-cluster-ip-range=10.43.0.0/16 \
  --tls-cert-file=serving-kube-apiserver.crt --tls-private-key-file=serving-kube-apiserver.key --client-ca-file=client-ca.crt \
  --anonymous-auth=false --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction \
  --service-account-key-file=service.key --service-account-signing-key-file=service.key \
  --service-account-issuer=https://kubernetes.default.svc.cluster.local --api-audiences=https://kubernetes.default.svc.cluster.local,k3s \
  --requestheader-client-ca-file=request-header-ca.crt --requestheader-allowed-names=system:auth-proxy \
  --requestheader-username-headers=X-Remote-User --requestheader-group-headers=X-Remote-Group \
  --requestheader-extra-headers-prefix=X-Remote-Extra- \
  --proxy-client-cert-file=client-auth-proxy.crt --proxy-client-key-file=client-auth-proxy.key
await /readyz
# The controllers are part of the executable k3s, so their fields have the manager k3s.
ln -s "$(command -v kube-controller-manager)" "$state/k3s"
start "$state/k3s" --kubeconfig="$owner" --secure-port=0 "${controllers[@]}"
start_node
