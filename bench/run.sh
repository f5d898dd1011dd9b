#!/usr/bin/env bash
# Times datapunk run until its command starts, and a copy of a database with TABLES (100) tables of three indexes and 20 rows each.
# PostgreSQL 18 does the same without fsync: initdb and a start, and a copy. Prints the medians.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
pg=$(conda pg18 postgresql=18) pg_options='-c fsync=off'
. bench/servers.sh
median() { sort -n | awk '{ v[NR] = $1 } END { printf "%.0f", v[int((NR + 1) / 2)] }'; }
report() { awk -v name="$1" -v a="$2" -v b="$3" 'BEGIN { printf "%s: PostgreSQL %d ms, Datapunk %d ms, %.1fx\n", name, a, b, a / b }'; }
started() { # command that ends by printing the time
  for _ in $(seq 9); do
    began=$(date +%s%3N)
    echo $(($("$@" date +%s%3N) - began))
  done | median
}
with_postgres() {
  "${as[@]}" "$pg/initdb" -D "$dir/new" -N -A trust --no-locale >/dev/null
  "${as[@]}" "$pg/pg_ctl" -D "$dir/new" -w -l "$dir/new.log" -o "-k $dir -c listen_addresses= -c fsync=off" start >/dev/null
  "$@"
  "${as[@]}" "$pg/pg_ctl" -D "$dir/new" -m immediate stop >/dev/null && rm -r "$dir/new"
}
report start "$(started with_postgres)" "$(started "$dir/datapunk" run --)"

{
  printf '%s\n' 'CREATE DATABASE migrated;' '\c migrated'
  for i in $(seq "${TABLES:-100}"); do
    echo "CREATE TABLE t$i (id serial PRIMARY KEY, name text UNIQUE, parent int REFERENCES t1, at timestamptz DEFAULT now(), data jsonb);"
    echo "CREATE INDEX ON t$i (parent); INSERT INTO t$i (name) SELECT generate_series(1, 20);"
  done
  printf '%s\n' '\c postgres' '\timing'
  for i in $(seq 21); do echo "CREATE DATABASE copy$i TEMPLATE migrated;"; done
} >"$dir/copies.sql"
copies() { "$@" -f "$dir/copies.sql" | awk '/^Time/ { print $2 }' | median; }
report copy "$(copies sql "$pg_port")" "$(copies "$dir/datapunk" run -- psql -Xq -v ON_ERROR_STOP=1)"
