#!/usr/bin/env bash
# CLIENTS (5000) pgbench clients connected directly to a node, and through PgBouncer in transaction mode to
# PostgreSQL 15, for DURATION (60) seconds each; the rates are those of the last third, when all sessions have their plans.
# RUNS lists pgbench's scripts, each with the node's memory. Then 10,000 sessions at once in 2 GB, each with its own setting, prepared statement,
# advisory lock and LISTEN.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian pgbouncer
ulimit -n 12000
export PGDATABASE=postgres
pg_options="-c shared_buffers=256MB" pool_port=5493
. bench/servers.sh
cat >"$dir/pool.ini" <<END
[databases]
postgres = host=$dir port=$pg_port user=postgres
[pgbouncer]
listen_port = $pool_port
unix_socket_dir = $dir
auth_type = any
pool_mode = transaction
default_pool_size = 20
max_client_conn = 11000
log_connections = 0
log_disconnections = 0
logfile = $dir/pool.log
pidfile = $dir/pool.pid
END
"${as[@]}" prlimit --nofile=12000 /usr/sbin/pgbouncer -q -d "$dir/pool.ini"
trap 'kill "$(cat "$dir/pool.pid")"; stop' EXIT
configure() { sql "$dp_port" -o /dev/null -c "ALTER SYSTEM SET $1" -c "SELECT pg_reload_conf()"; }
configure "max_connections = 11000"
bench() { "$pg/pgbench" -h "$dir" -U postgres -p "$@"; }
for port in "$pg_port" "$dp_port"; do bench "$port" -q -i -s 10 2>/dev/null; done

# A thread of pgbench polls all its clients for each result, so it gets few.
rate() {
  bench "$1" -n -b "$2" -c "${CLIENTS:-5000}" -j 100 -T "${DURATION:-60}" -P $((${DURATION:-60} / 3)) 2>&1 |
    awk '/error/ { print >"/dev/stderr" } /^progress/ && ++n == 3 { last = $4 } /^tps/ { print last + 0, $3 }'
}
peak() { awk '/^VmHWM/ { printf "%d", $2 / 1024 }' "/proc/$node/status"; }
for run in ${RUNS:-select-only:1000MB tpcb-like:2GB}; do
  script=${run%:*}
  configure "datapunk.memory = '${run#*:}'"
  echo "$script $(rate "$pool_port" $script) $(rate "$dp_port" $script) $(peak)" |
    awk '{ printf "%-12s PgBouncer %6.0f/s  Datapunk %6.0f/s  ratio %.2f (whole run %.2f)  peak RSS %d MB\n", $1, $2, $4, $4 / $2, $5 / $3, $6 }'
done

configure "datapunk.memory = '2GB'"
configure "datapunk.max_active_statements = 64"
sql "$dp_port" -c "CREATE ROLE app LOGIN"
cat >"$dir/session.sql" <<'END'
SET app.client = :client_id;
PREPARE mine AS SELECT 1 / (current_setting('app.client')::int = :client_id AND pg_advisory_unlock(:client_id))::int;
SELECT pg_advisory_lock(:client_id);
LISTEN channel_:client_id;
\sleep 5 s
EXECUTE mine;
SELECT 1 / count(*) FROM pg_listening_channels() c WHERE c = 'channel_:client_id';
END
bench "$dp_port" -U app -n -f "$dir/session.sql" -c 10000 -j 100 -t 1 | grep processed
echo "peak RSS $(peak) MB"
