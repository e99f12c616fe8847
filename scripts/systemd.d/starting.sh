# Steps: the agent comes up in any order of events.
# shellcheck shell=bash disable=SC2154 # check-systemd and sites.sh set the variables

step power-cut "after a power cut, or any signal, the site comes back with its replicants"
step_power_cut() {
  local price=1 signal agent
  install_and_join
  creates tea
  for _ in 1 2; do
    cut_power
    boot
    replicates tea $((++price))
  done
  for signal in KILL TERM; do
    agent=$(unit_has MainPID)
    box kill -$signal "$agent"
    await 40 "the agent has ended" not box kill -0 "$agent"
    replicates tea $((++price))
  done
}

step late-address "the agent serves its other listeners, and takes an address when it comes"
step_late_address() {
  install_and_join --set "CHEOPS_SERVICES=$shop_services,late@192.0.2.3:8080=$shop_instance"
  cut_power
  boot
  await 60 "the listener that has its address serves" box curl -fsS http://127.0.0.1:8080/v1/items
  box ip address add 192.0.2.3/24 dev eth0
  await 60 "the late address serves" curl -fsS -m 2 http://192.0.2.3:8080/v1/items
  same "the number of restarts" 0 "$(unit_has NRestarts)"
}

has_restarted() { [ "$(unit_has NRestarts)" -ge "$1" ]; }

step late-file "systemd goes on trying after exit code 2, more often than its default allows"
step_late_file() {
  install_alone
  box_sh "echo CHEOPS_PROFILES=/etc/cheops/late.json >>$settings"
  cut_power
  boot
  # More than systemd allows by default.
  await 60 "the agent was started 7 times" has_restarted 6
  says "status=2" box journalctl -u cheops >/dev/null || die "the agent did not end with 2"
  box_sh 'cheops profile show rest >/etc/cheops/late.json'
  await_agent 20
}

step late-mount "the agent waits for a nofail mount of its data, also for one that has failed"
step_late_mount() {
  install_and_join
  creates tea
  # Without udev there are no devices to wait for, so a unit stands for the disk, as one that unlocks it does.
  box_file /etc/systemd/system/disk.service <<'END'
[Unit]
DefaultDependencies=no
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'until [ -e /run/disk ]; do sleep 0.1; done; grep -q works /run/disk'
END
  box_sh 'systemctl stop cheops && mv /var/lib/cheops /srv/disk && mkdir /var/lib/cheops
    echo "/srv/disk /var/lib/cheops none bind,nofail,x-systemd.requires=disk.service 0 0" >>/etc/fstab'
  cut_power
  boot
  await 30 "the agent's start waits" says "cheops.service" box systemctl list-jobs
  box_sh 'echo fails >/run/disk'
  await 30 "the start has failed twice" has_failed_to_mount 2
  same "what is under the mount point" "" "$(box ls -A /var/lib/cheops)"

  box systemctl stop cheops
  await 10 "systemctl stop has ended the tries" not box systemctl is-active cheops-retry
  not box systemctl start cheops || die "the agent starts without its disk"
  box_sh 'echo works >/run/disk'
  await_agent 30
  replicates tea 2
  await 10 "the tries have ended" not box systemctl is-active cheops-retry
}

has_failed_to_mount() { [ "$(box journalctl -b -u cheops | grep -c 'Dependency failed')" -ge "$1" ]; }
