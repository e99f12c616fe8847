#!/bin/sh
# Installs or upgrades Cheops, sets the site up, starts its agent and joins other sites. See --help, and docs/install.md.
# scripts/package fills in the version and the checksums.

# One block: the shell reads it whole before it runs any of it, so a download that is cut short does nothing.
{
set -eu
version='@VERSION@'
sums='
@SUMS@
'
settings=/etc/cheops/cheops.env

usage() {
  cat <<END
Installs or upgrades Cheops $version, and starts its agent. Run it as root. Running it again does no harm.

  curl -fsSL URL/install.sh | sh -s -- --from URL --site NAME --services LIST --join LINE

  --from URL        where the files of scripts/package are: a URL or a directory (default: this script's directory)
  --site NAME       CHEOPS_SITE
  --services LIST   CHEOPS_SERVICES, such as shop@127.0.0.1:8080=http://127.0.0.1:8081
  --set NAME=VALUE  any other setting; may be repeated
  --join LINE       the invitation that 'cheops invite NAME' printed at another site
  --join-file FILE  read the invitation from a file or /dev/tty, which keeps it out of process lists; CHEOPS_JOIN works too
  --redirect        redirect the services' traffic to the agent (nftables)
  --archive         install into /usr/local, even if there is apt

Settings that are not named stay as they are. A machine without settings only gets the files, as 'cheops restore' needs.
A new site needs both --site and --services. To upgrade, give only --from.
The agent restarts only for a new version or changed settings. An older version and another site name are refused.

The machine needs systemd. The installer uses the Debian package if there is apt, and disables a nats-server that the package brings.
Without apt, or if /usr/local/bin/cheops exists, it uses the archive. Install nats-server yourself then.

Exit codes: 0 done; 1 failed; 2 an error in the arguments, the settings or the invitation. After a failure:

  a download is incomplete or damaged   nothing has changed
  the settings have an error            the files are installed, and the settings are as before
  the agent does not start              systemd keeps retrying
  the invitation is refused             the agent runs alone
  the inviting site does not respond    the agent runs, and keeps retrying with CHEOPS_JOIN in its settings

If curl fetches nothing, sh exits with 0. In a script, use 'set -o pipefail'.

Beside the installer, SHA256SUMS has the checksums of all files. cheops-VERSION-linux-x64.dbg.gz has the debug symbols,
which gdb and perf find as cheops.dbg beside the executable.
END
}

say() { printf 'cheops: %s\n' "$*"; }
warn() { say "$@" >&2; }
fail() { warn "$@" && exit 1; }
mistake() { warn "$@" && exit 2; }
has() { command -v "$1" >/dev/null; }

. scripts/package.d/keep-redirection.sh

# ---- what is asked for ---------------------------------------------------------------------------------------------

newline='
'

# want NAME=VALUE
want() {
  case $1 in
    *"$newline"*) mistake "${1%%=*}: a setting is one line" ;;
    CHEOPS_JOIN=*) invitation=${1#*=} && return ;;
    CHEOPS_SITE=*) site=${1#*=} ;;
    CHEOPS_SERVICES=*) services=${1#*=} ;;
    *=*) ;;
    *) mistake "--set takes NAME=VALUE, such as --set CHEOPS_PROFILES=kubernetes" ;;
  esac
  case ${1%%=*} in '' | *[!A-Za-z0-9_]*) mistake "--set: '${1%%=*}' is no name of a setting" ;; esac
  wanted=$wanted$1$newline
}

read_arguments() {
  from='' site='' services='' wanted='' redirect='' method='' invitation=${CHEOPS_JOIN:-}
  while [ $# -gt 0 ]; do
    option=$1
    shift
    case $option in
      -h | --help) usage && exit ;;
      --redirect) redirect=yes && continue ;;
      --archive) method=archive && continue ;;
      --from | --site | --services | --set | --join | --join-file)
        [ $# -gt 0 ] || mistake "$option needs a value"
        value=$1
        shift
        ;;
      --*=*) value=${option#*=} option=${option%%=*} ;;
      -*) mistake "$option is no option; --help lists them" ;;
      *) mistake "a value stands without its option, or needs quotes; --help lists the options" ;;
    esac
    # As from $(cheops invite) that has failed.
    [ -n "$value" ] || mistake "$option is empty"
    case $option in
      --from) from=${value%/} ;;
      --site) want "CHEOPS_SITE=$value" ;;
      --services) want "CHEOPS_SERVICES=$value" ;;
      --set) want "$value" ;;
      --join) invitation=$value ;;
      --join-file) read_invitation "$value" ;;
      *) mistake "$option is no option with a value; --help lists them" ;;
    esac
  done
  case $invitation in
    *"$newline"*) mistake "the invitation is one line: the one that begins with cheops1-" ;;
    '' | cheops1-*) ;;
    *) mistake "the invitation must begin with cheops1-: give the line that 'cheops invite' printed" ;;
  esac

  # The commands would prefer these to the settings file, and the agent does not get them.
  for name in $(env | sed -n -E 's/^((CHEOPS|OTEL)_[A-Za-z0-9_]*)=.*/\1/p'); do
    case $name in CHEOPS_JOIN | OTEL_*) ;; *) warn "$name of the environment is ignored: give it with --set" ;; esac
    unset "$name"
  done
  if [ -z "$from" ]; then
    case $0 in *install.sh) from=$(dirname "$0") ;; *) mistake "give the location of the files with --from URL" ;; esac
  fi
}

read_invitation() {
  [ -r "$1" ] || mistake "--join-file: $1 cannot be read"
  if [ "$1" = /dev/tty ]; then printf 'The invitation: ' >/dev/tty; fi
  invitation=''
  read -r invitation <"$1" || true
  [ -n "$invitation" ] || mistake "--join-file: $1 has no invitation in its first line"
}

# ---- what is here --------------------------------------------------------------------------------------------------

look_at_machine() {
  [ "$(id -u)" = 0 ] || fail "installing needs root: put sudo before sh"
  [ -d /run/systemd/system ] || fail "systemd does not run here: see docs/install.md for an installation by hand"
  for program in awk sha256sum flock; do has $program || fail "$program is needed: install it, and run this again"; done
  exec 9>/run/cheops-install.lock
  flock -n 9 || fail "another installation of Cheops is under way: wait until it ends"

  # dpkg knows of a 32-bit system on a 64-bit kernel.
  machine=$(dpkg --print-architecture 2>/dev/null || uname -m)
  case $machine in
    amd64 | x86_64) architecture=amd64 runtime=linux-x64 ;;
    arm64 | aarch64) architecture=arm64 runtime=linux-arm64 ;;
    *) fail "Cheops runs on x64 and arm64, and this machine is $machine" ;;
  esac

  # A machine stays with the way it was installed: files in /usr/local would hide those of a package.
  package_state=$(dpkg-query -W -f '${db:Status-Status}' cheops 2>/dev/null) || true
  case $package_state in
    '' | not-installed | config-files)
      if [ -e /usr/local/bin/cheops ] || ! has apt-get; then method=archive; fi
      method=${method:-package}
      ;;
    *)
      [ -z "$method" ] || mistake "the package cheops is installed: leave out --archive, or run 'apt remove cheops' first"
      [ ! -e /usr/local/bin/cheops ] ||
        fail "Cheops is installed twice, as a package and in /usr/local: delete /usr/local/bin/cheops and its unit, or run 'apt remove cheops'"
      method=package
      ;;
  esac
  prefix=/usr
  if [ "$method" = archive ]; then prefix=/usr/local; fi
  cheops=$prefix/bin/cheops
}

# setting NAME: its value in the file, if that is a plain word.
setting() {
  sed -n -E "s/^[[:space:]]*(export[[:space:]]+)?$1[[:space:]]*=[[:space:]]*[\"']?([^\"'[:space:]]*).*/\2/p" $settings | tail -n 1
}

# Whether somebody has made this machine a site. With the untouched example the agent would be one that nobody meant.
is_set_up() {
  [ -e $settings ] || return 1
  if systemctl --quiet is-enabled cheops.service 2>/dev/null || systemctl --quiet is-active cheops.service; then return 0; fi
  [ "$(grep -v -E '^(#|$)' $settings)" != "CHEOPS_SITE=Site1${newline}CHEOPS_SERVICES=shop@127.0.0.1:8080=http://127.0.0.1:8081" ]
}

check_request() {
  if ! is_set_up; then
    if [ -n "$wanted$invitation$redirect" ] && { [ -z "$site" ] || [ -z "$services" ]; }; then
      mistake "a new site needs both --site NAME and --services LIST"
    fi
  elif [ -n "$site" ] && present=$(setting CHEOPS_SITE) && [ "${present:-$site}" != "$site" ]; then
    mistake "this machine is the site $present, not $site. To make it another site, stop the agent, and delete $settings and its data"
  fi
}

# ---- the files -----------------------------------------------------------------------------------------------------

# fetch NAME: into $work, and only as scripts/package made it.
fetch() {
  sum=$(printf '%s' "$sums" | awk -v name="$1" '$2 == name { print $1 }')
  [ -n "$sum" ] || fail "version $version was not packaged for $architecture: run 'scripts/package $architecture', and publish all its files"
  say "fetching $1"
  case $from in
    *://*)
      if has curl; then
        curl --fail --silent --show-error --location --globoff --retry 5 --connect-timeout 30 --speed-limit 1 --speed-time 120 \
          --output "$work/$1" "$from/$1"
      elif has wget; then
        wget --no-verbose --tries=5 --timeout=120 --output-document="$work/$1" "$from/$1"
      else
        fail "curl or wget is needed: install one, or copy the files here and give --from DIRECTORY"
      fi
      ;;
    *) cp "$from/$1" "$work/$1" ;;
  esac || fail "$1 could not be fetched, and nothing was changed: check --from, the network and the room in $work, and run this again"
  [ "$(sha256sum <"$work/$1")" = "$sum  -" ] ||
    fail "$1 has the wrong checksum, and nothing was changed: run this again. If that does not help, publish all files of one build again"
}

refuse_downgrade() { fail "version $1 is installed, and $version may not read its data: use the installer of $1 or a later one"; }

install_package() {
  installed=$(dpkg-query -W -f '${Version}' cheops 2>/dev/null) || true
  if [ "$package_state" = installed ] && [ "$installed" = "$version" ]; then return; fi
  if dpkg --compare-versions "$installed" gt "$version"; then refuse_downgrade "$installed"; fi
  file=cheops_${version}_$architecture.deb
  fetch "$file"
  had_nats=$(command -v nats-server) || true
  say "installing it with apt"
  apt-get -qq update || warn "apt-get update has failed; trying with the lists that are here"
  # A machine that has just started may be installing its updates.
  DEBIAN_FRONTEND=noninteractive INSTALLER_OF_CHEOPS=1 apt-get -qq -y --no-remove -o DPkg::Lock::Timeout=600 -o Dpkg::Use-Pty=0 \
    -o Dpkg::Options::=--force-confold install "$work/$file" 9>&- ||
    fail "apt could not install the package: do what it says above, and run this again. If it has no nats-server, add --archive"

  # Debian starts a server that takes anybody's connections. The agent starts one of its own.
  if [ -z "$had_nats" ]; then systemctl --quiet disable --now nats-server.service 2>/dev/null || true; fi
}

install_archive() {
  if installed=$("$cheops" version 2>/dev/null); then
    installed=$(printf '%s\n' "$installed" | awk 'NR == 1 { print $2 }')
    [ "$(printf '%s\n' "$installed" "${version%%~*}" | sort -V | tail -n 1)" = "${version%%~*}" ] || refuse_downgrade "$installed"
  fi
  file=cheops-$version-$runtime.tar.gz
  fetch "$file"
  say "unpacking it into $prefix"
  mkdir "$work/tree"
  tar -xzf "$work/$file" -C "$work/tree" --strip-components=1 || fail "it cannot be unpacked in $work: tar, gzip and 100 MB are needed"
  install -D -m 755 "$work/tree/bin/cheops" "$cheops.new" || fail "$prefix cannot be written: make room there, and run this again"
  if ! "$cheops.new" version >/dev/null; then
    rm "$cheops.new"
    fail "the executable does not run on this system, and nothing was changed: see the requirements in docs/install.md"
  fi
  rm "$cheops.new"

  keep_redirection $prefix/lib/systemd/system/cheops.service
  (cd "$work/tree" && find . -type f) >"$work/files"
  while read -r path; do put "$work/tree/$path" "$prefix/${path#./}"; done <"$work/files"
  getent passwd cheops >/dev/null ||
    useradd --system --user-group --no-create-home --home-dir /var/lib/cheops --shell /usr/sbin/nologin cheops ||
    fail "the user cheops cannot be created: create it, with a group of that name, and run this again"
  [ -d /var/lib/cheops ] || install -d -m 700 -o cheops -g cheops /var/lib/cheops
  [ -d /etc/cheops ] || install -d -m 750 -g cheops /etc/cheops
}

# put FROM TO: by renaming, so that a power cut leaves one or the other, and a running agent keeps its executable.
put() {
  [ ! -e "$2" ] || [ "$(sha256sum <"$1")" != "$(sha256sum <"$2")" ] || return 0
  { install -D -m "$(stat -c %a "$1")" "$1" "$2.new" && sync "$2.new" && mv -f "$2.new" "$2"; } ||
    fail "$2 cannot be written: make room there, and run this again"
}

# An installation by hand has left its unit in /etc, where it hides every later one.
retire_unit() {
  unit=/etc/systemd/system/cheops.service
  [ -f $unit ] && [ ! -L $unit ] || return 0
  case $(grep -v -E '^(#|$|Exec(Start|Stop)Post=.*/cheops redirect )' $unit | sha256sum) in
    # As the preview had it, and as 0.1.0 and 0.2.0 had it.
    3f7c35b13a84aaca22800afc10c934777f7bf0fd04a38d87dba2976fa425ff41* | a1bc46e73cbb67ff5abd0d27a2033af4818e11ed9bb8a2df89af24ec1759b4f7*)
      keep_redirection $unit
      mv $unit /etc/cheops/cheops.service.old
      enabled=/etc/systemd/system/multi-user.target.wants/cheops.service
      if [ -L $enabled ]; then ln -sf $prefix/lib/systemd/system/cheops.service $enabled; fi
      say "the unit of an earlier version is now /etc/cheops/cheops.service.old"
      ;;
    *)
      warn "$unit hides the unit of this version: delete it, put your changes into 'systemctl edit cheops', and run this again"
      ;;
  esac
}

# ---- the settings --------------------------------------------------------------------------------------------------

# set_line NAME VALUE: in $work/private/settings, in place of the lines that set it. No program gets the value as an argument.
set_line() {
  case $2 in
    *[!A-Za-z0-9_@:/.,=+-]*) line="$1='$(printf '%s' "$2" | sed "s/'/'\"'\"'/g")'" ;;
    *) line=$1=$2 ;;
  esac
  NAME=$1 LINE=$line awk '
    goes_on || $0 ~ "^[ \t]*(export[ \t]+)?" ENVIRON["NAME"] "[ \t]*=" {
      goes_on = /\\\r?$/
      if (!done++) print ENVIRON["LINE"]
      next
    }
    { print }
    END { if (!done) print ENVIRON["LINE"] }' "$work/private/settings" >"$work/private/settings.new"
  mv "$work/private/settings.new" "$work/private/settings"
}

# replace_settings FILE: with the owner and mode that they have.
replace_settings() {
  target=$(readlink -f $settings)
  { cp -p "$target" "$target.new" && cat "$1" >"$target.new" && sync "$target.new" && mv -f "$target.new" "$target"; } ||
    fail "$settings cannot be written: make room there, and run this again"
}

# change_settings LINES: NAME=VALUE each. They are checked where they are, as the unit will find them, and taken back if they fail.
change_settings() {
  [ -z "$1" ] || [ "$(tr -d '\000' <$settings | wc -c)" = "$(wc -c <$settings)" ] ||
    mistake "$settings is in UTF-16 or UTF-32, which the installer does not edit: save it as UTF-8, and run this again"
  (umask 077 && mkdir -p "$work/private")
  cp $settings "$work/private/before"
  cp $settings "$work/private/settings"
  printf '%s\n' "$1" >"$work/private/wanted"
  while IFS= read -r one; do
    if [ -n "$one" ]; then set_line "${one%%=*}" "${one#*=}"; fi
  done <"$work/private/wanted"
  if [ "$(sha256sum <"$work/private/settings")" != "$(sha256sum <$settings)" ]; then
    unchecked=yes changed=yes
    replace_settings "$work/private/settings"
  fi
  "$cheops" check --env-file $settings ||
    mistake "version $version is installed, but the settings fail its check, so they stay as they were." \
      "Fix the errors above, and run this again"
  unchecked=''
}

finish() {
  if [ -n "$unchecked" ]; then replace_settings "$work/private/before"; fi
  rm -rf "$work"
}

# ---- the agent -----------------------------------------------------------------------------------------------------

agent_id() { systemctl show --property MainPID --value cheops.service; }
runs_this_version() { [ "$(stat -L -c %d:%i "/proc/$(agent_id)/exe" 2>/dev/null)" = "$(stat -L -c %d:%i "$cheops")" ]; }

# Also if an earlier run has ended between writing the settings and the restart.
runs_these_settings() {
  started=$(TZ=UTC systemctl show --property ExecMainStartTimestamp --value cheops.service)
  [ -z "$changed" ] && [ "$(stat -L -c %Y $settings)" -le "$(date -d "$started" +%s 2>/dev/null || echo 0)" ]
}

start() {
  systemctl --quiet enable cheops.service || fail "the unit cannot be enabled; if it is masked: systemctl unmask cheops"
  if ! { systemctl --quiet is-active cheops.service && runs_this_version && runs_these_settings; }; then
    say "starting the agent"
    systemctl reset-failed cheops.service 2>/dev/null || true
    if ! systemctl restart cheops.service; then
      journalctl --unit cheops.service --lines 15 --no-pager --output cat >&2 || true
      fail "the agent does not start, and systemd keeps retrying: fix the error in its log above, and run this again"
    fi
    changed=''
  fi
  runs_this_version || fail "the unit does not run $cheops: 'systemctl cat cheops' shows which file says so. Fix it, and run this again"
}

start_redirection() {
  if systemctl restart cheops-redirect.service; then
    # Only now can the check tell which clients go past the rules.
    "$cheops" check --env-file $settings 2>&1 | grep -F 'bypass the agent' >&2 || true
    return
  fi
  journalctl --unit cheops-redirect.service --lines 8 --no-pager --output cat >&2 || true
  fail "the agent runs, but no traffic is redirected to it, and systemd keeps retrying: fix the error in the log above"
}

join() {
  say "joining"
  status=0
  printf '%s\n' "$invitation" | "$cheops" join || status=$?
  [ $status != 0 ] || return 0
  [ $status != 2 ] || mistake "the agent runs, but the invitation is refused: get a new one with 'cheops invite', and run this again"

  # Nobody may be here when the other site can be reached.
  change_settings "CHEOPS_JOIN=$invitation" >/dev/null
  start
  fail "the agent runs, but has not joined yet. It keeps retrying with CHEOPS_JOIN in $settings: run 'cheops status' for the reason"
}

main() {
  read_arguments "$@"
  look_at_machine
  check_request
  unchecked='' changed=''
  work=$(mktemp -d)
  trap finish EXIT
  trap 'exit 1' HUP INT TERM
  # apt reads the package as a user of its own.
  chmod 755 "$work"

  if [ "$method" = package ]; then install_package; else install_archive; fi
  retire_unit
  systemctl daemon-reload
  if [ -z "$site" ] && ! is_set_up; then
    say "version $version is installed. Next, run this again with --site and --services, or run 'cheops restore FILE'"
    return
  fi

  [ -e $settings ] || install -m 640 -g cheops $prefix/share/cheops/cheops.env $settings
  # An earlier invitation would be tried at each start.
  if [ -n "$invitation" ] && [ -n "$(setting CHEOPS_JOIN)" ]; then wanted=${wanted}CHEOPS_JOIN=$invitation; fi
  change_settings "$wanted"
  # Enabled first: whatever fails below, systemd has all that was asked for.
  if [ -n "$redirect" ]; then systemctl --quiet enable cheops-redirect.service; fi
  start
  if [ -n "$invitation" ]; then join; fi
  if [ -n "$redirect" ]; then start_redirection; fi
  present=$(setting CHEOPS_SITE)
  say "version $version runs${present:+ as the site $present}, and starts at each boot. 'cheops status' tells whether all is well"
}

umask 022
export PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
main "$@"
}
