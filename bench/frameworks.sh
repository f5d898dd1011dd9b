#!/usr/bin/env bash
# The migrations and schema dumps of Rails and Django for TABLES (100) tables, on PostgreSQL 18 and Datapunk in turn. Prints the servers'
# CPU time, summed over ROUNDS (3), and fails if the dumps differ.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian ruby-activerecord ruby-pg
python=$(conda django python=3.12 django=6.0 psycopg)/python
pg=$(conda pg18 postgresql=18)
. bench/compare.sh
export TABLES=${TABLES:-100} PGHOST=$dir PGUSER=postgres

# run PORT NAME COMMAND... prints the name, the port and the server's CPU ticks, with those of the background work that follows.
run() {
  local before
  before=$(cpu "$1")
  PGPORT=$1 "${@:3}" >"$dir/output.$1"
  settle "$1"
  echo "$2 $1 $(($(cpu "$1") - before))"
}

# framework NAME COMMAND... migrates a new database on each server, and dumps its schema.
framework() {
  for port in "$pg_port" "$dp_port"; do
    sql "$port" -c 'SET client_min_messages = warning' -c "DROP DATABASE IF EXISTS $1" -c "CREATE DATABASE $1"
    run "$port" "$1-migrate" "${@:2}"
    run "$port" "$1-dump" "${@:2}" dump
  done
  diff "$dir/output.$pg_port" "$dir/output.$dp_port" >&2
}

for _ in $(seq "${ROUNDS:-3}"); do
  framework rails /usr/bin/ruby bench/frameworks/rails.rb
  framework django "$python" bench/frameworks/models.py
done >"$dir/rounds"
awk -v a="$pg_port" -v b="$dp_port" '!seen[$1]++ { names[++n] = $1 } { ms[$1, $2] += 10 * $3 }
  END { for (i = 1; i <= n; i++) printf "%-16s PostgreSQL %5d ms, Datapunk %5d ms: %.2f times its CPU time\n",
    names[i], ms[names[i], a], ms[names[i], b], ms[names[i], b] / ms[names[i], a] }' "$dir/rounds"
