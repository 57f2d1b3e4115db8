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
      - {series: 'hadb_service_ok{instance="db2"}', values: '1x100'}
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
