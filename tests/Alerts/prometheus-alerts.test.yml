# For `promtool test rules`, which scripts/lib/check-alerts runs. Each series is healthy for two minutes, in trouble for eight, and
# healthy again. Its alert is silent until it has held for its time, fires with its text, and ends.
rule_files: [../../scripts/prometheus-alerts.yml]
evaluation_interval: 1m
tests:
  - name: CheopsAgentDown
    interval: 1m
    input_series:
      - {series: 'up{job="edge",instance="a:7070"}', values: "1+0x1 0+0x7 1+0x2"}
      - {series: 'cheops_ready{job="edge",instance="a:7070"}', values: "1+0x1 stale _ _ _ _ _ _ _ 1+0x2"}
      - {series: 'up{job="edge",instance="a:9100"}', values: "0+0x12"}
    alert_rule_test:
      - {alertname: CheopsAgentDown, eval_time: 2m}
      - alertname: CheopsAgentDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: critical, job: edge, instance: "a:7070"}
            exp_annotations:
              summary: "The agent at a:7070 does not respond"
              description: "Look at 'systemctl status cheops' and 'journalctl -u cheops' on its machine."
      - {alertname: CheopsAgentDown, eval_time: 10m}

  - name: CheopsDiskFull
    interval: 1m
    input_series:
      - {series: 'cheops_disk_free_bytes{instance="a:7070"}', values: "16777216+0x1 1048576+0x7 16777216+0x2"}
    alert_rule_test:
      - {alertname: CheopsDiskFull, eval_time: 1m}
      - alertname: CheopsDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:7070"}
            exp_annotations:
              summary: "The disk of the data directory has 1MiB free"
              description: "Free some space. On a full disk the agent refuses replicated changes."
      - {alertname: CheopsDiskFull, eval_time: 10m}

  - name: CheopsCertificateExpired
    interval: 1m
    input_series:
      - {series: 'cheops_certificate_expiry_seconds{setting="CHEOPS_TLS_CERT",subject="kube",instance="a:7070"}', values: "0+0x1 -5+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsCertificateExpired, eval_time: 1m}
      - alertname: CheopsCertificateExpired
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, setting: CHEOPS_TLS_CERT, subject: kube, instance: "a:7070"}
            exp_annotations:
              summary: "The certificate of CHEOPS_TLS_CERT for kube has expired"
              description: "Run 'cheops status' at a:7070: it says how to renew the certificate."
      - {alertname: CheopsCertificateExpired, eval_time: 10m}

  - name: CheopsSiteDuplicated
    interval: 1m
    input_series:
      - {series: 'cheops_site_duplicated{cheops_member="Site2",instance="a:7070"}', values: "_ _ 1+0x7 stale"}
    alert_rule_test:
      - {alertname: CheopsSiteDuplicated, eval_time: 1m}
      - alertname: CheopsSiteDuplicated
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cheops_member: Site2, instance: "a:7070"}
            exp_annotations:
              summary: "Two machines run as Site2"
              description: "Stop one of them and delete its data, or give it a name of its own."
      - {alertname: CheopsSiteDuplicated, eval_time: 10m}

  - name: CheopsOperationInDoubt
    interval: 1m
    input_series:
      - {series: 'cheops_operations{cheops_member="Site2",state="in_doubt",instance="a:7070"}', values: "0+0x1 2+0x7 0+0x2"}
      - {series: 'cheops_operations{cheops_member="Site2",state="pending",instance="a:7070"}', values: "9+0x12"}
    alert_rule_test:
      - {alertname: CheopsOperationInDoubt, eval_time: 1m}
      - alertname: CheopsOperationInDoubt
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cheops_member: Site2, state: in_doubt, instance: "a:7070"}
            exp_annotations:
              summary: "Operations in doubt at Site2: 2"
              description: "Run 'cheops operations', look at the service there, and resolve each with 'done' or 'retry'."
      - {alertname: CheopsOperationInDoubt, eval_time: 10m}

  - name: CheopsOperationFailed
    interval: 1m
    input_series:
      - {series: 'cheops_operations{cheops_member="Site2",state="failed",instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
      - {series: 'cheops_operations{cheops_member="Site2",state="pending",instance="a:7070"}', values: "9+0x12"}
    alert_rule_test:
      - {alertname: CheopsOperationFailed, eval_time: 1m}
      - alertname: CheopsOperationFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cheops_member: Site2, state: failed, instance: "a:7070"}
            exp_annotations:
              summary: "Operations that have failed at Site2: 1"
              description: "Run 'cheops operations', fix the cause, and resolve each with 'retry' or 'skip'."
      - {alertname: CheopsOperationFailed, eval_time: 10m}

  - name: CheopsOperationUnauthorized
    interval: 1m
    input_series:
      - {series: 'cheops_operations_unauthorized{cheops_member="Site2",instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsOperationUnauthorized, eval_time: 1m}
      - alertname: CheopsOperationUnauthorized
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cheops_member: Site2, instance: "a:7070"}
            exp_annotations:
              summary: "Operations whose credentials Site2 refuses: 1"
              description: "Run 'cheops operations' there. With CHEOPS_SERVICE_CREDENTIAL, 'retry' uses the site's own credential."
      - {alertname: CheopsOperationUnauthorized, eval_time: 10m}

  - name: CheopsGroupUnavailable
    interval: 1m
    input_series:
      - {series: 'cheops_groups_unavailable{instance="a:7070"}', values: "0+0x1 3+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsGroupUnavailable, eval_time: 2m}
      - alertname: CheopsGroupUnavailable
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:7070"}
            exp_annotations:
              summary: "Groups that accept no changes at a:7070: 3"
              description: "Run 'cheops groups'. Bring an unreachable site back, or remove one that is lost for good."
      - {alertname: CheopsGroupUnavailable, eval_time: 10m}

  - name: CheopsServiceDown
    interval: 1m
    input_series:
      - {series: 'cheops_service_up{cheops_member="Site1",cheops_service="kube",instance="a:7070"}', values: "1+0x1 0+0x7 1+0x2"}
    alert_rule_test:
      - {alertname: CheopsServiceDown, eval_time: 2m}
      - alertname: CheopsServiceDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, cheops_member: Site1, cheops_service: kube, instance: "a:7070"}
            exp_annotations:
              summary: "The service kube does not respond at Site1"
              description: "Start the service there, or correct its address in CHEOPS_SERVICES."
      - {alertname: CheopsServiceDown, eval_time: 10m}

  - name: CheopsSiteReportedDown
    interval: 1m
    input_series:
      - {series: 'cheops_site_reported_down{cheops_peer="Site4",instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsSiteReportedDown, eval_time: 2m}
      - alertname: CheopsSiteReportedDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, cheops_peer: Site4, instance: "a:7070"}
            exp_annotations:
              summary: "A neighbour cannot reach Site4"
              description: "Run 'cheops ping SITE', which names the step that fails."
      - {alertname: CheopsSiteReportedDown, eval_time: 10m}

  - name: CheopsMemberAlerting
    interval: 1m
    input_series:
      - {series: 'cheops_member_alert{cheops_member="Site2",alert="CheopsDiskFull",instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsMemberAlerting, eval_time: 1m}
      - alertname: CheopsMemberAlerting
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, cheops_member: Site2, alert: CheopsDiskFull, instance: "a:7070"}
            exp_annotations:
              summary: "Site2 reports CheopsDiskFull"
              description: "Run 'cheops status' at that site."
      - {alertname: CheopsMemberAlerting, eval_time: 10m}

  - name: CheopsServiceFailing
    interval: 1m
    input_series:
      - series: 'cheops_service_consecutive_errors{cheops_member="Site1",cheops_service="kube",instance="a:7070"}'
        values: "2+0x1 3+1x7 0+0x2"
    alert_rule_test:
      - {alertname: CheopsServiceFailing, eval_time: 2m}
      - alertname: CheopsServiceFailing
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, cheops_member: Site1, cheops_service: kube, instance: "a:7070"}
            exp_annotations:
              summary: "The service kube at Site1 answers only with server errors"
              description: "Read the service's own log."
      - {alertname: CheopsServiceFailing, eval_time: 10m}

  - name: CheopsNotReady
    interval: 1m
    input_series:
      - {series: 'cheops_ready{instance="a:7070"}', values: "1+0x1 0+0x7 1+0x2"}
    alert_rule_test:
      - {alertname: CheopsNotReady, eval_time: 2m}
      - alertname: CheopsNotReady
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:7070"}
            exp_annotations:
              summary: "The agent at a:7070 accepts no requests"
              description: "Look at 'journalctl -u cheops' on its machine."
      - {alertname: CheopsNotReady, eval_time: 10m}

  - name: CheopsRedirectionLost
    interval: 1m
    input_series:
      - {series: 'cheops_redirection_up{instance="a:7070"}', values: "1+0x1 0+0x7 1+0x2"}
    alert_rule_test:
      - {alertname: CheopsRedirectionLost, eval_time: 1m}
      - alertname: CheopsRedirectionLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:7070"}
            exp_annotations:
              summary: "Clients may go past the agent at a:7070"
              description: "Run 'cheops redirect install' there again, then 'cheops replicants check'."
      - {alertname: CheopsRedirectionLost, eval_time: 10m}

  - name: CheopsAddressAbsent
    interval: 1m
    input_series:
      - {series: 'cheops_address_absent{setting="CHEOPS_SERVICES",address="10.0.0.9",instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsAddressAbsent, eval_time: 1m}
      - alertname: CheopsAddressAbsent
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, setting: CHEOPS_SERVICES, address: 10.0.0.9, instance: "a:7070"}
            exp_annotations:
              summary: "10.0.0.9 of CHEOPS_SERVICES is no address of a:7070"
              description: "Bring the address up, or correct the setting and restart the agent."
      - {alertname: CheopsAddressAbsent, eval_time: 10m}

  - name: CheopsRestartNeeded
    interval: 1m
    input_series:
      - {series: 'cheops_restart_needed{instance="a:7070"}', values: "0+0x1 2+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsRestartNeeded, eval_time: 1m}
      - alertname: CheopsRestartNeeded
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7070"}
            exp_annotations:
              summary: "The agent at a:7070 needs a restart to apply its settings"
              description: "Run 'cheops status' there for their names."
      - {alertname: CheopsRestartNeeded, eval_time: 10m}

  - name: CheopsJoinFailed
    interval: 1m
    input_series:
      - {series: 'cheops_join_failed{instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsJoinFailed, eval_time: 1m}
      - alertname: CheopsJoinFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:7070"}
            exp_annotations:
              summary: "The agent at a:7070 has not joined its mesh"
              description: "Run 'cheops status' there for the reason, and join with a new invitation."
      - {alertname: CheopsJoinFailed, eval_time: 10m}

  - name: CheopsSiteDown
    interval: 1m
    input_series:
      - {series: 'cheops_link_up{cheops_peer="Site2",instance="a:7070"}', values: "1+0x1 0+0x7 1+0x2"}
    alert_rule_test:
      - {alertname: CheopsSiteDown, eval_time: 2m}
      - alertname: CheopsSiteDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, cheops_peer: Site2, instance: "a:7070"}
            exp_annotations:
              summary: "Site2 is unreachable from a:7070"
              description: "Run 'cheops ping Site2': it names the step that fails."
      - {alertname: CheopsSiteDown, eval_time: 10m}

  - name: CheopsReplicaDiffers
    interval: 1m
    input_series:
      - {series: 'cheops_replicas_differing{cheops_member="Site2",instance="a:7070"}', values: "0+0x1 4+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsReplicaDiffers, eval_time: 3m}
      - alertname: CheopsReplicaDiffers
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, cheops_member: Site2, instance: "a:7070"}
            exp_annotations:
              summary: "Replicas that are missing or different at Site2: 4"
              description: "Run 'cheops status', which names the resource, the wrong site and the repair."
      - {alertname: CheopsReplicaDiffers, eval_time: 10m}

  - name: CheopsMemberLagging
    interval: 1m
    input_series:
      - {series: 'cheops_member_lag_seconds{cheops_member="Site2",instance="a:7070"}', values: "300+0x1 600+0x7 300+0x2"}
    alert_rule_test:
      - {alertname: CheopsMemberLagging, eval_time: 1m}
      - alertname: CheopsMemberLagging
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, cheops_member: Site2, instance: "a:7070"}
            exp_annotations:
              summary: "Site2 is 10m 0s behind"
              description: "Run 'cheops operations' at that site: it says what the operations wait for."
      - {alertname: CheopsMemberLagging, eval_time: 10m}

  - name: CheopsIncident
    interval: 1m
    input_series:
      - {series: 'cheops_incidents{instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsIncident, eval_time: 1m}
      - alertname: CheopsIncident
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:7070"}
            exp_annotations:
              summary: "Damaged data or interrupted changes at a:7070: 1"
              description: "Run 'cheops incidents' and 'cheops replicants check --wait', repair what differs, and dismiss each incident."
      - {alertname: CheopsIncident, eval_time: 10m}

  - name: CheopsConflicts
    interval: 1m
    input_series:
      - {series: 'cheops_conflicts{instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsConflicts, eval_time: 1m}
      - alertname: CheopsConflicts
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7070"}
            exp_annotations:
              summary: "Changes that have lost in a merge: 1"
              description: "Run 'cheops conflicts', and restore or dismiss each."
      - {alertname: CheopsConflicts, eval_time: 10m}

  - name: CheopsFleetStopped
    interval: 1m
    input_series:
      - {series: 'cheops_fleet_stopped{instance="a:7070", fleet="till"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsFleetStopped, eval_time: 1m}
      - alertname: CheopsFleetStopped
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7070", fleet: till}
            exp_annotations:
              summary: "The roll-out of the fleet till has stopped"
              description: "Run 'cheops fleets till'. Write a better edition, roll back, or let it proceed."
      - {alertname: CheopsFleetStopped, eval_time: 10m}

  - name: CheopsFleetSitesFailed
    interval: 1m
    input_series:
      - {series: 'cheops_fleet_sites{instance="a:7070", fleet="till", state="failed"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsFleetSitesFailed, eval_time: 1m}
      - alertname: CheopsFleetSitesFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7070", fleet: till, state: failed}
            exp_annotations:
              summary: "Sites that have failed to follow the fleet till: 1"
              description: "Run 'cheops fleets till': it has each site's reason."
      - {alertname: CheopsFleetSitesFailed, eval_time: 10m}

  - name: CheopsFleetSitesDiffer
    interval: 1m
    input_series:
      - {series: 'cheops_fleet_sites{instance="a:7070", fleet="till", state="differs"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsFleetSitesDiffer, eval_time: 1m}
      - alertname: CheopsFleetSitesDiffer
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7070", fleet: till, state: differs}
            exp_annotations:
              summary: "Sites that differ from the fleet till: 1"
              description: "Run 'cheops fleets till', and repair each site."
      - {alertname: CheopsFleetSitesDiffer, eval_time: 10m}

  - name: CheopsWritersCompete
    interval: 1m
    input_series:
      - {series: 'cheops_replicants_contested{instance="a:7070"}', values: "0+0x1 1+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsWritersCompete, eval_time: 1m}
      - alertname: CheopsWritersCompete
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7070"}
            exp_annotations:
              summary: "Replicants in which two writers keep overwriting each other: 1"
              description: "Run 'cheops replicants', and leave each resource to one writer."
      - {alertname: CheopsWritersCompete, eval_time: 10m}

  - name: CheopsResourcesAtRisk
    interval: 1m
    input_series:
      - {series: 'cheops_replicants_at_risk{instance="a:7070"}', values: "0+0x1 2+0x7 0+0x2"}
    alert_rule_test:
      - {alertname: CheopsResourcesAtRisk, eval_time: 6m}
      - alertname: CheopsResourcesAtRisk
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7070"}
            exp_annotations:
              summary: "Resources that rely on an unreachable site: 2"
              description: "Run 'cheops replicants at-risk' at a:7070."
      - {alertname: CheopsResourcesAtRisk, eval_time: 10m}

  - name: CheopsDiskLow
    interval: 1m
    input_series:
      - {series: 'cheops_disk_free_bytes{instance="a:7070"}', values: "268435456+0x1 104857600+0x7 268435456+0x2"}
    alert_rule_test:
      - {alertname: CheopsDiskLow, eval_time: 1m}
      - alertname: CheopsDiskLow
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:7070"}
            exp_annotations:
              summary: "The disk of the data directory has 100MiB free"
              description: "Free some space. On a full disk the agent refuses replicated changes."
      - {alertname: CheopsDiskLow, eval_time: 10m}

  - name: CheopsCertificateExpiring
    interval: 1m
    input_series:
      - {series: 'cheops_certificate_expiry_seconds{setting="CHEOPS_MESH_CERT",instance="a:7070"}', values: "1209600+0x1 86400+0x7 1209600+0x2"}
    alert_rule_test:
      - {alertname: CheopsCertificateExpiring, eval_time: 1m}
      - alertname: CheopsCertificateExpiring
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, setting: CHEOPS_MESH_CERT, instance: "a:7070"}
            exp_annotations:
              summary: "The certificate of CHEOPS_MESH_CERT has less than 14 days left"
              description: "Run 'cheops status' at a:7070: it says how to renew the certificate."
      - {alertname: CheopsCertificateExpiring, eval_time: 10m}

  - name: CheopsClockSkew
    interval: 1m
    input_series:
      - {series: 'cheops_clock_offset_seconds{cheops_peer="Site2",instance="a:7070"}', values: "60+0x1 -120+0x7 60+0x2"}
    alert_rule_test:
      - {alertname: CheopsClockSkew, eval_time: 2m}
      - alertname: CheopsClockSkew
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, cheops_peer: Site2, instance: "a:7070"}
            exp_annotations:
              summary: "The clock of Site2 differs by 2m 0s from that of a:7070"
              description: "Synchronize the clock that is wrong. Certificates and merges depend on it."
      - {alertname: CheopsClockSkew, eval_time: 10m}
