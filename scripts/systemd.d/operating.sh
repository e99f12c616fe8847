# Steps: what an operator does with an installed site.
# shellcheck shell=bash disable=SC2154,SC2086 # check-systemd and sites.sh set the variables, to plain words

step reload "a reload applies settings, and refuses wrong ones"
step_reload() {
  local agent
  install_and_join
  agent=$(unit_has MainPID)
  await 60 "HQ may read the box's service" hq_reads_shop
  box_sh "echo CHEOPS_ALLOW=HQ=none >>$settings && systemctl reload cheops"
  await 30 "HQ is refused" says 403 hq_reads_shop
  box_sh "echo CHEOPS_LOG=loud >>$settings"
  not box systemctl reload cheops || die "a reload takes wrong settings"
  box cheops health --api 127.0.0.1:7070
  same "the agent" "$agent" "$(unit_has MainPID)"
}

hq_reads_shop() { curl -fsS -m 10 -H 'Scope: Shop' http://127.0.0.1:8080/v1/items; }

step reload-restart "cheops status tells of a reload that needs a restart"
step_reload_restart() {
  install_alone
  box_sh "sed -i s/127.0.0.1:8080/127.0.0.1:8090/ $settings && systemctl reload cheops"
  await 30 "cheops status names the setting" says CHEOPS_SERVICES box cheops status
  says restart box cheops status || die "cheops status does not ask for a restart"
  box systemctl restart cheops
  box curl -fsS http://127.0.0.1:8090/v1/items
  not says CHEOPS_SERVICES box cheops status || die "cheops status still asks for a restart"
}

has_rules() { box nft list table inet cheops_Shop >/dev/null 2>&1; }

step nftables "the redirection outlasts whatever nftables.service does, but only where it was asked for"
step_nftables() {
  local action price=1
  install_and_join
  creates tea
  box_sh 'systemctl enable --now nftables && systemctl reload nftables'
  not has_rules || die "there are rules that nobody asked for"

  box systemctl enable --now cheops-redirect
  for action in reload restart stop start; do
    box systemctl $action nftables
    has_rules || die "the rules are gone after systemctl $action nftables"
    replicates tea $((++price)) "$shop_instance"
  done
  box systemctl stop cheops
  not put "$shop_instance" tea 99 || die "a change goes past an agent that is stopped"
  cut_power
  boot
  await_agent
  has_rules || die "the rules are gone after a boot"
  replicates tea $((++price)) "$shop_instance"

  # The line for nftables.conf that docs/install.md gives.
  box_sh "echo 'include \"/run/cheops-redirect/*.nft\"' >>/etc/nftables.conf && nft -f /etc/nftables.conf"
  has_rules || die "the rules are gone although nftables.conf includes them"

  box_sh 'systemctl disable cheops-redirect && cheops redirect remove && systemctl reload nftables && systemctl restart cheops'
  not has_rules || die "rules that were removed have come back"
  same route_localnet 0 "$(box cat /proc/sys/net/ipv4/conf/all/route_localnet)"

  box_sh 'cheops redirect install --except-user cheops && systemctl restart nftables'
  replicates tea $((++price)) "$shop_instance"
  box_sh 'nft flush ruleset && cheops redirect remove'
  same "route_localnet after a flush" 0 "$(box cat /proc/sys/net/ipv4/conf/all/route_localnet)"
}

step wrong-boot "a boot with a mistake in the settings has the last rules, so that no change goes past the agent"
step_wrong_boot() {
  install_and_join --redirect
  creates tea
  box_sh "echo 'CHEOPS_LOG=\"open' >>$settings"
  cut_power
  boot
  await 60 "the last rules are back" has_rules
  not put "$shop_instance" tea 99 || die "a change goes past an agent that cannot start"
  box sed -i /^CHEOPS_LOG=/d $settings
  replicates tea 2 "$shop_instance"
}

step lost-rules "the agent, in its sandbox, alerts when the rules are flushed past systemd"
step_lost_rules() {
  install_alone --redirect
  await 60 "all is well" box cheops status
  box nft flush ruleset
  await 120 "cheops status tells of the redirection" tells_of_lost_rules
  box systemctl start cheops-redirect
  await 120 "all is well again" box cheops status
}

tells_of_lost_rules() { not box cheops status && says redirect box cheops status; }

step restore "a backup makes a new box the same site, which refills"
step_restore() {
  local before
  install_and_join
  creates tea
  before=$(box sha256sum $settings)
  box cheops backup /root/backup
  same "the backup's mode" 600 "$(box stat -c %a /root/backup)"
  not box cheops restore /root/backup || die "a restore goes over a running site"
  box cat /root/backup >"$step_work/backup"

  drop_box
  rmdir "$disk"
  new_box box
  boot
  installer
  box_sh 'umask 077 && cat >/root/backup' <"$step_work/backup"
  box_sh 'mkdir /srv/disk && echo "/srv/disk /var/lib/cheops none bind,nofail 0 0" >>/etc/fstab && systemctl daemon-reload'
  exits 1 "is not mounted" box cheops restore /root/backup
  box mount /var/lib/cheops
  box cheops restore /root/backup
  same "the settings" "$before" "$(box sha256sum $settings)"
  same "what is not the agent's" "" "$(box find /var/lib/cheops ! -user cheops)"
  box systemctl enable --now cheops
  await 120 "the box knows its replicant again" says tea box cheops replicants
  replicates tea 2
}

step check-key "cheops check fails for a key that only root can read, and its lines mend that"
step_check_key() {
  install_alone
  box_sh "cd /etc/cheops
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=box -addext subjectAltName=DNS:box -keyout tls.key -out tls.crt
    chmod 600 tls.key && chmod 644 tls.crt
    printf '%s\n' CHEOPS_TLS_CERT=/etc/cheops/tls.crt CHEOPS_TLS_KEY=/etc/cheops/tls.key >>$settings"
  exits 2 /etc/cheops/tls.key box cheops check
  mend
  box curl -fsS --cacert /etc/cheops/tls.crt https://box:8080/v1/items
}

step check-data "cheops check fails for CHEOPS_DATA=/srv/cheops, and its lines mend that"
step_check_data() {
  box_sh 'mkdir /var/disk && echo "/var/disk /srv none bind,nofail 0 0" >>/etc/fstab && systemctl daemon-reload && mount /srv'
  exits 2 ReadWritePaths= install_alone --set CHEOPS_DATA=/srv/cheops
  mend install_alone --set CHEOPS_DATA=/srv/cheops
  says /srv/cheops unit_has RequiresMountsFor || die "the unit does not wait for the mount of /srv/cheops"
  [ -n "$(box ls -A /srv/cheops)" ] || die "the agent keeps nothing in /srv/cheops"
}

# mend [COMMAND…]: runs the indented lines that the check has printed, then the command.
mend() {
  local lines
  lines=$(sed -n 's/^    *//p' "$step_work/said")
  [ -n "$lines" ] || die "cheops check has printed no lines"
  box_sh "$lines"
  "$@"
  box_sh 'cheops check && systemctl restart cheops'
  await_agent
}

step credential "the sealing key becomes a credential of systemd, and replication goes on"
step_credential() {
  install_and_join
  creates tea
  box install -D -m 600 /var/lib/cheops/sealing.key /etc/credstore/cheops-sealing.key
  drop_in key '[Service]' LoadCredential=sealing.key:/etc/credstore/cheops-sealing.key
  box systemctl restart cheops
  same "the beginning of sealing.key" outside "$(box head -c 7 /var/lib/cheops/sealing.key | tr -cd '[:print:]')"
  replicates tea 2
  box systemctl reload cheops
  cut_power
  boot
  replicates tea 3
}
