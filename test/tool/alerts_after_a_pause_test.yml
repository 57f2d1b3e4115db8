# Prometheus is down for five days at a time: it neither scrapes nor evaluates between two steps.
rule_files: [alerts.yml]
evaluation_interval: 5d

tests:
  - name: during the first pause b dies and c is retired, and a stays well
    interval: 5d
    input_series:
      - {series: 'hadb_serving{job="db",instance="a1:9100",cluster="a"}', values: '1x4'}
      - {series: 'up{job="db",instance="a1:9100"}', values: '1x4'}
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="b"}', values: '1'}
      - {series: 'up{job="db",instance="b1:9100"}', values: '1 0x3'}
      - {series: 'hadb_serving{job="db",instance="c1:9100",cluster="c"}', values: '1'}
      - {series: 'up{job="db",instance="c1:9100"}', values: '1'}
    promql_expr_test:
      - expr: &silent group by (cluster, alertstate) (ALERTS{alertname="DatabaseClusterSilent"})
        eval_time: 5d
        exp_samples:
          - {labels: '{cluster="b",alertstate="pending"}', value: 1}
          - {labels: '{cluster="c",alertstate="pending"}', value: 1}
      - expr: *silent
        eval_time: 10d
        exp_samples:
          - {labels: '{cluster="b",alertstate="firing"}', value: 1}
      - expr: group by (cluster, alertname) (ALERTS{alertstate="firing"})
        eval_time: 20d
        exp_samples:
          - {labels: '{cluster="b",alertname="DatabaseClusterSilent"}', value: 1}
          - {labels: '{cluster="b",alertname="DatabaseExporterSilent"}', value: 1}
