#!/usr/bin/env bash
# CLIENTS (8) clients each send, read and delete messages in three transactions, against pgmq on PostgreSQL 15: one message at a time,
# then ten. SECONDS_EACH (10). SOURCE is a checkout of pgmq/pgmq v1.5.1; without it one is cloned.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
if [ -z "${SOURCE:-}" ]; then
  SOURCE=$dir/source
  git clone -q --depth 1 --branch v1.5.1 https://github.com/pgmq/pgmq "$SOURCE"
fi
sql "$pg_port" -f "$SOURCE/pgmq-extension/sql/pgmq.sql"
sql "$dp_port" -c 'CREATE EXTENSION pgmq'
message="'{\"order\": 12345, \"state\": \"paid\"}'::jsonb"
cat >"$dir/1.sql" <<SQL
SELECT pgmq.send('q1', $message);
SELECT msg_id AS id, message FROM pgmq.read('q1', 30, 1) \gset
SELECT pgmq.delete('q1', :id::bigint);
SQL
cat >"$dir/10.sql" <<SQL
SELECT pgmq.send_batch('q10', array_fill($message, '{10}'));
SELECT array_agg(msg_id) AS ids, jsonb_agg(message) FROM pgmq.read('q10', 30, 10) \gset
SELECT pgmq.delete('q10', :ids::bigint[]);
SQL
for batch in 1 10; do
  for port in "$pg_port" "$dp_port"; do
    sql "$port" -c "SELECT pgmq.create('q$batch')" -c "SELECT pgmq.send_batch('q$batch', array_fill($message, '{10000}'))" -c ANALYZE >/dev/null
    pgbench -n -M prepared -h "$dir" -p "$port" -U postgres -c "${CLIENTS:-8}" -T "${SECONDS_EACH:-10}" -f "$dir/$batch.sql" postgres
  done | awk -v batch="$batch" '/^tps/ { rate[++n] = $3 * batch }
    END { printf "batches of %d: PostgreSQL %d messages/s, Datapunk %d, ratio %.2f\n", batch, rate[1], rate[2], rate[2] / rate[1] }'
done
