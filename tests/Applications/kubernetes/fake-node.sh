#!/usr/bin/env bash
#
# fake-node.sh - play scheduler and kubelet for one API server.
#
#   fake-node.sh KUBECONFIG [NODE] [ROUNDS]
#
# Registers the node NODE (default fake-node), then in every round binds each
# pending pod to it, reports the pod Running and Ready, and finishes deletions.
# Nothing is ever executed. It ends by itself after ROUNDS rounds (default
# 3600), one every POLL seconds (default 0.5). Needs curl, jq, and
# kubectl, which KUBECTL may name.
set -euo pipefail
cfg=${1:?kubeconfig} node=${2:-fake-node} rounds=${3:-3600}
kubectl=${KUBECTL:-kubectl}
view() { "$kubectl" --kubeconfig "$cfg" config view --minify --raw --flatten -o jsonpath="$1"; }
tmp=$(mktemp -d); trap 'rm -rf "$tmp"' EXIT
server=$(view '{.clusters[0].cluster.server}')
view '{.clusters[0].cluster.certificate-authority-data}' | base64 -d >"$tmp/ca"
view '{.users[0].user.client-certificate-data}' | base64 -d >"$tmp/crt"
view '{.users[0].user.client-key-data}' | base64 -d >"$tmp/key"
api() { # METHOD PATH [CONTENT_TYPE BODY]
  curl --noproxy "*" -sS -m 10 --cacert "$tmp/ca" --cert "$tmp/crt" --key "$tmp/key" -X "$1" "$server$2" \
    ${3:+-H "Content-Type: $3"} ${4:+--data-binary "$4"}
}
merge=application/merge-patch+json
now() { date -u +%Y-%m-%dT%H:%M:%SZ; }

api POST /api/v1/nodes application/json \
  "$(jq -nc --arg n "$node" '{apiVersion:"v1",kind:"Node",metadata:{name:$n,labels:{"kubernetes.io/hostname":$n}}}')" >/dev/null
n=0
for ((i = 0; i < rounds; i++)); do
  if ((i % 20 == 0)); then
    api PATCH "/api/v1/nodes/$node/status" "$merge" "$(jq -nc --arg t "$(now)" '{status:{
      capacity:{cpu:"64",memory:"256Gi",pods:"1000"},allocatable:{cpu:"64",memory:"256Gi",pods:"1000"},
      conditions:[{type:"Ready",status:"True",reason:"FakeNode",lastHeartbeatTime:$t,lastTransitionTime:$t}]}}')" >/dev/null
  fi
  api GET /api/v1/pods >"$tmp/pods" || { sleep "${POLL:-0.5}"; continue; }
  while IFS=$'\t' read -r what ns name uid; do
    case $what in
      bind)
        api POST "/api/v1/namespaces/$ns/pods/$name/binding" application/json "$(jq -nc --arg n "$node" --arg p "$name" \
          '{apiVersion:"v1",kind:"Binding",metadata:{name:$p},target:{apiVersion:"v1",kind:"Node",name:$n}}')" >/dev/null ;;
      run)
        n=$((n + 1))
        api PATCH "/api/v1/namespaces/$ns/pods/$name/status" "$merge" "$(jq -c --arg u "$uid" --arg t "$(now)" \
          --arg ip "10.244.$((n / 250 % 250)).$((n % 250 + 1))" '.items[] | select(.metadata.uid == $u) | {metadata:{uid:$u},status:{
            phase:"Running",startTime:$t,hostIP:"127.0.0.1",podIP:$ip,podIPs:[{ip:$ip}],
            conditions:[("PodScheduled","Initialized","ContainersReady","Ready")|{type:.,status:"True",lastTransitionTime:$t}],
            containerStatuses:[.spec.containers[]|{name,image,imageID:"",ready:true,restartCount:0,started:true,
              state:{running:{startedAt:$t}}}]}}' "$tmp/pods")" >/dev/null ;;
      end)
        api DELETE "/api/v1/namespaces/$ns/pods/$name" application/json "$(jq -nc --arg u "$uid" \
          '{apiVersion:"v1",kind:"DeleteOptions",gracePeriodSeconds:0,preconditions:{uid:$u}}')" >/dev/null ;;
    esac
  done < <(jq -r --arg n "$node" '.items[] | . as $p |
    (if .metadata.deletionTimestamp and .spec.nodeName == $n then "end"
     elif .metadata.deletionTimestamp then empty
     elif (.spec.nodeName // "") == "" then "bind"
     elif .spec.nodeName == $n and .status.phase == "Pending" then "run" else empty end)
    | [., $p.metadata.namespace, $p.metadata.name, $p.metadata.uid] | @tsv' "$tmp/pods")
  sleep "${POLL:-0.5}"
done
