#!/bin/bash
# What an operator gives `cheops profile try`: web.sh ADDRESS NAME creates, changes, lists and deletes a route.
set -e
send=(curl -fsS --noproxy '*' -H 'Host: localhost' -H 'Content-Type: application/json')
routes=http://$1/config/apps/http/servers/shop/routes
route() { printf '{"@id": "%s", "handle": [{"handler": "static_response", "body": "%s"}]}' "$1" "$2"; }
"${send[@]}" "$routes" -d "$(route "$2" open)"
"${send[@]}" -X PATCH "http://$1/id/$2" -d "$(route "$2" closed)"
"${send[@]}" "$routes" -o /dev/null
"${send[@]}" -X DELETE "http://$1/id/$2"
