# The sites of a step: HQ, an agent in the script's own network, and Shop, the box. Both services run beside HQ, since the sample keeps
# its items in memory. Also what steps expect with.
# shellcheck shell=bash disable=SC2154,SC2034 # check-systemd and box.sh set the variables, and the steps read these

url=http://$lan_address:8000
hq_instance=http://$lan_address:9001 shop_instance=http://$lan_address:9002
shop_services=items@127.0.0.1:8080=$shop_instance
settings=/etc/cheops/cheops.env

# says TEXT COMMAND…: whatever its exit code.
says() {
  local said
  said=$("${@:2}" 2>&1) || true
  echo "$said"
  [[ $said == *"$1"* ]]
}

# exits CODE TEXT COMMAND…
exits() {
  local status=0
  "${@:3}" >"$step_work/said" 2>&1 || status=$?
  cat "$step_work/said"
  [ $status = "$1" ] || die "exit code $status, not $1: ${*:3}"
  grep -qF -e "$2" "$step_work/said" || die "it does not say '$2': ${*:3}"
}

# same WHAT EXPECTED ACTUAL
same() { [ "$2" = "$3" ] || die "$1 is '$3', not '$2'"; }

not() { ! "$@"; }

neighbours=()
neighbour() {
  "$@" >>"$step_work/neighbours.log" 2>&1 &
  neighbours+=($!)
}

end_neighbours() {
  [ ${#neighbours[@]} = 0 ] || { kill -KILL "${neighbours[@]}" && wait "${neighbours[@]}"; } 2>/dev/null || true
}

hq() { "$executable" "$@" --env-file "$step_work/hq.env"; }

start_neighbours() {
  cp -rs "$files" "$step_work/served"
  neighbour python3 -m http.server --bind "$lan_address" --directory "$step_work/served" 8000
  neighbour python3 -B scripts/sample/items.py "${hq_instance#http://}" unused
  neighbour python3 -B scripts/sample/items.py "${shop_instance#http://}" unused
  printf '%s\n' CHEOPS_SITE=HQ "CHEOPS_SERVICES=items@127.0.0.1:8080=$hq_instance" "CHEOPS_DATA=$step_work/hq" >"$step_work/hq.env"
  start_hq
  for one in "$url/install.sh" {"$hq_instance","$shop_instance"}/v1/items; do await 30 "$one is served" curl -fsS "$one"; done
}

start_hq() {
  neighbour "$executable" agent --env-file "$step_work/hq.env"
  await 30 "HQ takes requests" hq health
}

stop_hq() {
  kill "${neighbours[-1]}"
  wait "${neighbours[-1]}"
  unset 'neighbours[-1]'
}

invite() { hq invite Shop --address "$lan_address:7422"; }

# installer ARGUMENT…: the line of docs/install.md.
installer() { box_sh "curl -fsSL $url/install.sh | sh -s -- --from $url ${*@Q}"; }
install_alone() { installer --site Shop --services "$shop_services" "$@"; }
install_and_join() { install_alone --join "$(invite)" "$@"; }

unit_has() { box systemctl show --value --property "$1" "${2:-cheops.service}"; }
is_linked() { [[ $(hq sites) =~ Shop\ +(up|idle) && $(box cheops sites) =~ HQ\ +(up|idle) ]]; }
await_agent() { await "${1:-60}" "the box's agent takes requests" box cheops health; }

# put ADDRESS ITEM PRICE [SCOPE]: from the box.
put() { box curl -sS --fail-with-body -m 20 -X PUT ${4:+-H "Scope: $4"} --json "{\"price\": $3, \"stock\": 1}" "$1/v1/items/$2"; }

# costs INSTANCE ITEM PRICE
costs() { [ "$(curl -fsS "$1/v1/items/$2" | jq .price)" = "$3" ]; }

# creates ITEM [ADDRESS]: a replicant of both sites.
creates() {
  await 60 "the sites are linked" is_linked
  put "${2:-http://127.0.0.1:8080}" "$1" 1 'Shop & HQ'
  await 30 "HQ has $1" costs "$hq_instance" "$1" 1
}

# replicates ITEM PRICE [ADDRESS]: a change without a scope reaches HQ only if the agent gets it, and knows the replicant.
replicates() {
  await 60 "the sites are linked" is_linked
  await 60 "the box takes a change of $1" put "${3:-http://127.0.0.1:8080}" "$1" "$2"
  await 30 "HQ has the change of $1" costs "$hq_instance" "$1" "$2"
}

settings_state() { box_sh "stat -c '%U:%G:%a %i %y' $settings && sha256sum $settings"; }

# drop_in NAME LINE…
drop_in() {
  printf '%s\n' "${@:2}" | box_file "/etc/systemd/system/cheops.service.d/$1.conf"
  box systemctl daemon-reload
}
