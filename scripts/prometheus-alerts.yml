# Alerting rules for the metrics of Cheops: name this file under rule_files in prometheus.yml.
# `cheops status` evaluates the same expressions, and prints the commands that resolve each alert.
groups:
  - name: cheops
    rules:
      # An agent is a target that has had cheops_ready within the last day, whatever its job is called.
      - alert: CheopsAgentDown
        expr: up == 0 and on (job, instance) count_over_time(cheops_ready[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The agent at {{ $labels.instance }} does not respond"
          description: "Look at 'systemctl status cheops' and 'journalctl -u cheops' on its machine."

      - alert: CheopsDiskFull
        expr: cheops_disk_free_bytes < 16777216
        labels: {severity: critical}
        annotations:
          summary: "The disk of the data directory has {{ $value | humanize1024 }}B free"
          description: "Free some space. On a full disk the agent refuses replicated changes."

      - alert: CheopsCertificateExpired
        expr: cheops_certificate_expiry_seconds < 0
        labels: {severity: critical}
        annotations:
          summary: "The certificate of {{ $labels.setting }}{{ with $labels.subject }} for {{ . }}{{ end }} has expired"
          description: "Run 'cheops status' at {{ $labels.instance }}: it says how to renew the certificate."

      - alert: CheopsSiteDuplicated
        expr: cheops_site_duplicated > 0
        labels: {severity: critical}
        annotations:
          summary: "Two machines run as {{ $labels.cheops_member }}"
          description: "Stop one of them and delete its data, or give it a name of its own."

      - alert: CheopsRedirectionLost
        expr: cheops_redirection_up == 0
        labels: {severity: critical}
        annotations:
          summary: "Clients may go past the agent at {{ $labels.instance }}"
          description: "Run 'cheops redirect install' there again, then 'cheops replicants check'."

      - alert: CheopsIncident
        expr: cheops_incidents > 0
        labels: {severity: critical}
        annotations:
          summary: "Damaged data or interrupted changes at {{ $labels.instance }}: {{ $value }}"
          description: "Run 'cheops incidents' and 'cheops replicants check --wait', repair what differs, and dismiss each incident."

      - alert: CheopsOperationInDoubt
        expr: cheops_operations{state="in_doubt"} > 0
        labels: {severity: critical}
        annotations:
          summary: "Operations in doubt at {{ $labels.cheops_member }}: {{ $value }}"
          description: "Run 'cheops operations', look at the service there, and resolve each with 'done' or 'retry'."

      - alert: CheopsOperationFailed
        expr: cheops_operations{state="failed"} > 0
        labels: {severity: critical}
        annotations:
          summary: "Operations that have failed at {{ $labels.cheops_member }}: {{ $value }}"
          description: "Run 'cheops operations', fix the cause, and resolve each with 'retry' or 'skip'."

      - alert: CheopsOperationUnauthorized
        expr: cheops_operations_unauthorized > 0
        labels: {severity: critical}
        annotations:
          summary: "Operations whose credentials {{ $labels.cheops_member }} refuses: {{ $value }}"
          description: "Run 'cheops operations' there. With CHEOPS_SERVICE_CREDENTIAL, 'retry' uses the site's own credential."

      - alert: CheopsGroupUnavailable
        expr: cheops_groups_unavailable > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Groups that accept no changes at {{ $labels.instance }}: {{ $value }}"
          description: "Run 'cheops groups'. Bring an unreachable site back, or remove one that is lost for good."

      - alert: CheopsServiceDown
        expr: cheops_service_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The service {{ $labels.cheops_service }} does not respond at {{ $labels.cheops_member }}"
          description: "Start the service there, or correct its address in CHEOPS_SERVICES."

      - alert: CheopsNotReady
        expr: cheops_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The agent at {{ $labels.instance }} accepts no requests"
          description: "Look at 'journalctl -u cheops' on its machine."

      - alert: CheopsAddressAbsent
        expr: cheops_address_absent > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.address }} of {{ $labels.setting }} is no address of {{ $labels.instance }}"
          description: "Bring the address up, or correct the setting and restart the agent."

      - alert: CheopsJoinFailed
        expr: cheops_join_failed > 0
        labels: {severity: critical}
        annotations:
          summary: "The agent at {{ $labels.instance }} has not joined its mesh"
          description: "Run 'cheops status' there for the reason, and join with a new invitation."

      - alert: CheopsSiteDown
        expr: cheops_link_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cheops_peer }} is unreachable from {{ $labels.instance }}"
          description: "Run 'cheops ping {{ $labels.cheops_peer }}': it names the step that fails."

      - alert: CheopsSiteReportedDown
        expr: cheops_site_reported_down > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A neighbour cannot reach {{ $labels.cheops_peer }}"
          description: "Run 'cheops ping SITE', which names the step that fails."

      - alert: CheopsMemberAlerting
        expr: cheops_member_alert > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cheops_member }} reports {{ $labels.alert }}"
          description: "Run 'cheops status' at that site."

      - alert: CheopsServiceFailing
        expr: cheops_service_consecutive_errors > 2
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The service {{ $labels.cheops_service }} at {{ $labels.cheops_member }} answers only with server errors"
          description: "Read the service's own log."

      - alert: CheopsReplicaDiffers
        expr: cheops_replicas_differing > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Replicas that are missing or different at {{ $labels.cheops_member }}: {{ $value }}"
          description: "Run 'cheops status', which names the resource, the wrong site and the repair."

      - alert: CheopsMemberLagging
        expr: cheops_member_lag_seconds > 300
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.cheops_member }} is {{ $value | humanizeDuration }} behind"
          description: "Run 'cheops operations' at that site: it says what the operations wait for."

      - alert: CheopsConflicts
        expr: cheops_conflicts > 0
        labels: {severity: warning}
        annotations:
          summary: "Changes that have lost in a merge: {{ $value }}"
          description: "Run 'cheops conflicts', and restore or dismiss each."

      - alert: CheopsFleetStopped
        expr: cheops_fleet_stopped > 0
        labels: {severity: warning}
        annotations:
          summary: "The roll-out of the fleet {{ $labels.fleet }} has stopped"
          description: "Run 'cheops fleets {{ $labels.fleet }}'. Write a better edition, roll back, or let it proceed."

      - alert: CheopsFleetSitesFailed
        expr: cheops_fleet_sites{state="failed"} > 0
        labels: {severity: warning}
        annotations:
          summary: "Sites that have failed to follow the fleet {{ $labels.fleet }}: {{ $value }}"
          description: "Run 'cheops fleets {{ $labels.fleet }}': it has each site's reason."

      - alert: CheopsFleetSitesDiffer
        expr: cheops_fleet_sites{state="differs"} > 0
        labels: {severity: warning}
        annotations:
          summary: "Sites that differ from the fleet {{ $labels.fleet }}: {{ $value }}"
          description: "Run 'cheops fleets {{ $labels.fleet }}', and repair each site."

      - alert: CheopsWritersCompete
        expr: cheops_replicants_contested > 0
        labels: {severity: warning}
        annotations:
          summary: "Replicants in which two writers keep overwriting each other: {{ $value }}"
          description: "Run 'cheops replicants', and leave each resource to one writer."

      - alert: CheopsResourcesAtRisk
        expr: cheops_replicants_at_risk > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Resources that rely on an unreachable site: {{ $value }}"
          description: "Run 'cheops replicants at-risk' at {{ $labels.instance }}."

      - alert: CheopsRestartNeeded
        expr: cheops_restart_needed > 0
        labels: {severity: warning}
        annotations:
          summary: "The agent at {{ $labels.instance }} needs a restart to apply its settings"
          description: "Run 'cheops status' there for their names."

      - alert: CheopsDiskLow
        expr: cheops_disk_free_bytes < 268435456
        labels: {severity: warning}
        annotations:
          summary: "The disk of the data directory has {{ $value | humanize1024 }}B free"
          description: "Free some space. On a full disk the agent refuses replicated changes."

      - alert: CheopsCertificateExpiring
        expr: cheops_certificate_expiry_seconds < 1209600
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.setting }}{{ with $labels.subject }} for {{ . }}{{ end }} has less than 14 days left"
          description: "Run 'cheops status' at {{ $labels.instance }}: it says how to renew the certificate."

      - alert: CheopsClockSkew
        expr: abs(cheops_clock_offset_seconds) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.cheops_peer }} differs by {{ $value | humanizeDuration }} from that of {{ $labels.instance }}"
          description: "Synchronize the clock that is wrong. Certificates and merges depend on it."
