# Alerts for Prometheus. Add this file to `rule_files` in prometheus.yml.
#
# They expect a scrape job named "roster" that reads /metrics from every agent.
groups:
  - name: roster
    rules:
      - alert: RosterServiceDown
        expr: |
          max by (service) (roster_service_instances{status=~"passing|warning"}) == 0
            and max by (service) (roster_service_instances{status="critical"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Service {{ $labels.service }} has no healthy instance.
          action: Run 'roster services {{ $labels.service }}' on any host. It shows which check fails on each instance, and why.

      - alert: RosterServiceGone
        expr: |
          max by (service) (max_over_time(roster_service_instances{status="passing"}[1h])) > 0
            unless sum by (service) (roster_service_instances) > 0
            and on () count(roster_services_left_out) > 0  # some server still reports
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: All instances of {{ $labels.service }} have disappeared within the last hour.
          action: >-
            Check the hosts that ran it and their agents; 'roster journal {{ $labels.service }}' names
            them. If the service was removed on purpose, there is nothing to do.

      - alert: RosterFinding
        expr: max by (kind, service, host) (roster_finding) > 0  # every server has the same
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ if $labels.service }}{{ $labels.service }}{{ with $labels.host }} on {{ . }}{{ end }}{{ else
            }}{{ or $labels.host "Several hosts" }}{{ end }}: {{ $labels.kind | reReplaceAll "_" " " }}
          action: Run 'roster status' on any host. It shows since when, what the witnesses saw, and what to do next.

      - alert: RosterProblem
        expr: max by (kind) (roster_problems) > 0  # without notices, planned work and starts
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Problems of the kind {{ $labels.kind }}: {{ $value }}"
          action: Run 'roster status'. It says what is wrong, since when, why, and what to do next.

      - alert: RosterAgentDown
        expr: up{job="roster"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The agent on {{ $labels.instance }} does not answer.
          action: Run 'systemctl status roster' there. Unless it restarts soon, this host's services are missing from all answers.

      - alert: RosterAgentDisconnected
        expr: roster_catalog_connected == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The agent on {{ $labels.instance }} has no connection to the coordination core.
          action: >-
            It answers with the last known state. Run 'roster servers' on one of the servers. If a majority of them is running, check the
            network between this host and the addresses in coord.connect.

      - alert: RosterNoQuorum
        expr: sum(roster_coord_serving) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The coordination core has no leader, so registrations cannot change.
          action: >-
            Start servers until a majority is running; their logs say what they wait for. If the majority is lost for good, see "A majority
            is lost for good" in docs/operating.md.

      - alert: RosterDiskFull
        expr: roster_raft_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: The disk of the server on {{ $labels.instance }} is almost full, so it refuses writes.
          action: Free some space on the file system of data_dir. Writes resume by themselves.

      - alert: RosterBackupOld
        expr: time() - roster_backup_last_success_timestamp_seconds > 2 * roster_backup_interval_seconds
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The server on {{ $labels.instance }} has saved no backup for two intervals.
          action: Run 'journalctl -u roster | grep "backup failed"' there. It says why.

      - alert: RosterNodeNameTaken
        expr: roster_registrar_name_taken == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Another agent uses the node name of {{ $labels.instance }}, so none of its services are registered.
          action: Give one of the two hosts another 'node' in roster.toml. The log of this agent names the other one's address.
