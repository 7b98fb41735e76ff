# Tests of how soon an alert fires, with the intervals that MONITORING.md asks for.
rule_files:
  - ../../cluster/alerts.yml
evaluation_interval: 2s

tests:
  - name: the loss of all nodes after 60 s raises a critical alert within 30 s, and a restart of 10 s raises none
    interval: 2s
    input_series:
      - {series: 'up{job="q", instance="a"}', values: 1x9 0x4 1x15 0x20}
      - {series: 'quartet_node_alive{job="q", instance="a"}', values: 1x9 stale _x4 1x15 stale}
    promql_expr_test:
      - expr: count by (alertname) (max_over_time(ALERTS{alertstate="firing", severity="critical"}[2m]))
        eval_time: 60s
      - expr: count by (alertname) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 90s
        exp_samples:
          - {labels: '{alertname="QuartetAllNodesAreDown"}', value: 1}
