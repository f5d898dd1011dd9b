#!/usr/bin/env bash
# Resource control under pgbench: the rate that a limit of 50 statements a second gives, and the latency of tpcb-like transactions alone,
# beside eight heavy queries in a group with a fifth of the processors, and beside them without a group.
# SECONDS_EACH (8), ROUNDS (2), CLIENTS (4), SCALE (10), PORT (5492), DATAPUNK (bin/datapunk).
set -euo pipefail
cd "$(dirname "$0")/.."
each=${SECONDS_EACH:-8} dir=$(mktemp -d)
export PGHOST=127.0.0.1 PGPORT=${PORT:-5492} PGUSER=postgres PGDATABASE=postgres
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "$PGHOST:$PGPORT" 2>"$dir/log" >&2 &
node=$!
trap 'kill $node; wait; rm -rf "$dir"' EXIT
for _ in $(seq 100); do pg_isready -q && break; sleep 0.1; done
kill -0 "$node"
sql() { psql -X -qAt -v ON_ERROR_STOP=1 -c "$1"; }
pgbench -i -q -s "${SCALE:-10}" 2>/dev/null
sql "CREATE ROLE app LOGIN; CREATE ROLE bi LOGIN IN ROLE pg_read_all_data; ALTER ROLE app SET datapunk.max_qps = 50"

echo 'SELECT 1' >"$dir/one.sql"
pgbench -n -U app -c 8 -T 10 -f "$dir/one.sql" |
  awk '/^tps/ { printf "a limit of 50 statements a second gives %.1f\n", $3; exit $3 < 47.5 || $3 > 52.5 }'
sql "DROP ROLE app"

heavy=(
  "SELECT count(*) FROM pgbench_accounts WHERE md5(aid::text) LIKE '%abc%'"
  "SELECT count(*) FROM pgbench_accounts a JOIN pgbench_accounts b ON a.aid + 1 = b.aid * 2"
  "SELECT aid FROM pgbench_accounts ORDER BY hashint4(aid) OFFSET 900000 LIMIT 1"
  "DO 'DECLARE n int8 := 0; BEGIN FOR i IN 1..5000000 LOOP n := n + i; END LOOP; END'"
)
start_heavy() {
  clients=()
  for i in "${!heavy[@]}"; do
    echo "${heavy[i]}" >"$dir/heavy$i.sql"
    pgbench -n -U bi -c 2 -T 600 -f "$dir/heavy$i.sql" >/dev/null 2>&1 &
    clients+=($!)
  done
  sleep 1
}
stop_heavy() {
  [ "$(sql "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = 'bi'")" = 8 ] ||
    { echo 'a heavy query has failed'; exit 1; }
  wait "${clients[@]}" || true
}
measure() { pgbench -n -M prepared -c "${CLIENTS:-4}" -T "$each" -l --log-prefix "$dir/$1" >/dev/null; }
used() { sql "SELECT extract(epoch FROM now()) || ' ' || sum(cpu_seconds) FROM datapunk.resource_usage WHERE resource_group = 'bi'"; }

each=2 measure warm
for _ in $(seq "${ROUNDS:-2}"); do
  measure solo
  sql "SELECT datapunk.create_resource_group('bi', cpu_share => 20); ALTER ROLE bi SET datapunk.resource_group = bi" >/dev/null
  start_heavy
  first=$(used) && sleep 1 && second=$(used)
  measure grouped
  echo "$first $second $(used)" |
    awk '{ printf "the group uses %.2f processors alone, and %.2f beside pgbench\n", ($4 - $2) / ($3 - $1), ($6 - $4) / ($5 - $3) }'
  sql "ALTER ROLE bi RESET ALL; SELECT datapunk.drop_resource_group('bi')" >/dev/null
  measure ungrouped
  stop_heavy
done

printf '%-10s %8s %8s %8s %12s\n' '' tps 'p50 ms' 'p99 ms' 'p99 / solo'
for run in solo grouped ungrouped; do
  cut -d' ' -f3 "$dir/$run".* | sort -n | awk -v run=$run '{ us[NR] = $1 } END { print run, NR, us[int(NR / 2)], us[int(NR * 0.99)] }'
done | awk -v seconds=$((each * ${ROUNDS:-2})) 'NR == 1 { solo = $4 }
  { printf "%-10s %8d %8.2f %8.2f %12.2f\n", $1, $2 / seconds, $3 / 1000, $4 / 1000, $4 / solo }'
