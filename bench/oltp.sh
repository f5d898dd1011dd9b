#!/usr/bin/env bash
# pgbench against PostgreSQL 15 and Datapunk, run alternately on one file system, fsync on:
# transactions per second, their ratio, and server CPU per transaction. SECONDS_EACH (30),
# SCALE (10), CLIENTS ("1 8 32"), MODES and SCRIPTS narrow it; INIT is for pgbench -i (--foreign-keys).
# The script pipeline sends 10 INSERTs of 10 rows at once, into a table without a key.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
each=${SECONDS_EACH:-30} scale=${SCALE:-10}
bench() { "${as[@]}" pgbench -h "$dir" -p "$1" -U postgres "${@:2}" postgres 2>&1; }
for port in 5491 5492; do
  echo "$(name $port): pgbench -i -s $scale: $(bench $port -i -q -s "$scale" ${INIT:-} | tail -1)"
  bench $port -n -S -M prepared -c 8 -j 2 -T 20 >/dev/null # warm
done
for port in 5491 5492; do
  sql $port -qc 'create table piped (a int, b int, c text)'
done
rows=$(printf ", (:a, %s, 'some text of a row')" $(seq 10))
{
  echo '\set a random(1, 1000000)'
  echo '\startpipeline'
  for _ in $(seq 10); do echo "insert into piped values ${rows#, };"; done
  echo '\endpipeline'
} >"$dir/pipeline.sql"
run() { # port args → "tps µs"
  local before out
  before=$(cpu "$1")
  out=$(bench "$1" -n -j 2 -T "$each" "${@:2}")
  echo "$out" | grep -q 'number of failed transactions: 0 ' || { echo "$out" >&2; exit 1; }
  echo "$out" | awk -v used="$(($(cpu "$1") - before))" '/^number of transactions actually/ { n = $NF } /^tps/ { tps = $3 } END { printf "%.0f %.0f\n", tps, (used > 0 ? used : 0) * 10000 / n }'
}
printf '%-14s %-9s %7s %10s %10s %7s %12s\n' script mode clients PostgreSQL Datapunk ratio 'µs CPU/txn'
for script in ${SCRIPTS:-select-only simple-update tpcb-like pipeline}; do
  product=1 cells=0 what=(-b "$script")
  [ "$script" != pipeline ] || what=(-f "$dir/pipeline.sql")
  for mode in ${MODES:-simple extended prepared}; do
    [ "$script $mode" != "pipeline simple" ] || continue # the simple protocol has no pipelines
    for clients in ${CLIENTS:-1 8 32}; do
      read -r a ac < <(run 5491 "${what[@]}" -M "$mode" -c "$clients")
      read -r b bc < <(run 5492 "${what[@]}" -M "$mode" -c "$clients")
      ratio=$(awk "BEGIN { printf \"%.2f\", $b / $a }")
      printf '%-14s %-9s %7s %10s %10s %6s× %5s : %s\n' "$script" "$mode" "$clients" "$a" "$b" "$ratio" "$ac" "$bc"
      product=$(awk "BEGIN { print $product * $b / $a }") cells=$((cells + 1))
    done
  done
  [ $cells = 0 ] || awk "BEGIN { printf \"%-14s geometric mean %.2f×\n\", \"$script\", exp(log($product) / $cells) }"
done
for port in 5491 5492; do
  sql $port -Atc "select case when (select sum(abalance) from pgbench_accounts) = (select coalesce(sum(delta), 0) from pgbench_history) then 'the books balance' else 'THE BOOKS DO NOT BALANCE' end"
done
