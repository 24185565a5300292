# When the alerts that matter fire. For "promtool test rules".
rule_files: [../../packaging/monitoring/roster-alerts.yml]
evaluation_interval: 30s
tests:
  - name: a service whose checks all fail is down, and one in maintenance is not
    interval: 30s
    input_series:
      - {series: 'roster_service_instances{service="web",status="passing",instance="a"}', values: '2x4 0x20'}
      - {series: 'roster_service_instances{service="web",status="warning",instance="a"}', values: '0x24'}
      - {series: 'roster_service_instances{service="web",status="critical",instance="a"}', values: '0x4 2x20'}
      - {series: 'roster_service_instances{service="db",status="passing",instance="a"}', values: '0x24'}
      - {series: 'roster_service_instances{service="db",status="critical",instance="a"}', values: '0x24'}
      - {series: 'roster_service_instances{service="db",status="maintenance",instance="a"}', values: '1x24'}
    alert_rule_test:
      - {eval_time: 2m, alertname: RosterServiceDown}
      - eval_time: 5m
        alertname: RosterServiceDown
        exp_alerts:
          - exp_labels: {severity: critical, service: web}
            exp_annotations:
              summary: Service web has no healthy instance.
              action: Run 'roster services web' on any host. It shows which check fails on each instance, and why.

  - name: a finding is one alert, however many servers report it, and stays one when the master changes
    interval: 30s
    input_series:
      - {series: 'roster_finding{kind="process_ended",service="web",host="host3",instance="a"}', values: '1x8 stale'}
      - {series: 'roster_finding{kind="process_ended",service="web",host="host3",instance="b"}', values: '1x20'}
      - {series: 'roster_finding{kind="host_unreachable",service="",host="host4",instance="b"}', values: '1x20'}
    alert_rule_test:
      - eval_time: 5m
        alertname: RosterFinding
        exp_alerts: &findings
          - exp_labels: {severity: warning, kind: process_ended, service: web, host: host3}
            exp_annotations:
              summary: "web on host3: process ended"
              action: Run 'roster status' on any host. It shows since when, what the witnesses saw, and what to do next.
          - exp_labels: {severity: warning, kind: host_unreachable, host: host4}
            exp_annotations:
              summary: "host4: host unreachable"
              action: Run 'roster status' on any host. It shows since when, what the witnesses saw, and what to do next.
      - {eval_time: 8m, alertname: RosterFinding, exp_alerts: *findings}

  - name: a problem that all agents report is one alert
    interval: 30s
    input_series:
      - {series: 'roster_problems{kind="service",instance="a"}', values: '2x20'}
      - {series: 'roster_problems{kind="service",instance="b"}', values: '2x20'}
      - {series: 'roster_problems{kind="host",instance="a"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RosterProblem",alertstate="firing"}) by (kind)
        eval_time: 2m
        exp_samples: [{labels: '{kind="service"}', value: 1}]

  - name: a service is gone when every server says so
    interval: 30s
    input_series:
      - {series: 'roster_service_instances{service="web",status="passing",instance="a"}', values: '2x4 stale'}
      - {series: 'roster_service_instances{service="web",status="passing",instance="b"}', values: '2x4 stale'}
      - {series: 'roster_service_instances{service="db",status="passing",instance="a"}', values: '1x4 stale'}
      - {series: 'roster_service_instances{service="db",status="passing",instance="b"}', values: '1x20'}
      - {series: 'roster_services_left_out{instance="b"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertname="RosterServiceGone",alertstate="firing"}) by (service)
        eval_time: 6m
        exp_samples: [{labels: '{service="web"}', value: 1}]

  - name: no service is gone while Prometheus reaches no server
    interval: 30s
    input_series:
      - {series: 'roster_service_instances{service="web",status="passing",instance="a"}', values: '2x4 stale'}
      - {series: 'roster_services_left_out{instance="a"}', values: '0x4 stale'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="RosterServiceGone"})', eval_time: 6m}

  - name: the core has no leader when no server serves
    interval: 30s
    input_series:
      - {series: 'roster_coord_serving{instance="a"}', values: '1x4 0x20'}
      - {series: 'roster_coord_serving{instance="b"}', values: '1x10 0x14'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="RosterNoQuorum",alertstate="firing"})', eval_time: 5m}
      - expr: count(ALERTS{alertname="RosterNoQuorum",alertstate="firing"})
        eval_time: 8m
        exp_samples: [{value: 1}]

  - name: a backup is old after two intervals
    interval: 1m
    input_series:
      - {series: 'roster_backup_last_success_timestamp_seconds{instance="a"}', values: '0x300'}
      - {series: 'roster_backup_last_success_timestamp_seconds{instance="b"}', values: '0+60x300'}
      - {series: 'roster_backup_interval_seconds{instance="a"}', values: '3600x300'}
      - {series: 'roster_backup_interval_seconds{instance="b"}', values: '3600x300'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertname="RosterBackupOld",alertstate="firing"})', eval_time: 130m}
      - expr: count(ALERTS{alertname="RosterBackupOld",alertstate="firing"}) by (instance)
        eval_time: 140m
        exp_samples: [{labels: '{instance="a"}', value: 1}]
