# A healthy pair raises no alert; each fault raises its own, and only that.
rule_files: [alerts.yml]
evaluation_interval: 5m

tests:
  - name: a healthy pair, a day and a half
    interval: 1h
    input_series:
      - {series: 'ha_cluster_pacemaker_resources{instance="db1",resource="db-server",node="db1",role="started",status="active"}', values: '1x40'}
      - {series: 'ha_cluster_pacemaker_resources{instance="db1",resource="fence-db1",node="db2",role="started",status="active"}', values: '1x40'}
      - {series: 'ha_cluster_pacemaker_nodes{instance="db1",node="db2",status="online"}', values: '1x40'}
      - {series: 'ha_cluster_pacemaker_nodes{instance="db1",node="db2",status="standby"}', values: '0x40'}
      - {series: 'ha_cluster_pacemaker_fail_count{instance="db1",node="db1",resource="db-server"}', values: '0x40'}
      - {series: 'ha_cluster_corosync_ring_errors{instance="db1"}', values: '0x40'}
      - {series: 'hadb_fit{instance="db1"}', values: '1x40'}
      - {series: 'hadb_serving{instance="db1"}', values: '1x40'}
      - {series: 'hadb_serving{instance="db2"}', values: '0x40'}
      - {series: 'hadb_service_ok{instance="db1"}', values: '1x40'}
      - {series: 'hadb_database_here{instance="db1"}', values: '1x40'}
      - {series: 'hadb_paths_failed{instance="db1"}', values: '0x40'}
      - {series: 'node_filesystem_avail_bytes{instance="db1",mountpoint="/dbmnt"}', values: '50x40'}
      - {series: 'node_filesystem_size_bytes{instance="db1",mountpoint="/dbmnt"}', values: '100x40'}
      - {series: 'hadb_backup_timestamp_seconds{job="node"}', values: '0+3600x40'}
      - {series: 'hadb_archive_timestamp_seconds{job="node"}', values: '0+3600x40'}
      - {series: 'hadb_backup_ok', values: '1x40'}
      - {series: 'up{instance="db1"}', values: '1x40'}
      - {series: 'up{instance="db2"}', values: '1x40'}
      - {series: 'hadb_certificate_end_timestamp_seconds{instance="db1"}', values: '31536000x40'}
      - {series: 'ha_cluster_pacemaker_resources{instance="db3",resource="fence-db4",node="",role="stopped",status="active"}', values: '1x30 0x9'}
      - {series: 'ha_cluster_pacemaker_nodes{instance="db3",node="db3",status="standby"}', values: '0x30 1x9'}
    promql_expr_test:
      - {expr: 'count(ALERTS{alertstate="firing"}) or vector(0)', eval_time: 36h, exp_samples: [{labels: '{}', value: 0}]}

  - name: everything fails at once, and each fault has its alert
    interval: 5m
    input_series:
      - {series: 'ha_cluster_pacemaker_resources{instance="db1",resource="db-server",node="db1",role="stopped",status="active"}', values: '0x600'}
      - {series: 'ha_cluster_pacemaker_resources{instance="db1",resource="fence-db1",node="db2",role="stopped",status="active"}', values: '0x600'}
      - {series: 'ha_cluster_pacemaker_nodes{instance="db1",node="db2",status="online"}', values: '0x600'}
      - {series: 'ha_cluster_pacemaker_nodes{instance="db2",node="db1",status="standby"}', values: '1x600'}
      - {series: 'ha_cluster_pacemaker_fail_count{instance="db1",node="db1",resource="db-server"}', values: '3x600'}
      - {series: 'ha_cluster_pacemaker_location_constraints{instance="db1",constraint="cli-ban-db-on-db2",node="db2",resource="db"}', values: '-1000000x600'}
      - {series: 'ha_cluster_corosync_ring_errors{instance="db1"}', values: '1x600'}
      - {series: 'hadb_fit{instance="db2"}', values: '0x600'}
      - {series: 'hadb_serving{instance="db1"}', values: '0x600'}
      - {series: 'hadb_service_ok{instance="db1"}', values: '0x600'}
      - {series: 'hadb_database_here{instance="db1"}', values: '1x600'}
      - {series: 'hadb_paths_failed{instance="db1"}', values: '2x600'}
      - {series: 'node_filesystem_avail_bytes{instance="db1",mountpoint="/dbmnt"}', values: '5x600'}
      - {series: 'node_filesystem_size_bytes{instance="db1",mountpoint="/dbmnt"}', values: '100x600'}
      - {series: 'hadb_backup_timestamp_seconds{job="node"}', values: '0x600'}
      - {series: 'hadb_archive_timestamp_seconds{job="node"}', values: '0x600'}
      - {series: 'hadb_backup_ok', values: '0x600'}
      - {series: 'hadb_serving{instance="db2"}', values: '0x100'}
      - {series: 'up{instance="db1"}', values: '1x600'}
      - {series: 'up{instance="db2"}', values: '1x600'}
      - {series: 'hadb_certificate_end_timestamp_seconds{instance="db1"}', values: '864000x600'}
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 48h
        exp_samples:
          - {labels: '{alertname="DatabaseActionFailed"}', value: 1}
          - {labels: '{alertname="DatabaseArchiveLag"}', value: 1}
          - {labels: '{alertname="DatabaseBackupFault"}', value: 1}
          - {labels: '{alertname="DatabaseBackupLate"}', value: 1}
          - {labels: '{alertname="DatabaseCannotMove"}', value: 1}
          - {labels: '{alertname="DatabaseCertificateExpires"}', value: 1}
          - {labels: '{alertname="DatabaseDown"}', value: 1}
          - {labels: '{alertname="DatabaseMonitorStopped"}', value: 1}
          - {labels: '{alertname="DatabaseNotServing"}', value: 1}
          - {labels: '{alertname="DatabaseServiceFault"}', value: 1}
          - {labels: '{alertname="DatabaseFencingFails"}', value: 1}
          - {labels: '{alertname="DatabaseHeartbeatLost"}', value: 1}
          - {labels: '{alertname="DatabaseMayNotMove"}', value: 1}
          - {labels: '{alertname="DatabaseNodeAway"}', value: 1}
          - {labels: '{alertname="DatabaseNodeInStandby"}', value: 1}
          - {labels: '{alertname="DatabasePathLost"}', value: 1}
          - {labels: '{alertname="DatabaseVolumeFull"}', value: 1}

  - name: one of two clusters loses both nodes
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="db",instance="a1:9100",cluster="a"}', values: '1x30'}
      - {series: 'up{job="db",instance="a1:9100"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="a2:9100",cluster="a"}', values: '0x30'}
      - {series: 'up{job="db",instance="a2:9100"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="b"}', values: '1x3 stale'}
      - {series: 'up{job="db",instance="b1:9100"}', values: '1x3 0x26'}
      - {series: 'up{job="db",instance="b1:9664"}', values: '1x3 0x26'}
      - {series: 'hadb_serving{job="db",instance="b2:9100",cluster="b"}', values: '0x3 stale'}
      - {series: 'up{job="db",instance="b2:9100"}', values: '1x3 0x26'}
      - {series: 'up{job="db",instance="b2:9664"}', values: '1x3 0x26'}
      - {series: 'up{job="db",instance="web:9100"}', values: '0x30'}
    promql_expr_test:
      - expr: &firing group without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DatabaseClusterSilent",severity="critical",job="db",cluster="b"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="b",instance="b1:9100"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="b",instance="b1:9664"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="b",instance="b2:9100"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="b",instance="b2:9664"}', value: 1}

  - name: one of two clusters does not serve
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="db",instance="a1:9100",cluster="a"}', values: '1x30'}
      - {series: 'up{job="db",instance="a1:9100"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="a2:9100",cluster="a"}', values: '0x30'}
      - {series: 'up{job="db",instance="a2:9100"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="b"}', values: '0x30'}
      - {series: 'up{job="db",instance="b1:9100"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="b2:9100",cluster="b"}', values: '0x30'}
      - {series: 'up{job="db",instance="b2:9100"}', values: '1x30'}
      - {series: 'ha_cluster_pacemaker_resources{job="db",instance="b1:9664",resource="db-server",status="active"}', values: '0x30'}
      - {series: 'ha_cluster_pacemaker_resources{job="db",instance="c1:9664",resource="db-server",status="active"}', values: '0x30'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DatabaseNotServing",severity="critical",job="db",cluster="b"}', value: 1}
          - {labels: '{alertname="DatabaseDown",severity="critical",cluster="b",instance="b1:9664"}', value: 1}
          - {labels: '{alertname="DatabaseDown",severity="critical",cluster="unknown",instance="c1:9664"}', value: 1}

  - name: one of two clusters has late backups
    interval: 5m
    input_series:
      - {series: 'hadb_backup_timestamp_seconds{job="db",instance="a1:9100",cluster="a"}', values: '0+300x450'}
      - {series: 'hadb_backup_timestamp_seconds{job="db",instance="b1:9100",cluster="b"}', values: '0x450'}
      - {series: 'hadb_archive_timestamp_seconds{job="db",instance="a1:9100",cluster="a"}', values: '0+300x450'}
      - {series: 'hadb_archive_timestamp_seconds{job="db",instance="b1:9100",cluster="b"}', values: '0x450'}
    promql_expr_test:
      - expr: *firing
        eval_time: 37h
        exp_samples:
          - {labels: '{alertname="DatabaseBackupLate",severity="warning",job="db",cluster="b"}', value: 1}
          - {labels: '{alertname="DatabaseArchiveLag",severity="warning",job="db",cluster="b"}', value: 1}

  - name: one exporter is silent, on either port
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="db",instance="a1:9100",cluster="a"}', values: '1x30'}
      - {series: 'up{job="db",instance="a1:9100"}', values: '1x30'}
      - {series: 'up{job="db",instance="a1:9664"}', values: '1x3 0x26'}
      - {series: 'hadb_serving{job="db",instance="a2:9100",cluster="a"}', values: '0x30'}
      - {series: 'up{job="db",instance="a2:9100"}', values: '1x30'}
      - {series: 'up{job="db",instance="a2:9664"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="b"}', values: '1x30'}
      - {series: 'up{job="db",instance="b1:9100"}', values: '1x30'}
      - {series: 'up{job="db",instance="b1:9664"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="b2:9100",cluster="b"}', values: '0x3 stale'}
      - {series: 'up{job="db",instance="b2:9100"}', values: '1x3 0x26'}
      - {series: 'up{job="db",instance="b2:9664"}', values: '1x30'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="a",instance="a1:9664"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="b",instance="b2:9100"}', value: 1}

  - name: dead targets and a stopped monitor alert for longer than a week, until the targets are removed
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="db",instance="a1:9100",cluster="a"}', values: '1x2400'}
      - {series: 'up{job="db",instance="a1:9100"}', values: '1x2400'}
      - {series: 'hadb_serving{job="db",instance="a2:9100",cluster="a"}', values: '0x3 stale'}
      - {series: 'up{job="db",instance="a2:9100"}', values: '1x2400'}
      - {series: 'ha_cluster_pacemaker_nodes{job="db",instance="a2:9664",node="a2",status="online"}', values: '1x2400'}
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="b"}', values: '1x3 stale'}
      - {series: 'up{job="db",instance="b1:9100"}', values: '1x3 0x2350 stale'}
    promql_expr_test:
      - expr: *firing
        eval_time: 8d2h
        exp_samples:
          - {labels: '{alertname="DatabaseClusterSilent",severity="critical",job="db",cluster="b"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="b",instance="b1:9100"}', value: 1}
          - {labels: '{alertname="DatabaseMonitorStopped",severity="warning",job="db",cluster="a",instance="a2:9100"}', value: 1}
      - expr: *firing
        eval_time: 8d6h
        exp_samples:
          - {labels: '{alertname="DatabaseMonitorStopped",severity="warning",job="db",cluster="a",instance="a2:9100"}', value: 1}

  - name: a cluster whose targets vanish with it alerts for a week
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="b"}', values: '1x3 stale'}
      - {series: 'up{job="db",instance="b1:9100"}', values: '1x3 stale'}
    promql_expr_test:
      - expr: *firing
        eval_time: 7d
        exp_samples:
          - {labels: '{alertname="DatabaseClusterSilent",severity="critical",job="db",cluster="b"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="b",instance="b1:9100"}', value: 1}
      - expr: *firing
        eval_time: 7d1h
        exp_samples: []

  - name: an upgrade adds the label, and nothing is missed
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="db",instance="a1:9100"}', values: '1x3 stale'}
      - {series: 'hadb_serving{job="db",instance="a1:9100",cluster="a"}', values: '_x4 1x26'}
      - {series: 'up{job="db",instance="a1:9100"}', values: '1x30'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples: []

  - name: the targets have a label cluster of their own
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="db",instance="a1:9100",cluster="prod",exported_cluster="a"}', values: '1x30'}
      - {series: 'up{job="db",instance="a1:9100",cluster="prod"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="prod",exported_cluster="b"}', values: '0x30'}
      - {series: 'up{job="db",instance="b1:9100",cluster="prod"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="c1:9100",cluster="prod",exported_cluster="c",vip="10.0.3.50"}', values: '1x3 stale'}
      - {series: 'up{job="db",instance="c1:9100",cluster="prod"}', values: '1x3 0x26'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DatabaseNotServing",severity="critical",job="db",cluster="prod",exported_cluster="b"}', value: 1}
          - {labels: '{alertname="DatabaseClusterSilent",severity="critical",job="db",cluster="prod",exported_cluster="c",vip="10.0.3.50"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="prod",instance="c1:9100"}', value: 1}
    alert_rule_test:
      - alertname: DatabaseClusterSilent
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: critical, job: db, cluster: prod, exported_cluster: c, vip: 10.0.3.50}
            exp_annotations: {summary: "No node of c at 10.0.3.50 reports: both may be dead", remedy: salt-run hadb.status}

  - name: two clusters of one name are told apart by their jobs
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="other",instance="a1:9100",cluster="b"}', values: '1x30'}
      - {series: 'up{job="other",instance="a1:9100"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="b"}', values: '0x30'}
      - {series: 'up{job="db",instance="b1:9100"}', values: '1x30'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DatabaseNotServing",severity="critical",job="db",cluster="b"}', value: 1}

  - name: three clusters with the default name in one job, of which one is dead and one does not serve
    interval: 5m
    input_series:
      - {series: 'hadb_serving{job="db",instance="a1:9100",cluster="nova-db",vip="10.0.1.50"}', values: '1x30'}
      - {series: 'hadb_archive_timestamp_seconds{job="db",instance="a1:9100",cluster="nova-db",vip="10.0.1.50"}', values: '0+300x30'}
      - {series: 'hadb_backup_timestamp_seconds{job="db",instance="a1:9100",cluster="nova-db",vip="10.0.1.50"}', values: '0x30'}
      - {series: 'up{job="db",instance="a1:9100"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="b1:9100",cluster="nova-db",vip="10.0.2.50"}', values: '0x30'}
      - {series: 'hadb_archive_timestamp_seconds{job="db",instance="b1:9100",cluster="nova-db",vip="10.0.2.50"}', values: '0x30'}
      - {series: 'hadb_backup_timestamp_seconds{job="db",instance="b1:9100",cluster="nova-db",vip="10.0.2.50"}', values: '-200000x30'}
      - {series: 'up{job="db",instance="b1:9100"}', values: '1x30'}
      - {series: 'hadb_serving{job="db",instance="c1:9100",cluster="nova-db",vip="10.0.3.50"}', values: '1x3 stale'}
      - {series: 'up{job="db",instance="c1:9100"}', values: '1x3 0x26'}
    promql_expr_test:
      - expr: *firing
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="DatabaseNotServing",severity="critical",job="db",cluster="nova-db",vip="10.0.2.50"}', value: 1}
          - {labels: '{alertname="DatabaseArchiveLag",severity="warning",job="db",cluster="nova-db",vip="10.0.2.50"}', value: 1}
          - {labels: '{alertname="DatabaseBackupLate",severity="warning",job="db",cluster="nova-db",vip="10.0.2.50"}', value: 1}
          - {labels: '{alertname="DatabaseClusterSilent",severity="critical",job="db",cluster="nova-db",vip="10.0.3.50"}', value: 1}
          - {labels: '{alertname="DatabaseExporterSilent",severity="warning",job="db",cluster="nova-db",instance="c1:9100"}', value: 1}
    alert_rule_test:
      - alertname: DatabaseClusterSilent
        eval_time: 1h
        exp_alerts:
          - exp_labels: {severity: critical, job: db, cluster: nova-db, vip: 10.0.3.50}
            exp_annotations: {summary: "No node of nova-db at 10.0.3.50 reports: both may be dead", remedy: salt-run hadb.status}

  - name: clients wait, for one reason after the other; another finding does not page
    interval: 5m
    input_series:
      - {series: 'hadb_finding{job="db",instance="a1:9100",cluster="a",code="rows-blocked",severity="warning"}', values: '1 stale'}
      - {series: 'hadb_finding{job="db",instance="a1:9100",cluster="a",code="connections-full",severity="warning"}', values: '_ 1 stale'}
      - {series: 'hadb_finding{job="db",instance="b1:9100",cluster="b",code="path-lost",severity="warning"}', values: '1x3'}
    promql_expr_test:
      - {expr: *firing, eval_time: 0m, exp_samples: []}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="DatabaseClientsWait",severity="critical",job="db",cluster="a",instance="a1:9100"}', value: 1}
      - {expr: *firing, eval_time: 10m, exp_samples: []}

  - name: two sites take writes; a standby that is behind does not page
    interval: 5m
    input_series:
      - {series: 'hadb_finding{job="db",instance="a1:9100",cluster="a",code="two-writers",severity="warning"}', values: '1x3'}
      - {series: 'hadb_finding{job="db",instance="b1:9100",cluster="b",code="standby-behind",severity="warning"}', values: '1x3'}
    promql_expr_test:
      - {expr: *firing, eval_time: 0m, exp_samples: []}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="DatabaseSitesDisagree",severity="critical",job="db",cluster="a",instance="a1:9100"}', value: 1}
