#!/usr/bin/env bash
# TPC-C without waiting times against PostgreSQL 15 and Datapunk, run alternately on one file system,
# fsync on: new orders per minute, their ratio, and server CPU per transaction; then the standard's
# consistency conditions on both. WAREHOUSES (2), THREADS (8), SECONDS_EACH (30), ROUNDS (3);
# FOREIGN=no leaves the foreign keys out. FORMS ("statements procedures") says whether a transaction is sent as statements, or is one call.
set -euo pipefail
cd "$(dirname "$0")/.."
PORT=5491
. bench/compare.sh
"${GO:-go}" build -o "$dir/tpcc" ./bench/tpcc
tpcc() { "$dir/tpcc" -warehouses "${WAREHOUSES:-2}" -threads "${THREADS:-8}" "${@:3}" "$2" "postgres:///postgres?host=$dir&port=$1&user=postgres"; }
for port in 5491 5492; do
  start=$(date +%s)
  sql $port -f bench/tpcc/schema.sql -f bench/tpcc/procedures.sql
  tpcc $port load
  [ "${FOREIGN:-yes}" = no ] || sql $port -f bench/tpcc/foreign.sql
  sql $port -c 'vacuum analyze' -c checkpoint
  echo "$(name $port): loaded in $(($(date +%s) - start)) s"
done
run() { # port seconds seed → "tpmC µs"
  local before rate all
  before=$(cpu "$1")
  read -r rate all < <(tpcc "$1" run -time "$2s" -seed "$3" -procedures="$([ "$form" = procedures ] && echo true || echo false)")
  sleep 0.2 # PostgreSQL's processes end
  echo "$rate $((($(cpu "$1") - before) * 10000 / all))"
}
printf '%-12s %10s %10s %7s %14s\n' form PostgreSQL Datapunk ratio 'µs CPU/txn'
for form in ${FORMS:-statements procedures}; do
  for port in 5491 5492; do run $port 10 0 >/dev/null; settle $port; done # warm
  for round in $(seq "${ROUNDS:-3}"); do
    read -r a ac < <(run 5491 "${SECONDS_EACH:-30}" "$round")
    read -r b bc < <(run 5492 "${SECONDS_EACH:-30}" "$round")
    printf '%-12s %10s %10s %6s× %6s : %s\n' "$form" "$a" "$b" "$(awk "BEGIN { printf \"%.2f\", $b / $a }")" "$ac" "$bc"
  done
done
wrong=0
for port in 5491 5492; do
  broken=$(sql $port -At -f bench/tpcc/check.sql | awk -F '|' '$2 > 0 { print "condition " $1 ": " $2 }')
  echo "$(name $port): ${broken:-the consistency conditions hold}"
  [ -z "$broken" ] || wrong=1
done
exit $wrong
