#!/usr/bin/env bash
# The time and disk space of a branch of TPC-H at scale SF (1). Then pgbench at SCALE (10), in ROUNDS (6) turns of SECONDS_EACH (5), on three nodes:
# a plain database, one with 100 branches that were made under load, and a branch. PARTS ("tpch pgbench") narrows it.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) first=${PORT:-5491} nodes=() parts=${PARTS:-tpch pgbench}
trap 'kill "${nodes[@]}"; wait; rm -rf "$dir"' EXIT
export PGHOST=127.0.0.1 PGUSER=postgres PGDATABASE=postgres PGSSLMODE=disable
start() {
  "${DATAPUNK:-bin/datapunk}" start --data "$dir/$1" --listen "127.0.0.1:$1" --socket "" --memory 4GB 2>"$dir/$1.log" &
  nodes+=($!)
  for _ in $(seq 100); do pg_isready -q -p "$1" && break; sleep 0.1; done
}
sql() { psql -X -qAt -v ON_ERROR_STOP=1 -p "$@"; }

if [[ $parts == *tpch* ]]; then
  port=$((first + 3))
  start "$port"
  mkdir "$dir/rows"
  (cd bench/tpch && go run . -sf "${SF:-1}" "$dir/rows" >/dev/null)
  sql "$port" -f bench/tpch/schema.sql
  for t in region nation supplier part partsupp customer orders lineitem; do sql "$port" -c "\\copy $t from '$dir/rows/$t.tsv'"; done
  sql "$port" -c ANALYZE
  sql "$port" -c "SELECT pg_create_physical_replication_slot('count', true)" -o /dev/null 2>/dev/null ||
    sql "$port" -c "SELECT pg_create_logical_replication_slot('count', 'pgoutput')" -o /dev/null
  before=$(sql "$port" -c "SELECT pg_current_wal_lsn()")
  took=$(sql "$port" -c '\timing on' -c "SELECT dolt_branch('f')" | awk '/^Time/ { print $2 }')
  echo "a branch of TPC-H: $took ms, $(sql "$port" -c "SELECT round((pg_current_wal_lsn() - '$before') / 1024)") kB written," \
    "$(sql "$port" -d postgres/f -c "SELECT count(*) FROM lineitem") rows in lineitem"
  kill "${nodes[0]}" && wait && nodes=()
fi
[[ $parts == *pgbench* ]] || { trap 'rm -rf "$dir"' EXIT; exit; }

names=(plain "100 branches" "on a branch") databases=(postgres postgres postgres/f)
for i in 0 1 2; do
  start $((first + i))
  pgbench -p $((first + i)) -i -q -s "${SCALE:-10}" 2>/dev/null
done
sql $((first + 2)) -c "SELECT dolt_branch('f')" -o /dev/null
run() { pgbench -p $((first + $1)) -n -M prepared -c 4 "${@:2}" "${databases[$1]}" | awk '/^tps/ { print $3 }'; }
for n in $(seq 100); do
  for i in 0 1 2; do run "$i" -t 50 >/dev/null; done
  sql $((first + 1)) -c "SELECT dolt_branch('b$n')" -o /dev/null
done
for i in 0 1 2; do run "$i" -S -T 8 >/dev/null; done
for script in select-only tpcb-like; do
  for _ in $(seq "${ROUNDS:-6}"); do
    for i in 0 1 2; do echo "$i $(run "$i" -b "$script" -T "${SECONDS_EACH:-5}")"; done
  done >"$dir/rates"
  for i in 1 2; do
    awk -v i="$i" -v name="$script, ${names[i]}" '{ sum[$1] += $2 } END { printf "%-26s %.2f of the plain rate (%d/s)\n", name, sum[i] / sum[0], 3 * sum[0] / NR }' "$dir/rates"
  done
done
