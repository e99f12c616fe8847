# Paths and processes of an application at several sites. The script that reads this sets PREFIX, STATE and READY_TIMEOUT, and has die.
# shellcheck shell=bash

ip()   { printf '%s.%s.1' "$PREFIX" "$1"; }
site() { printf '%s/site-%s' "$STATE" "$1"; }

check_number() { [[ $1 =~ ^[1-9][0-9]{0,2}$ && $1 -le 254 ]] || die "'$1' is not a site number (1 to 254)"; }

start_ticks() { # PID -> kernel start time, to tell a reused pid apart
  local stat fields
  { read -r stat <"/proc/$1/stat"; } 2>/dev/null || return 1
  read -ra fields <<<"${stat##*) }"
  [[ ${fields[0]} != Z ]] || return 1
  printf '%s' "${fields[19]}"
}

# pid files hold "PID START_TICKS"
alive() { # PIDFILE -> pid if that very process still runs
  local pid ticks
  [[ -s $1 ]] || return 1
  read -r pid ticks <"$1"
  [[ $(start_ticks "$pid") == "$ticks" ]] || return 1
  printf '%s' "$pid"
}

launch() { # NAME SITEDIR ADDRESS:PORT,... COMMAND...
  local name=$1 dir=$2 port
  alive "$dir/run/$name.pid" >/dev/null && return 0
  # Somebody else's etcd on this address would otherwise pass for ours.
  for port in ${3//,/ }; do
    if (: <"/dev/tcp/${port%:*}/${port#*:}") 2>/dev/null; then die "$port is in use, $name cannot start"; fi
  done
  shift 3
  setsid "$@" >>"$dir/log/$name.log" 2>&1 </dev/null &
  local pid=$!
  disown "$pid"
  printf '%s %s\n' "$pid" "$(start_ticks "$pid" || echo 0)" >"$dir/run/$name.pid"
}

stop_all() { # NAME SIGNAL: that process of every site, asked together, then awaited
  local file pid n
  for file in "$STATE"/site-*/run/"$1".pid; do
    if pid=$(alive "$file"); then kill "-$2" "$pid" 2>/dev/null || true; fi
  done
  for file in "$STATE"/site-*/run/"$1".pid; do
    [[ -e $file ]] || continue
    for ((n = 0; n < 150; n++)); do alive "$file" >/dev/null || break; sleep 0.1; done
    if pid=$(alive "$file"); then kill -KILL "$pid" 2>/dev/null || true; fi
    rm -f "$file"
  done
}

wait_for() { # WHAT PIDFILE LOG COMMAND...
  local what=$1 pidfile=$2 log=$3; shift 3
  local end=$((SECONDS + READY_TIMEOUT))
  until "$@" >/dev/null 2>&1; do
    if ! alive "$pidfile" >/dev/null; then tail -n 20 "$log" >&2; die "$what stopped, see $log"; fi
    if ((SECONDS >= end)); then tail -n 20 "$log" >&2; die "$what not ready after ${READY_TIMEOUT}s, see $log"; fi
    sleep 0.2
  done
}
