-- There is no physical standby whose recovery could conflict with a slot, or to which a slot could be synchronized.
CREATE VIEW pg_replication_slots AS
SELECT *, false AS conflicting, CASE wal_status WHEN 'lost' THEN 'wal_removed' END AS invalidation_reason, false AS synced
FROM previous JOIN pg_get_replication_slot_times() USING (slot_name);

-- A subscription has one worker, which also copies its tables.
CREATE VIEW pg_stat_subscription AS
SELECT *, CASE WHEN relid IS NOT NULL THEN 'table synchronization' WHEN pid IS NOT NULL THEN 'apply' END AS worker_type, NULL AS leader_pid
FROM previous;
