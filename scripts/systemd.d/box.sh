# A box: Debian with systemd as process 1, in namespaces of its own, on a disk that outlasts its boots. Sourced by scripts/check-systemd
# and scripts/lib/tutorial/machines, whose own network namespace is all that a box reaches.
# shellcheck shell=bash disable=SC2154,SC2034 # those set work, step_work, cache and executable, and read the addresses

box_address=192.0.2.2 lan_address=192.0.2.1
rid=linux-$(dpkg --print-architecture | sed s/amd64/x64/)

# await SECONDS WHAT COMMAND…
await() {
  local end=$((SECONDS + $1))
  until "${@:3}" >"$step_work/last" 2>&1; do
    [ $SECONDS -lt $end ] || { cat "$step_work/last" >&2 && die "not within $1 s: $2"; }
    sleep 0.2
  done
}

# package_executable FOLDER: the files of scripts/package. How small they are is of no interest here.
package_executable() {
  mkdir -p "$1/$rid"
  cp "$executable" "$1/$rid/cheops"
  objcopy --only-keep-debug "$executable" "$1/$rid/cheops.dbg"
  PACKAGE_DIR=$1 DPKG_DEB_COMPRESSOR_LEVEL=0 scripts/package --published "$(dpkg --print-architecture)"
}

# Sets base: the root file system that all boxes begin with. Made once for each recipe, with the machine's network.
prepare_base() {
  base=$cache/root-${BOX_SUITE:-$(os_release VERSION_CODENAME)}-$(declare -f make_base debian_root | sha256sum | cut -c1-12)
  (
    flock 9
    [ -d "$base" ] || make_base 9<&-
  ) 9<"$cache"
}

make_base() {
  local packages=(systemd systemd-sysv dbus nftables iproute2 curl ca-certificates procps tzdata)
  local new=$base.new debs=var/local/debs one
  rm -rf --one-file-system "$new"
  debian_root "$new" "$work/base.log" "${BOX_SUITE:-}"
  mkdir -p "$new/$debs/partial"
  # nats-server, and what the quick start adds, is left for the installation to fetch, from a repository on the box's disk.
  {
    in_root "$new" apt-get update -q &&
      in_root "$new" apt-get install -q -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "${packages[@]}" &&
      in_root "$new" apt-get install -q -y --no-install-recommends --download-only -o Dir::Cache::archives=/$debs nats-server python3 jq
  } >>"$work/base.log" 2>&1 || { tail -20 "$work/base.log" >&2 && die "the box's packages cannot be installed"; }
  leave_root "$new"
  for one in "$new/$debs"/*.deb; do
    dpkg-deb --field "$one"
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "${one##*/}" "$(stat -c %s "$one")" "$(sha256sum <"$one" | cut -d' ' -f1)"
  done >"$new/$debs/Packages"
  rm -rf "$new"/etc/apt/{sources.list.d,preferences.d}/* "$new"/var/lib/apt/lists/* "$new/usr/sbin/policy-rc.d"
  echo "deb [trusted=yes] file:/$debs ./" >"$new/etc/apt/sources.list"
  : >"$new/etc/resolv.conf"
  # These are for a kernel and hardware of one's own, or would run apt beside a step.
  for one in systemd-{sysctl,binfmt,modules-load,random-seed,pstore}.service getty{.target,-static.service} \
    proc-sys-fs-binfmt_misc.automount {apt-daily,apt-daily-upgrade,fstrim,e2scrub_all}.timer e2scrub_reap.service; do
    ln -sf /dev/null "$new/etc/systemd/system/$one"
  done
  mv "$new" "$base"
}

# new_box NAME: a new disk, and a control group below this script's own.
new_box() {
  local groups host=$1
  groups=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET) || die "this machine has not mounted cgroup2"
  box_group=$groups$(sed -n 's/^0:://p' /proc/self/cgroup)/cheops-$host.$BASHPID
  disk=$step_work/disk
  mkdir "$box_group" "$disk" "$step_work"/{changes,overlay}
  mount -t overlay -o "lowerdir=$base,upperdir=$step_work/changes,workdir=$step_work/overlay" overlay "$disk"
  echo "127.0.0.1 localhost $host" >"$disk/etc/hosts"
  echo "$host" >"$disk/etc/hostname"
  cat >"$disk/etc/systemd/system/lan.service" <<END
[Unit]
Before=network.target network-online.target
Wants=network.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'until ip link set eth0 up; do sleep 0.1; done; ip address add $box_address/24 dev eth0'
END
  ln -s ../lan.service "$disk/etc/systemd/system/multi-user.target.wants/"
}

boot() {
  (
    echo $BASHPID >"$box_group/cgroup.procs"
    exec setsid unshare --pid --mount --net --cgroup --uts --ipc --fork --kill-child scripts/systemd.d/init "$disk"
  ) </dev/null >>"$step_work/boot.log" 2>&1 &
  box_parent=$!
  disown
  await 30 "systemd is process 1 of the box" is_systemd_there
  ip link add "lan$box_init" type veth peer name eth0 netns "$box_init"
  ip link set "lan$box_init" master lan up
  await 60 "the box has its network" box systemctl is-active lan.service
}

is_systemd_there() { box_init=$(pgrep --parent "$box_parent" --exact systemd); }

# Every process of the box ends at once. What it has written stays, also without a sync: the disk is the machine's.
cut_power() {
  if [ -n "${box_init:-}" ]; then
    ip link delete "lan$box_init" 2>/dev/null || true
    kill -KILL "$box_init"
  elif [ -n "${box_parent:-}" ]; then
    kill -KILL "$box_parent" 2>/dev/null || true
  fi
  box_init='' box_parent=''
  await 30 "the box has no processes" grep -qx 'populated 0' "$box_group/cgroup.events"
  find "$box_group" -mindepth 1 -depth -type d -delete
}

drop_box() {
  [ -n "${box_group:-}" ] || return 0
  cut_power
  rmdir "$box_group"
  umount --recursive "$disk"
  rm -rf "$step_work"/{changes,overlay}
  box_group=''
}

# box COMMAND…: as root in the box, without a terminal.
box() { timeout 300 setsid --wait scripts/systemd.d/enter "$box_group" "${box_init:?}" "$@"; }

# box_sh LINE: as typed there.
box_sh() { box sh -ec "$1"; }

# box_file PATH: writes standard input there.
box_file() { box_sh "mkdir -p '${1%/*}' && cat >'$1'"; }
