-- Slots, those who read them, origins and subscriptions.

CREATE VIEW pg_replication_slots AS
SELECT s.slot_name, s.plugin, s.slot_type, s.datoid, d.datname AS database, s.temporary, s.active, s.active_pid, s.xmin, s.catalog_xmin,
       s.restart_lsn, s.confirmed_flush_lsn, s.wal_status, s.safe_wal_size, s.two_phase
FROM pg_get_replication_slots() s LEFT JOIN pg_database d ON d.oid = s.datoid;

CREATE VIEW pg_stat_replication_slots AS
SELECT t.slot_name, t.spill_txns, t.spill_count, t.spill_bytes, t.stream_txns, t.stream_count, t.stream_bytes, t.total_txns, t.total_bytes, t.stats_reset
FROM pg_get_replication_slots() s, pg_stat_get_replication_slot(s.slot_name::text) t;

CREATE VIEW pg_stat_replication AS
SELECT a.pid, a.usesysid, r.rolname AS usename, a.application_name, a.client_addr, a.client_hostname, a.client_port, a.backend_start, a.backend_xmin,
       w.state, w.sent_lsn, w.write_lsn, w.flush_lsn, w.replay_lsn, w.write_lag, w.flush_lag, w.replay_lag, w.sync_priority, w.sync_state, w.reply_time
FROM pg_stat_get_wal_senders() w
     JOIN pg_stat_get_activity(NULL) a ON a.pid = w.pid
     LEFT JOIN pg_authid r ON r.oid = a.usesysid;

-- A follower of a cluster. Its process has the leader as its client, and changes its state with each message.
CREATE VIEW pg_stat_wal_receiver AS
SELECT a.pid, 'streaming'::text AS status, NULL::pg_lsn AS receive_start_lsn, 1 AS receive_start_tli, r.lsn AS written_lsn, r.lsn AS flushed_lsn,
       1 AS received_tli, a.state_change AS last_msg_send_time, a.state_change AS last_msg_receipt_time, r.lsn AS latest_end_lsn,
       a.state_change AS latest_end_time, NULL::text AS slot_name, r.host AS sender_host, a.client_port AS sender_port,
       'host=' || r.host || ' port=' || a.client_port AS conninfo
FROM pg_stat_get_activity(NULL) a, LATERAL (SELECT pg_last_wal_receive_lsn(), coalesce(a.client_hostname, host(a.client_addr))) r(lsn, host)
WHERE a.backend_type = 'walreceiver';

CREATE VIEW pg_replication_origin_status AS
SELECT o.local_id, o.external_id, o.remote_lsn, o.local_lsn FROM pg_show_replication_origin_status() o;

CREATE VIEW pg_stat_subscription AS
SELECT s.oid AS subid, s.subname, w.pid, w.relid, w.received_lsn, w.last_msg_send_time, w.last_msg_receipt_time, w.latest_end_lsn, w.latest_end_time
FROM pg_subscription s LEFT JOIN pg_stat_get_subscription(NULL) w(subid, relid, pid, received_lsn, last_msg_send_time, last_msg_receipt_time, latest_end_lsn, latest_end_time) ON w.subid = s.oid;

CREATE VIEW pg_stat_subscription_stats AS
SELECT t.subid, s.subname, t.apply_error_count, t.sync_error_count, t.stats_reset
FROM pg_subscription s, pg_stat_get_subscription_stats(s.oid) t;
