# Steps: the installer, upgrades and the purge.
# shellcheck shell=bash disable=SC2154,SC2086,SC2016 # check-systemd and sites.sh set the variables, to plain words; lines for the box's shell

step isolation "the box reaches nothing of this machine"
step_isolation() {
  local one
  for one in pid mnt net cgroup uts ipc; do
    [ "$(readlink "/proc/$box_init/ns/$one")" != "$(readlink /proc/self/ns/$one)" ] || die "the box shares the namespace $one"
  done
  for one in /proc/sys/kernel /proc/sys/vm /proc/sys/fs /sys/kernel; do
    [[ $(box findmnt --noheadings --output VFS-OPTIONS --target $one | tail -1) == ro* ]] || die "the box may write $one"
  done
  same "the root of its control groups" "$(stat -c %i "$box_group")" "$(box stat -c %i /sys/fs/cgroup)"
  same "what it has of disks" "" "$(box find /dev -type b)"
  same "its default route" "" "$(box ip route show default)$(ip route show default)"
  box test ! -e "$PWD/scripts/check-systemd"
}

step install "one line installs, joins and starts; a second time it changes nothing"
step_install() {
  local line agent before
  line=$(invite)
  install_alone --join "$line" --set 'CHEOPS_ALLOW=HQ=write, edge-*=read'
  same "the package" installed "$(box dpkg-query -W -f '${db:Status-Status}' cheops)"
  same "the unit" enabled "$(box systemctl is-enabled cheops)"
  same "the settings' owner and mode" root:cheops:640 "$(box stat -c %U:%G:%a $settings)"
  not box systemctl is-active nats-server || die "Debian's own nats-server runs"
  not box grep -rqF "$line" /etc /var/log /tmp || die "the invitation was left on the disk"
  creates tea

  agent=$(unit_has MainPID) before=$(settings_state)
  echo "$line" | box_file /root/invitation
  install_alone --join-file /root/invitation --set 'CHEOPS_ALLOW=HQ=write, edge-*=read'
  same "the agent after the same line" "$agent" "$(unit_has MainPID)"
  exits 2 "is the site Shop" installer --site Other
  exits 2 CHEOPS_LOG installer --set CHEOPS_LOG=loud
  same "the agent after refused settings" "$agent" "$(unit_has MainPID)"
  same "the settings" "${before#*$'\n'}" "$(box sha256sum $settings)"
  installer --set "CHEOPS_SERVICES=items@127.0.0.1:8090=$shop_instance"
  replicates tea 3 http://127.0.0.1:8090
}

step install-fails "cut and wrong downloads change nothing; a box that cannot reach its inviter joins later"
step_install_fails() {
  local size deb line
  size=$(stat -c %s "$files/install.sh")
  for size in $((size / 2)) $((size - 8)) $((size - 2)); do
    not box_sh "curl -fsS $url/install.sh | head -c $size | sh -s -- --from $url" || die "$size bytes of the installer pass for it"
  done
  exits 2 "needs both" installer --site Shop
  exits 2 "--join is empty" install_alone --join ''
  deb=$(basename "$files"/*.deb)
  rm "$step_work/served/$deb"
  exits 1 "could not be fetched" install_alone
  head -c -1000 "$files/$deb" >"$step_work/served/$deb"
  exits 1 "wrong checksum" install_alone
  same "what failed installations have left" "" "$(box find /usr /etc /var/lib /tmp -name '*cheops*')"
  ln -sf "$files/$deb" "$step_work/served/"

  exits 0 "cheops restore" installer
  not box systemctl is-active cheops || die "an agent runs with the example's settings"
  line=$(invite)
  hq invites withdraw Shop
  exits 2 "invitation is refused" install_alone --join "$line"
  line=$(invite)
  stop_hq
  exits 1 "keeps retrying" install_alone --join "$line"
  cut_power
  boot
  start_hq
  await 120 "the box has joined by itself" is_linked
}

step archive "without apt the archive is installed"
step_archive() {
  local agent
  box_sh 'apt-get -qq update && apt-get -qq install nats-server && rm /usr/bin/apt-get'
  install_and_join --redirect
  agent=$(unit_has MainPID)
  same "the agent" /usr/local/bin/cheops "$(box readlink "/proc/$agent/exe")"
  creates tea
  installer
  same "the agent after a second run" "$agent" "$(unit_has MainPID)"
  box systemctl start nftables
  replicates tea 2 "$shop_instance"
}

# As the release's manual said it: its package, or for the preview by hand.
install_release() {
  tar -c -C "$releases/$1" . | box_sh 'mkdir /root/old && tar -x -C /root/old'
  box_sh 'cd /root/old && apt-get -qq update
    if [ ! -e cheops ]; then exec apt-get -qq install ./cheops_*.deb; fi
    apt-get -qq install nats-server
    useradd --system --home-dir /var/lib/cheops --shell /usr/sbin/nologin cheops
    install -m 755 cheops /usr/local/bin/cheops
    install -D -m 640 -g cheops cheops.env /etc/cheops/cheops.env
    install -m 644 cheops.service /etc/systemd/system/'
  box sed -i -e 's/^CHEOPS_SITE=.*/CHEOPS_SITE=Shop/' -e "s|^CHEOPS_SERVICES=.*|CHEOPS_SERVICES=$shop_services|" $settings
  box_sh "chown cheops:root $settings && chmod 460 $settings"
}

# upgrade RELEASE COMMAND…: of a running site whose operator has uncommented the unit's lines for redirection.
upgrade() {
  local before agent
  install_release "$1"
  box_sh 'sed -i "s/^#\(Exec.*Post\)/\1/" "$(systemctl show --value --property FragmentPath cheops)"
    systemctl daemon-reload && systemctl enable --now cheops'
  before=$(settings_state) agent=$(unit_has MainPID)
  "${@:2}"
  is_upgraded "$before" "$agent"
  invite | box cheops join
  creates tea
  box systemctl start nftables
  replicates tea 2 "$shop_instance"
  cut_power
  boot
  await 60 "the rules are back" has_rules
  replicates tea 3 "$shop_instance"
}

# is_upgraded SETTINGS_STATE OLD_AGENT
is_upgraded() {
  same "the settings" "$1" "$(settings_state)"
  same "what dpkg finds fault with" "" "$(box dpkg --audit)"
  [ "$(unit_has MainPID)" != "$2" ] || die "the agent was not restarted"
  same "the running executable" "$(sha256sum <"$executable")" "$(box_sh "sha256sum </proc/$(unit_has MainPID)/exe")"
  same "the unit's Restart=" always "$(unit_has Restart)"
  await_agent
}

# Nothing answers a question, and nothing tells dpkg what to do without an answer.
plain_apt() { box_sh "curl -fsS -o /tmp/new.deb $url/$(basename "$files"/*.deb) && apt-get install -y /tmp/new.deb"; }

upgrade_release() {
  if [ -e "$releases/$1/cheops" ]; then
    upgrade "$1" installer
  else
    upgrade "$1" plain_apt
    is_purged
  fi
}

for release in "${released[@]}"; do
  step "upgrade-$release" "the upgrade from that release asks nothing, and keeps settings and redirection" upgrade_release "$release"
done

step upgrade-stuck "the installer upgrades a box that an earlier upgrade has left half configured"
step_upgrade_stuck() {
  local before agent
  install_release 2735ef0
  box_sh 'systemctl enable --now cheops'
  invite | box cheops join
  creates tea
  box cheops redirect install --except-user cheops --env-file $settings
  before=$(settings_state) agent=$(unit_has MainPID)
  box_file /tmp/next.deb <"$(echo "$releases"/73c17b1a/*.deb)"
  exits 1 conffile box dpkg -i /tmp/next.deb
  installer
  is_upgraded "$before" "$agent"
  box systemctl start nftables
  replicates tea 2 "$shop_instance"
}

is_purged() {
  box apt-get -qq remove cheops
  not box pgrep -u cheops || die "processes are left after the removal"
  box systemctl restart nftables
  not has_rules || die "rules are left after the removal"
  same route_localnet 0 "$(box cat /proc/sys/net/ipv4/conf/all/route_localnet)"
  box test -s $settings -a -s /var/lib/cheops/members
  box apt-get -qq purge cheops
  same "what the purge has left" "${1:-}" "$(box find /usr /etc /var/lib -path '*cheops*')"
}

step purge "remove keeps settings and data, and purge leaves nothing, also on a disk of its own"
step_purge() {
  box_sh 'mkdir -p /srv/disk /var/lib/cheops && mount --bind /srv/disk /var/lib/cheops'
  install_and_join --redirect
  is_purged /var/lib/cheops
}
