#!/bin/bash
# What an operator gives `cheops profile try`: flows.sh ADDRESS NAME creates, changes, lists and deletes a flow.
set -eo pipefail
send=(curl -fsS --noproxy '*' -H 'Authorization: Bearer flows-secret' -H 'Content-Type: application/json')
node='{"id": "'$2'", "type": "comment", "name": "opens at 8", "x": 1, "y": 1}'
id=$("${send[@]}" "http://$1/flow" -d '{"label": "'"$2"'", "nodes": ['"$node"']}' | jq -r .id)
"${send[@]}" "http://$1/flow/$id" | jq '.nodes[0].name = "opens at 9"' | "${send[@]}" -X PUT "http://$1/flow/$id" -d @- -o /dev/null
"${send[@]}" "http://$1/flows" -o /dev/null
"${send[@]}" -X DELETE "http://$1/flow/$id"
