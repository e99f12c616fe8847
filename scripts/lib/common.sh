# What the scripts share; sourced from the top of the repository.
# shellcheck shell=bash

# What Native AOT links with, for this machine and for arm64.
# shellcheck disable=SC2034
aot_packages=(clang zlib1g-dev binutils) arm64_packages=(clang gcc-aarch64-linux-gnu libc6-dev-arm64-cross binutils qemu-user)

say() { printf '%s %s\n' "$(date +%H:%M:%S)" "$*"; }

die() {
  printf '%s: %s\n' "$(basename "$0")" "$*" >&2
  exit 1
}

started_at() { sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | cut -d' ' -f20; }

# claim FOLDER: ends the script if another one still uses the folder. A held lock would pass to the compiler's server, which stays.
claim() (
  local pid at
  mkdir -p "$(dirname "$1")"
  exec {turn}>>"$1.owner"
  flock "$turn"
  if read -r pid at <"$1.owner" && [ "$(started_at "$pid")" = "$at" ]; then
    die "another run (process $pid) uses ${1#"$PWD/"}. Wait until it has ended"
  fi
  echo "$$ $(started_at $$)" >"$1.owner"
)

dotnet_root() { dirname "$(realpath "$(command -v dotnet)")"; }

# built PROJECT: where the build has left the agent, or a project of tests/.
built() {
  local folder=tests/$1 name=Cheops.Tests.$1 file=Cheops.Tests.$1.dll
  if [ "$1" = agent ]; then folder=agent name=Cheops.Agent file=cheops; fi
  if [ -n "${CHEOPS_ARTIFACTS:-}" ]; then echo "$CHEOPS_ARTIFACTS/bin/$name/release/$file"; else echo "$PWD/$folder/bin/Release/net11.0/$file"; fi
}

# missing_packages PACKAGE…: those that are not installed, one a line.
missing_packages() {
  local package
  for package in "$@"; do
    [[ $(dpkg-query -W -f='${Status}' "$package" 2>/dev/null) == *"install ok installed"* ]] || echo "$package"
  done
}

# Whether as_root may work. It asks for no password.
may_be_root() {
  [ "$(id -u)" != 0 ] || return 0
  command -v sudo >/dev/null || return 1
  sudo -n true 2>/dev/null || { [ -t 0 ] && [[ " $(id -nG) " =~ \ (sudo|admin|wheel)\  ]]; }
}

as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }

# Installs Debian packages that are missing. Services that come with them are not started: they would take ports, and
# run on when we are done. Of scripts that run side by side, one installs at a time.
need_packages() (
  [ -n "$(missing_packages "$@")" ] || exit 0
  exec {turn}<scripts/lib/common.sh
  flock "$turn"
  local missing
  mapfile -t missing < <(missing_packages "$@")
  [ ${#missing[@]} -gt 0 ] || exit 0
  command -v apt-get >/dev/null || die "these are needed and there is no apt-get to install them: ${missing[*]}"
  may_be_root || die "packages are missing, and only root can install them: apt-get install --no-install-recommends ${missing[*]}"
  say "installing, as root: ${missing[*]}"
  local policy=/usr/sbin/policy-rc.d
  if [ ! -e $policy ]; then
    trap 'as_root rm -f /usr/sbin/policy-rc.d' EXIT
    printf '#!/bin/sh\nexit 101\n' | as_root tee $policy >/dev/null
    as_root chmod 755 $policy
  fi
  as_root apt-get update -qq >/dev/null || say "apt-get update failed; trying with the lists that are here"
  # A machine that just started may be installing its updates.
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -qq -y --no-install-recommends "${missing[@]}" >/dev/null ||
    die "apt-get could not install: ${missing[*]}"
)
