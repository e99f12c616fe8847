# A fresh Debian in a folder, for the checks of what is installed; sourced after common.sh. Needs root.
# shellcheck shell=bash

. scripts/lib/apt-mirror.sh

# copy_bare_root ROOT LOG SUITE: what mmdebstrap makes, which takes a minute or two. It is kept for a day, so the checks of one run share it.
copy_bare_root() (
  local cache=${XDG_CACHE_HOME:-$HOME/.cache}/cheops/debian mirror=""
  mkdir -p "$cache" "$1"
  exec {turn}<"$cache"
  flock "$turn"
  if [ -z "$(find "$cache" -name "$3.tar" -mtime 0)" ]; then
    need_packages mmdebstrap
    if [ "$3" != "$(os_release VERSION_CODENAME)" ]; then
      need_packages debian-archive-keyring
      # Other systems know no mirror of Debian: there mmdebstrap takes its own.
      [ "$(os_release ID)" != debian ] || mirror=$(apt_mirror)
    fi
    say "a root file system of $3"
    mmdebstrap --quiet --variant=apt "$3" "$cache/new.tar" ${mirror:+"$mirror"} >"$2" 2>&1 || { tail -20 "$2" >&2; die "mmdebstrap failed"; }
    mv "$cache/new.tar" "$cache/$3.tar"
  fi
  tar --extract --numeric-owner --xattrs --xattrs-include='*' --file "$cache/$3.tar" --directory "$1"
)

# debian_root ROOT LOG [SUITE]: a suite of Debian, else this machine's own, with apt, devices and processes. What begins with it ends
# with leave_root.
debian_root() {
  local root=$1 log=$2 own suite file
  own=$(os_release VERSION_CODENAME)
  suite=${3:-$own}
  copy_bare_root "$root" "$log" "$suite"
  # It comes without the archive's settings of this machine; they stand for the network. Another suite keeps its own sources.
  for file in /etc/apt/*; do
    [[ $suite != "$own" && $file == /etc/apt/@(sources.list|preferences)* ]] || cp -a "$file" "$root/etc/apt/"
  done
  mkdir -p "$root/usr/share/keyrings" "$root/etc/ssl/certs" "$root/proc"
  if [ "$suite" = "$own" ]; then cp -a /usr/share/keyrings/. "$root/usr/share/keyrings/"; fi
  cp -L /etc/resolv.conf /etc/hosts "$root/etc/" 2>/dev/null || true
  touch "$root/dev/null" "$root/dev/urandom"
  mount --bind /dev/null "$root/dev/null"
  mount --bind /dev/urandom "$root/dev/urandom"
  mount -t proc proc "$root/proc"
  printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
  chmod 755 "$root/usr/sbin/policy-rc.d"
}

# in_root ROOT COMMAND…: as root, with nothing of the caller's environment.
in_root() {
  local root=$1
  shift
  chroot "$root" /usr/bin/env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"
}

# leave_root ROOT: takes away what is mounted there.
leave_root() {
  local place
  for place in dev/null dev/urandom proc; do umount -l "$1/$place" 2>/dev/null || true; done
}
