# Alert rules for Prometheus; docs/howto/monitoring.md says where their metrics come from.
# Where a target has a label `cluster` of its own, Prometheus renames hadb's to `exported_cluster`.
# The label `vip` keeps clusters of one name apart.
groups:
  - name: hadb
    rules:
      # When each node last reported. A dead node has no metrics, and `up` does not say whose node it was.
      # The rule reads its own result, so that no alert ends only because the fault is old: a node is kept for a week,
      # and beyond that while one of its exporters is down or its Pacemaker runs. The ranges bridge a time in which
      # Prometheus itself was down; 15 days is its default retention.
      # `hadb_host` is `instance` without the port, which the exporters of a node share. `topk` drops earlier labels.
      - record: hadb:last_seen:timestamp_seconds
        expr: >-
          topk by (job, instance) (1,
            label_replace(timestamp(hadb_serving), "hadb_host", "$1", "instance", "(.+?)(:[0-9]+)?")
            or last_over_time(hadb:last_seen:timestamp_seconds[7d]) > time() - 7 * 86400
            or last_over_time(hadb:last_seen:timestamp_seconds[15d]) and on (hadb_host)
              label_replace(up == 0 or ha_cluster_pacemaker_nodes{status="online"}, "hadb_host", "$1", "instance", "(.+?)(:[0-9]+)?")
          )

      - alert: DatabaseClusterSilent
        expr: >-
          group by (job, cluster, exported_cluster, vip) (hadb:last_seen:timestamp_seconds)
          unless group by (job, cluster, exported_cluster, vip) (hadb_serving)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ or $labels.exported_cluster $labels.cluster }} at {{ $labels.vip }} reports: both may be dead"
          remedy: salt-run hadb.status

      - alert: DatabaseExporterSilent
        # The second half is for a target that service discovery has dropped.
        expr: >-
          group without (hadb_host) (
            label_replace(up == 0, "hadb_host", "$1", "instance", "(.+?)(:[0-9]+)?")
              and on (hadb_host) hadb:last_seen:timestamp_seconds
            or hadb:last_seen:timestamp_seconds unless on (job, instance) up
          )
        for: 5m
        labels:
          severity: warning
          # For metrics that are not hadb's. No join: that would drop the alert of a node whose cluster is unknown.
          cluster: &cluster_of_host >-
            {{- if $labels.cluster }}{{ $labels.cluster }}{{ else }}
            {{- $host := reReplaceAll ":[0-9]+$" "" $labels.instance }}
            {{- with printf "hadb:last_seen:timestamp_seconds{hadb_host=%q}" $host | query }}
            {{- . | first | label "cluster" }}{{ else }}unknown{{ end }}{{ end }}
        annotations:
          summary: "{{ $labels.instance }} does not answer: the faults that it would report raise no alert"
          remedy: systemctl status 'prometheus-*-exporter'

      - alert: DatabaseDown
        expr: sum by (instance, cluster) (ha_cluster_pacemaker_resources{resource="db-server",status="active"}) == 0
        for: 2m
        labels: {severity: critical, cluster: *cluster_of_host}
        annotations:
          summary: The database runs on neither node, says {{ $labels.instance }}
          remedy: salt-run hadb.status

      - alert: DatabaseNotServing
        expr: max by (job, cluster, exported_cluster, vip) (hadb_serving) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No node of {{ or $labels.exported_cluster $labels.cluster }} at {{ $labels.vip }} serves the database's clients
          remedy: salt-run hadb.status

      - alert: DatabaseSitesDisagree
        expr: group without (code, severity) (hadb_finding{code=~"two-writers|no-writer"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ or $labels.exported_cluster $labels.cluster }} and its other site both take writes, or neither does"
          remedy: salt-run hadb.status

      - alert: DatabaseClientsWait
        # Without the code, so that one cause that follows another does not start the five minutes anew.
        expr: group without (code, severity) (hadb_finding{code=~"writes-blocked|rows-blocked|disk-slow|connections-full"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Clients of {{ or $labels.exported_cluster $labels.cluster }} at {{ $labels.vip }} wait for a lock, a connection or the disk
          remedy: salt-run hadb.status

      - alert: DatabaseServiceFault
        expr: hadb_service_ok == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a finding; hadb_finding has its code"
          remedy: salt-run hadb.status

      - alert: DatabaseMonitorStopped
        # A monitor that stops takes its metrics along.
        expr: >-
          group without (hadb_host) (hadb:last_seen:timestamp_seconds unless on (job, instance) hadb_serving)
          and on (job, instance) up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "hadb-monitor does not run on {{ $labels.instance }}: lost LUNs or a lost client network move nothing"
          remedy: systemctl status hadb-monitor

      - alert: DatabaseCertificateExpires
        expr: hadb_certificate_end_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: The server's certificate on {{ $labels.instance }} expires within two weeks
          remedy: docs/howto/tls.md

      - alert: DatabaseCannotMove
        expr: hadb_fit == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not run the database"
          remedy: salt-run hadb.status

      - alert: DatabaseMayNotMove
        expr: ha_cluster_pacemaker_location_constraints{constraint=~"cli-ban-.+"}
        for: 1h
        labels: {severity: warning, cluster: *cluster_of_host}
        annotations:
          summary: "{{ $labels.resource }} is banned from {{ $labels.node }}"
          remedy: crm resource clear db

      - alert: DatabaseNodeAway
        expr: ha_cluster_pacemaker_nodes{status="online"} == 0
        for: 10m
        labels: {severity: warning, cluster: *cluster_of_host}
        annotations:
          summary: "{{ $labels.node }} is not in the cluster"
          remedy: salt-run hadb.status

      - alert: DatabaseNodeInStandby
        expr: ha_cluster_pacemaker_nodes{status="standby"} == 1
        for: 12h
        labels: {severity: warning, cluster: *cluster_of_host}
        annotations:
          summary: "{{ $labels.node }} is in standby since half a day: nothing can move there"
          remedy: salt-run hadb.maintain {{ $labels.node }} done=True

      - alert: DatabaseFencingFails
        # A node in standby cannot fence either, which somebody wanted.
        expr: >-
          sum by (instance, cluster, resource) (ha_cluster_pacemaker_resources{resource=~"fence-.+",status="active"}) == 0
          unless on (instance) ha_cluster_pacemaker_nodes{status="standby"} == 1
        for: 5m
        labels: {severity: critical, cluster: *cluster_of_host}
        annotations:
          summary: "{{ $labels.resource }} does not stand ready: after a failure nothing takes over"
          remedy: salt-run hadb.status

      - alert: DatabaseActionFailed
        expr: ha_cluster_pacemaker_fail_count > 0
        for: 15m
        labels: {severity: warning, cluster: *cluster_of_host}
        annotations:
          summary: "{{ $labels.resource }} has failed on {{ $labels.node }}"
          remedy: salt-run hadb.why

      - alert: DatabaseHeartbeatLost
        expr: ha_cluster_corosync_ring_errors > 0
        for: 5m
        labels: {severity: warning, cluster: *cluster_of_host}
        annotations:
          summary: "{{ $labels.instance }} has lost a heartbeat link"
          remedy: corosync-cfgtool -s

      - alert: DatabasePathLost
        expr: hadb_paths_failed > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost {{ $value }} paths to its LUNs"
          remedy: multipath -ll

      - alert: DatabaseVolumeFull
        expr: node_filesystem_avail_bytes / node_filesystem_size_bytes < 0.1 and on (instance) hadb_database_here == 1
        for: 10m
        labels: {severity: warning, cluster: *cluster_of_host}
        annotations:
          summary: "{{ $labels.mountpoint }} of {{ $labels.instance }} is nearly full"
          remedy: docs/howto/grow.md

      - alert: DatabaseBackupLate
        expr: time() - max by (job, cluster, exported_cluster, vip) (hadb_backup_timestamp_seconds) > 36 * 3600
        labels: {severity: warning}
        annotations:
          summary: The last backup of {{ or $labels.exported_cluster $labels.cluster }} at {{ $labels.vip }} that a server could start from is older than 36 hours
          remedy: salt-run hadb.backup

      - alert: DatabaseBackupFault
        expr: hadb_backup_ok == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A backup has failed or is missing, or the binlog archive does not reach the present
          remedy: salt-run hadb.status

      - alert: DatabaseArchiveLag
        expr: time() - max by (job, cluster, exported_cluster, vip) (hadb_archive_timestamp_seconds) > 600
        labels: {severity: warning}
        annotations:
          summary: No binlog of {{ or $labels.exported_cluster $labels.cluster }} at {{ $labels.vip }} has been archived for ten minutes
          remedy: salt-run hadb.status
