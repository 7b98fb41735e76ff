# Each test shows when its alerts fire and when they do not. A series has one value a minute, and 0x9 means ten zeros.
# The tests ask for ALERTS, so that they need not repeat the rules' texts.
rule_files:
  - ../../cluster/alerts.yml
evaluation_interval: 1m

tests:
  - name: without a leader, a keyspace alerts only when no node says that it takes writes, and not for an election
    interval: 1m
    input_series:
      - {series: 'quartet_group_takes_writes{job="q", instance="a", keyspace="wales"}', values: 0x9}
      - {series: 'quartet_group_takes_writes{job="q", instance="b", keyspace="wales"}', values: 1 1 0 1 0x5}
      - {series: 'quartet_group_takes_writes{job="q", instance="b", keyspace="england"}', values: 1x9}
    alert_rule_test:
      - {eval_time: 1m, alertname: QuartetRefusesWrites}
      - {eval_time: 2m, alertname: QuartetRefusesWrites}
      - eval_time: 5m
        alertname: QuartetRefusesWrites
        exp_alerts:
          - exp_labels: {job: q, keyspace: wales, severity: critical}
            exp_annotations:
              summary: The keyspace wales takes no writes.
              runbook: RECOVERY.md#writes-are-refused

  - name: a leader that completes no writes alerts, whatever its followers say
    interval: 1m
    input_series:
      - {series: 'quartet_group_role{job="q", instance="a", keyspace="wales", role="leader"}', values: 1x9}
      - {series: 'quartet_group_role{job="q", instance="b", keyspace="wales", role="leader"}', values: 0x9}
      - {series: 'quartet_group_takes_writes{job="q", instance="a", keyspace="wales"}', values: 1 1 1 0x6}
      - {series: 'quartet_group_takes_writes{job="q", instance="b", keyspace="wales"}', values: 0 0 0 1x6}
    alert_rule_test:
      - {eval_time: 2m, alertname: QuartetRefusesWrites}
      - eval_time: 4m
        alertname: QuartetRefusesWrites
        exp_alerts:
          - exp_labels: {job: q, keyspace: wales, severity: critical}
            exp_annotations:
              summary: The keyspace wales takes no writes.
              runbook: RECOVERY.md#writes-are-refused

  - name: Prometheus alerts when the last node is gone
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x4 stale}
    alert_rule_test:
      - {eval_time: 4m, alertname: QuartetIsNotWatched}
    promql_expr_test:
      - expr: &firing count by (alertname, instance, peer, keyspace) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="QuartetIsNotWatched"}', value: 1}

  - name: the alert for the loss of all nodes lasts as long as the loss
    interval: 1m
    input_series:
      - {series: 'up{job="q", instance="a"}', values: 1 0x180 1x5}
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1 stale}
    promql_expr_test:
      - expr: count(ALERTS{alertname="QuartetAllNodesAreDown", alertstate="firing"})
        eval_time: 179m
        exp_samples:
          - {labels: '{}', value: 1}
      - expr: count(ALERTS{alertname="QuartetAllNodesAreDown"})
        eval_time: 184m

  - name: the loss of all nodes alerts, but not that of some, a short gap, another job or a cluster that never ran
    interval: 1m
    input_series:
      - {series: 'up{job="q", instance="a"}', values: 1 0x8}
      - {series: 'up{job="q", instance="b"}', values: 1 1 1 0 1 0x4}
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1 stale}
      - {series: 'quartet_node_alive{job="q", instance="b"}', values: 1 1 1 stale 1 stale}
      - {series: 'up{job="other", instance="c"}', values: 0x9}
    alert_rule_test:
      - {eval_time: 2m, alertname: QuartetAllNodesAreDown}
      - {eval_time: 3m, alertname: QuartetAllNodesAreDown}
      - {eval_time: 4m, alertname: QuartetAllNodesAreDown}
      - eval_time: 9m
        alertname: QuartetAllNodesAreDown
        exp_alerts:
          - exp_labels: {job: q, severity: critical}
            exp_annotations:
              summary: All nodes are down, or Prometheus is cut off from all of them.
              runbook: RECOVERY.md#a-node-is-down

  - name: blocked client ports alert once for the cluster, and not for a moment
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x9}
      - {series: 'quartet_client_ports_blocked{job="q", instance="a"}', values: 0 1 0 1x6}
      - {series: 'quartet_client_ports_blocked{job="q", instance="b"}', values: 0 0 0 1x6}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m}
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="QuartetClientPortsAreBlocked"}', value: 1}

  - name: missing data files alert at once, and until they are back
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x9}
      - {series: 'quartet_data_files_missing{job="q", instance="a"}', values: 0 0 12 12 0x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="QuartetDataFilesAreMissing", instance="a"}', value: 1}
      - {expr: *firing, eval_time: 4m}

  - name: a node that is down alerts once, and a restart does not
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x9}
      - {series: 'quartet_node_alive{job="q", instance="b"}', values: 1x5 0x3}
      - {series: 'quartet_peer_responding{job="q", instance="a", peer="wales-1"}', values: 1 1 0 1 0x5}
      - {series: 'quartet_peer_responding{job="q", instance="b", peer="wales-1"}', values: 1 1 0 1 0x5}
      - {series: 'quartet_peer_responding{job="q", instance="a", peer="wales-2"}', values: 1x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="QuartetNodeIsUnreachable", peer="wales-1"}', value: 1}
          - {labels: '{alertname="QuartetNodeHangs", instance="b"}', value: 1}

  - name: replicas that stay out of service alert, and so does a rebuild
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x9}
      - {series: 'quartet_node_ready{job="q", instance="a"}', values: 0x9}
      - {series: 'quartet_node_ready{job="q", instance="b"}', values: 1x9}
      - {series: 'quartet_node_serving{job="q", instance="b"}', values: 0x9}
      - {series: 'quartet_node_ready{job="q", instance="c"}', values: 0 0 1x7}
      - {series: 'quartet_group_role{job="q", instance="a", keyspace="wales", role="quarantined"}', values: 1x9}
      - {series: 'quartet_group_role{job="q", instance="b", keyspace="wales", role="suspended"}', values: 1x9}
      - {series: 'quartet_group_role{job="q", instance="c", keyspace="wales", role="suspended"}', values: 1 1 0x7}
      - {series: 'quartet_group_role{job="q", instance="c", keyspace="wales", role="follower"}', values: 0 0 1x7}
      - {series: 'quartet_group_rebuilds_total{job="q", instance="a", keyspace="england"}', values: 0x5 1x3}
      - {series: 'quartet_group_rebuilds_total{job="q", instance="b", keyspace="england"}', values: 2x5 0x3}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="QuartetNodeIsNotReady", instance="a"}', value: 1}
          - {labels: '{alertname="QuartetNodeIsNotReady", instance="b"}', value: 1}
          - {labels: '{alertname="QuartetReplicaIsOutOfService", instance="a", keyspace="wales"}', value: 1}
          - {labels: '{alertname="QuartetReplicaIsOutOfService", instance="b", keyspace="wales"}', value: 1}
          - {labels: '{alertname="QuartetStateWasRebuilt", instance="a", keyspace="england"}', value: 1}

  - name: disks and backups
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x40}
      - {series: 'quartet_disk_low{job="q", instance="a"}', values: 0x20 1x19}
      - {series: 'quartet_disk_full_in_seconds{job="q", instance="a"}', values: 700000x20 600000x19}
      - {series: 'quartet_fsync_worst_seconds{job="q", instance="a"}', values: 0.01x18 2 2 0.4x19}
      - {series: 'quartet_fsync_age_seconds{job="q", instance="b"}', values: 0x20 60+60x19}
      - {series: 'quartet_backup_lag_seconds{job="q", instance="a"}', values: 10x20 70+60x19}
      - {series: 'quartet_backup_lag_seconds{job="q", instance="b"}', values: 10x20 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 20m}
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="QuartetDiskIsLow", instance="a"}', value: 1}
          - {labels: '{alertname="QuartetDiskIsFilling", instance="a"}', value: 1}
          - {labels: '{alertname="QuartetDiskIsSlow", instance="a"}', value: 1}
          - {labels: '{alertname="QuartetDiskIsSlow", instance="b"}', value: 1}
          - {labels: '{alertname="QuartetBackupIsBehind", instance="a"}', value: 1}
          - {labels: '{alertname="QuartetLacksBackupWriters"}', value: 1}

  - name: a cluster without any backups alerts
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuartetLacksBackupWriters"}', value: 1}

  - name: certificates that expire in 31, 29 and 2 days
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x1}
      - {series: 'quartet_certificate_expiry_timestamp_seconds{job="q", instance="a"}', values: 2678400x1}
      - {series: 'quartet_certificate_expiry_timestamp_seconds{job="q", instance="b"}', values: 2505600x1}
      - {series: 'quartet_certificate_expiry_timestamp_seconds{job="q", instance="c"}', values: 172800x1}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="QuartetCertificateExpiresSoon", instance="b"}', value: 1}
          - {labels: '{alertname="QuartetCertificateExpiresSoon", instance="c"}', value: 1}
          - {labels: '{alertname="QuartetCertificateExpiresNow", instance="c"}', value: 1}

  - name: callers and warnings
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x14}
      - {series: 'quartet_remembered_requests_limit{job="q", instance="a"}', values: 1000x14}
      - {series: 'quartet_group_remembered_requests{job="q", instance="a", keyspace="wales"}', values: 499x6 500x7}
      - {series: 'quartet_group_remembered_requests{job="q", instance="a", keyspace="england"}', values: 499x14}
      - {series: 'quartet_requests_refused_total{job="q", instance="a"}', values: 3x9 4x4}
      - {series: 'quartet_share_met{job="q", instance="a", caller="b/service/booking", keyspace="wales"}', values: _x12 1x2}
      - {series: 'quartet_node_warnings{job="q", instance="a"}', values: 1x14}
      - {series: 'quartet_node_warnings{job="q", instance="b"}', values: 1 1 0x12}
      - {series: 'quartet_serve_accesses_failing{job="s", instance="c"}', values: 0 1 0x5 1x6}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - expr: *firing
        eval_time: 14m
        exp_samples:
          - {labels: '{alertname="QuartetRequestMemoryIsFilling", keyspace="wales"}', value: 1}
          - {labels: '{alertname="QuartetRefusesCallers"}', value: 1}
          - {labels: '{alertname="QuartetCallerMeetsShare", keyspace="wales"}', value: 1}
          - {labels: '{alertname="QuartetNodeWarns", instance="a"}', value: 1}
          - {labels: '{alertname="QuartetReadsAreNotRecorded", instance="c"}', value: 1}

  - name: repeated elections alert, and a restart or a membership change does not
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x10}
      - {series: 'quartet_group_term{job="q", instance="a", keyspace="wales"}', values: 3+2x10}
      - {series: 'quartet_group_term{job="q", instance="a", keyspace="england"}', values: 3x4 5x5}
      - {series: 'quartet_group_term{job="q", instance="a", keyspace="system"}', values: 4294967299x4 8589934592x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="QuartetLeadersChangeOften", keyspace="wales"}', value: 1}

  - name: tokens that expire in 31 and 29 days
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x1}
      - {series: 'quartet_token_expiry_timestamp_seconds{job="q", instance="a"}', values: 2678400 2505600}
    promql_expr_test:
      - {expr: *firing, eval_time: 0m}
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="QuartetTokenExpiresSoon"}', value: 1}

  - name: a caller's certificate is due until any one node sees its successor
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x2}
      - series: 'quartet_caller_certificate_expiry_timestamp_seconds{job="q", instance="a", caller="a/service/x"}'
        values: 2678400 2505600 2505600
      - series: 'quartet_caller_certificate_expiry_timestamp_seconds{job="q", instance="b", caller="a/service/x"}'
        values: 2678400 2505600 7776000
      - series: 'quartet_caller_certificate_expiry_timestamp_seconds{job="q", instance="b", caller="a/service/y"}'
        values: 7776000x2
    promql_expr_test:
      - {expr: *firing, eval_time: 0m}
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="QuartetCallerCertificateExpiresSoon"}', value: 1}
      - {expr: *firing, eval_time: 2m}

  - name: one FHIR server goes down and then the other, and a node that is down is none of them
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x10}
      - {series: 'up{job="other", instance="b"}', values: 0x10}
      - {series: 'up{job="s", instance="c"}', values: 1 0x9}
      - {series: 'up{job="s", instance="d"}', values: 1x5 0x4}
      - {series: 'quartet_serve_boards_open{job="s", instance="c"}', values: 0 stale}
      - {series: 'quartet_serve_boards_open{job="s", instance="d"}', values: 2x5 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuartetFHIRServerIsDown", instance="c"}', value: 1}
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="QuartetFHIRServerIsDown", instance="c"}', value: 1}
          - {labels: '{alertname="QuartetHasNoFHIRServer"}', value: 1}

  - name: a FHIR server fails half its requests, and another a hundredth
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x6}
      - {series: 'quartet_serve_request_duration_seconds_count{job="s", instance="c"}', values: 0+200x6}
      - {series: 'quartet_serve_request_errors_total{job="s", instance="c"}', values: 0+100x6}
      - {series: 'quartet_serve_request_duration_seconds_count{job="s", instance="d"}', values: 0+100x6}
      - {series: 'quartet_serve_request_errors_total{job="s", instance="d"}', values: 0+1x6}
      - {series: 'quartet_serve_answers_total{job="s", instance="only-probed", status="503"}', values: 0+100x6}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuartetFHIRRequestsFail", instance="c"}', value: 1}

  - name: a timer's job fails, and another machine with timers does not answer
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x20}
      - {series: 'quartet_backup_lag_seconds{job="q", instance="a"}', values: 5x20}
      - {series: 'quartet_backup_lag_seconds{job="q", instance="b"}', values: 5x20}
      - series: 'node_systemd_unit_state{job="quartet-timers", instance="m", name="quartet-renew.service", state="failed"}'
        values: 0 1x19
      - series: 'node_systemd_unit_state{job="quartet-timers", instance="n", name="apt-daily.service", state="failed"}'
        values: 1x20
      - {series: 'up{job="quartet-timers", instance="o"}', values: 1x2 0x17}
    promql_expr_test:
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="QuartetTimerFails", instance="m"}', value: 1}
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="QuartetTimerFails", instance="m"}', value: 1}
          - {labels: '{alertname="QuartetTimerFails", instance="o"}', value: 1}

  - name: a backup test stays overdue during a reboot and until it succeeds, and a renewal is overdue sooner
    interval: 30m
    input_series:
      # The last successes were 188 and 47 hours ago. The machine is down after 5 hours, and the test succeeds after 6.
      - series: 'node_textfile_mtime_seconds{instance="m", file="/a/quartet-verify-backups@wales-2.prom"}'
        values: -676800x9 stale -676800 21600
      - {series: 'node_textfile_mtime_seconds{instance="m", file="/a/quartet-renew.prom"}', values: -169200x3 7200x8}
      - {series: 'node_textfile_mtime_seconds{instance="m", file="/a/apt.prom"}', values: -999999x12}
    alert_rule_test:
      - {eval_time: 1h10m, alertname: QuartetTimerIsOverdue}
      - eval_time: 1h20m
        alertname: QuartetTimerIsOverdue
        exp_alerts:
          - exp_labels: {instance: m, file: /a/quartet-renew.prom, name: quartet-renew, severity: warning}
            exp_annotations:
              summary: At m, the timer's job quartet-renew has had no recent success.
              runbook: RECOVERY.md#a-timer-fails
      - {eval_time: 4h10m, alertname: QuartetTimerIsOverdue}
      - eval_time: 5h10m
        alertname: QuartetTimerIsOverdue
        exp_alerts:
          - exp_labels:
              instance: m
              file: /a/quartet-verify-backups@wales-2.prom
              name: quartet-verify-backups@wales-2
              severity: warning
            exp_annotations:
              summary: At m, the timer's job quartet-verify-backups@wales-2 has had no recent success.
              runbook: RECOVERY.md#a-timer-fails
      - {eval_time: 6h, alertname: QuartetTimerIsOverdue}

  - name: archiving misses a night and catches up, one server has an old value, and another cluster has no archive
    interval: 5m
    input_series:
      # Runs end after 0, 24 and 72 hours.
      - series: 'quartet_archive_last_run_timestamp_seconds{job="s", instance="c"}'
        values: 0x287 86400x575 259200x12
      - {series: 'quartet_archive_last_run_timestamp_seconds{job="s", instance="d"}', values: 0x876}
      - {series: 'quartet_serve_boards_open{job="t", instance="e"}', values: 0x876}
    alert_rule_test:
      - {eval_time: 60h10m, alertname: QuartetArchivingIsBehind}
      - eval_time: 60h20m
        alertname: QuartetArchivingIsBehind
        exp_alerts:
          - exp_labels: {job: s, severity: warning}
            exp_annotations:
              summary: No archiving run has finished for 36 hours.
              runbook: RECOVERY.md#archiving-is-behind
      - {eval_time: 72h5m, alertname: QuartetArchivingIsBehind}

  - name: a frozen node is named with its supplier
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x14}
      - {series: 'up{job="q", instance="a"}', values: 1x14}
      - {series: 'up{job="q", instance="b", node="wales-1", supplier="B"}', values: 1 0x4}
      - {series: 'quartet_peer_connected{job="q", instance="a", peer="wales-1"}', values: 1x5}
      - {series: 'quartet_peer_responding{job="q", instance="a", peer="wales-1", peer_supplier="B"}', values: 1 0x4}
      - {series: 'quartet_peer_responding{job="q", instance="a", peer="wales-2", peer_supplier="B"}', values: 1x3 0 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="QuartetNodeIsFrozen", peer="wales-1"}', value: 1}
          - {labels: '{alertname="QuartetNodeIsUnreachable", peer="wales-1"}', value: 1}
          - {labels: '{alertname="QuartetNodeIsNotScraped", instance="b"}', value: 1}
    alert_rule_test:
      - eval_time: 2m
        alertname: QuartetNodeIsNotScraped
        exp_alerts:
          - exp_labels: {job: q, instance: b, node: wales-1, supplier: B, severity: warning}
            exp_annotations:
              summary: wales-1 (supplier B) does not answer Prometheus.
              runbook: RECOVERY.md#a-node-is-down
      - eval_time: 5m
        alertname: QuartetSupplierIsUnreachable
        exp_alerts:
          - exp_labels: {job: q, peer_supplier: B, severity: warning}
            exp_annotations:
              summary: No node of supplier B answers its peers.
              runbook: RECOVERY.md#a-node-is-down

  - name: a partitioned node does not get its peers blamed
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x14}
      - {series: 'quartet_peer_responding{job="q", instance="a", peer="b"}', values: 1x5}
      - {series: 'quartet_peer_responding{job="q", instance="a", peer="c"}', values: 0x5}
      - {series: 'quartet_peer_responding{job="q", instance="b", peer="a"}', values: 1x5}
      - {series: 'quartet_peer_responding{job="q", instance="b", peer="c"}', values: 0x5}
      - {series: 'quartet_peer_responding{job="q", instance="c", peer="a"}', values: 0x5}
      - {series: 'quartet_peer_responding{job="q", instance="c", peer="b"}', values: 0x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuartetNodeIsUnreachable", peer="c"}', value: 1}

  - name: a single broken link names both ends
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x14}
      - {series: 'quartet_peer_connected{job="q", instance="a", peer="b"}', values: 0x5}
      - {series: 'quartet_peer_connected{job="q", instance="a", peer="c"}', values: 1x5}
      - {series: 'quartet_peer_connected{job="q", instance="b", peer="a"}', values: 1x5}
      - {series: 'quartet_peer_connected{job="q", instance="b", peer="c"}', values: 1x5}
      - {series: 'quartet_peer_connected{job="q", instance="c", peer="a"}', values: 1x5}
      - {series: 'quartet_peer_connected{job="q", instance="c", peer="b"}', values: 1x5}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuartetPeerLinkIsDown", instance="a", peer="b"}', value: 1}

  - name: a crash loop alerts, and an upgrade with its rollback does not
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x14}
      - {series: 'quartet_node_boots_total{job="q", instance="a"}', values: 1+2x5}
      - {series: 'quartet_node_boots_total{job="q", instance="b"}', values: 1 2 2 3 3 3}
    promql_expr_test:
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuartetNodeRestartsOften", instance="a"}', value: 1}

  - name: ten minutes without a spare node alert, also across a change of leader
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x14}
      - {series: 'quartet_group_spare_voters{job="q", instance="a", keyspace="wales"}', values: 2 0x4 stale}
      - {series: 'quartet_group_spare_voters{job="q", instance="b", keyspace="wales"}', values: _x6 0x6 1}
      - {series: 'quartet_group_spare_voters{job="q", instance="b", keyspace="england"}', values: 1x14}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="QuartetHasNoSpareNode"}', value: 1}
      - {expr: *firing, eval_time: 13m}

  - name: the alert for the last spare node names the missing ones
    interval: 1m
    input_series:
      - {series: 'quartet_group_spare_voters{job="q", instance="a", keyspace="wales"}', values: 0x11}
      - {series: 'quartet_peer_responding{job="q", instance="a", peer="wales-1", peer_supplier="B"}', values: 0x11}
      - {series: 'quartet_peer_responding{job="q", instance="a", peer="wales-2", peer_supplier="D"}', values: 1x11}
    alert_rule_test:
      - alertname: QuartetHasNoSpareNode
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: q, severity: critical}
            exp_annotations:
              summary: One more node failure stops writes. wales-1 (supplier B) is unreachable.
              runbook: RECOVERY.md#a-node-is-down

  - name: one FHIR server is cut off, and then the other loses a nation
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x14}
      - {series: 'quartet_serve_ready{job="s", instance="c"}', values: 0x5}
      - {series: 'quartet_serve_nation_available{job="s", instance="c", nation="wales"}', values: 0x5}
      - {series: 'quartet_serve_nation_available{job="s", instance="d", nation="wales"}', values: 1x3 0 0}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="QuartetFHIRServerIsNotReady", instance="c"}', value: 1}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="QuartetFHIRServerIsNotReady", instance="c"}', value: 1}
          - {labels: '{alertname="QuartetDispatchHasStopped"}', value: 1}

  - name: one FHIR server stops getting a provider's keys
    interval: 1m
    input_series:
      - {series: 'quartet_serve_oidc_keys_timestamp_seconds{job="s", instance="c", issuer="i"}', values: 0x80}
      - {series: 'quartet_serve_oidc_keys_timestamp_seconds{job="s", instance="d", issuer="i"}', values: 0+60x80}
    alert_rule_test:
      - alertname: QuartetProviderKeysAreStale
        eval_time: 70m
      - alertname: QuartetProviderKeysAreStale
        eval_time: 80m
        exp_alerts:
          - exp_labels: {job: s, instance: c, issuer: i, severity: warning}
            exp_annotations:
              summary: The FHIR server at c has no fresh keys of i.
              runbook: RECOVERY.md#provider-keys-are-stale

  - name: one FHIR server misses a deployment of the rules, and the other gets it after ten minutes
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x20}
      - {series: 'quartet_serve_rules_unapproved{job="s", instance="c"}', values: 2x20}
      - {series: 'quartet_serve_rules_unapproved{job="s", instance="d"}', values: 2x10 0x9}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", job="s"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="QuartetClusterAllowsMoreThanRulesFile", instance="c"}', value: 1}

  - name: one FHIR server's sign-in settings stay invalid, and the other's are corrected
    interval: 1m
    input_series:
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x4}
      - {series: 'quartet_serve_oidc_problems{job="s", instance="c"}', values: 1x4}
      - {series: 'quartet_serve_oidc_problems{job="s", instance="d"}', values: 1 0x3}
    promql_expr_test:
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="QuartetSignInSettingsAreInvalid", instance="c"}', value: 1}
