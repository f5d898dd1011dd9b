# Prometheus alert rules. They expect one scrape job for each cluster.
groups:
  - name: datapunk
    rules:
      - alert: DatapunkDown
        expr: (up == 0 or pg_up == 0) and on (job, instance) last_over_time(datapunk_storage_used_bytes[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Run datapunk status, and read the log of the node.
      - alert: DatapunkNoLeader
        expr: datapunk_raft_has_leader == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: Writes need a majority of the voters. Start the missing nodes.
      - alert: DatapunkVoterDown
        expr: min without (instance) (datapunk_quorum_alive_voters < datapunk_quorum_voters)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Only {{ $value }} voters answer"
          description: datapunk.nodes shows which node to start or replace.
      - alert: DatapunkFrequentElections
        expr: changes(datapunk_raft_term[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees frequent elections"
          description: Check the network between the nodes, and their disks.
      - alert: DatapunkReplicationLag
        expr: datapunk_raft_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports a lag of {{ $value }} entries"
          description: datapunk.nodes shows the node that is behind.
      - alert: DatapunkCorruption
        expr: datapunk_health_state{check="corruption"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has damaged files"
          description: datapunk.corruption says what is affected and what to do.
      - alert: DatapunkHealthFailing
        expr: datapunk_health_state{check!="corruption"} == 2
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The check {{ $labels.check }} fails on {{ $labels.instance }}"
          description: datapunk.health has the cause and the remedy.
      - alert: DatapunkHealthWarning
        expr: datapunk_health_state == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The check {{ $labels.check }} warns on {{ $labels.instance }}"
          description: datapunk.health has the cause and the remedy.
      - alert: DatapunkDiskFilling
        expr: datapunk_storage_free_bytes / datapunk_storage_capacity_bytes < 0.3 and predict_linear(datapunk_storage_free_bytes[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          description: Enlarge it, or drop data and unused replication slots.
      - alert: DatapunkCompactionBehind
        expr: datapunk_storage_read_amplification > 25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Compaction does not keep up on {{ $labels.instance }}"
          description: Write more slowly, or use a faster disk.
      - alert: DatapunkArchiveBehind
        expr: time() - max without (instance) (datapunk_archive_through_timestamp_seconds) > 900
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The archive is {{ $value | humanizeDuration }} behind"
          description: datapunk.archive_status has the error.
      - alert: DatapunkTooManyConnections
        expr: datapunk_sessions_open > 0.9 * sum without (server) (pg_settings_max_connections)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is near max_connections"
          description: Raise it, or use smaller connection pools.
      - alert: DatapunkLongTransaction
        expr: pg_stat_activity_max_tx_duration > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A transaction in {{ $labels.datname }} is over an hour old"
          description: It holds back garbage collection. Find it in pg_stat_activity.
      - alert: DatapunkDeadlocks
        expr: increase(pg_stat_database_deadlocks[5m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "Deadlocks in {{ $labels.datname }}"
          description: The server log has the statements. Lock rows in a consistent order.
      - alert: DatapunkSlotBehind
        expr: max without (instance, server) (pg_replication_slots_pg_wal_lsn_diff) > 10 * 2^30
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Slot {{ $labels.slot_name }} retains {{ $value | humanize1024 }}B"
          description: Start its consumer, or drop the slot.
      - alert: DatapunkJobFailed
        expr: max without (instance) (max_over_time(datapunk_jobs_failed[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A job of {{ $labels.extension }} in {{ $labels.datname }} has failed"
          description: datapunk.job_runs has the error.
      - alert: DatapunkPipelineFailing
        expr: max without (instance) (datapunk_pipeline_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} fails"
          description: datapunk.pipelines has the error.
      - alert: DatapunkSinkFailing
        expr: max without (instance) (datapunk_sink_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Sink {{ $labels.sink }} fails"
          description: datapunk.sinks has the error.
      - alert: DatapunkMetricsIncomplete
        expr: pg_scrape_collector_success == 0 and on (job, instance) datapunk_storage_used_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The collector {{ $labels.collector }} fails on {{ $labels.instance }}"
          description: The server log has the error.
