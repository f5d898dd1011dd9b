#!/usr/bin/env bash
# TPC-H against PostgreSQL 15 and Datapunk, each query run alternately on one file system: the
# answers must be equal. SF (1), QUERIES ("q01 q02 …"), WORK_MEM, LIMIT (seconds for a query, 120)
# and DATA (a directory of rows made before) narrow or speed it up. COLUMNAR=off reads rows alone.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
limit=${LIMIT:-120}
rows=${DATA:-$dir/rows}
if [ ! -e "$rows/region.tsv" ]; then
  mkdir -p "$rows"
  (cd bench/tpch && go run . -sf "${SF:-1}" "$rows" >/dev/null)
fi
now() { date +%s%N; }
columnar=${COLUMNAR:-on}
ask() { PGOPTIONS="$([ "$1" != 5492 ] || echo "-c datapunk.columnar=$columnar") -c statement_timeout=${limit}s ${WORK_MEM:+-c work_mem=$WORK_MEM}" psql -X -qAt -v ON_ERROR_STOP=1 -h "$dir" -p "$1" -U postgres "${@:2}"; }
for port in 5491 5492; do
  start=$(now)
  sql $port -f bench/tpch/schema.sql
  for t in region nation part supplier partsupp customer orders lineitem; do
    sql $port -c "\\copy $t from '$rows/$t.tsv'"
  done
  sql $port -c 'vacuum analyze' -c checkpoint
  echo "$(name $port): loaded in $((($(now) - start) / 1000000000)) s"
done
start=$(now) # the node would do it by itself within seconds
for t in part partsupp customer orders lineitem; do sql 5492 -c "alter table $t set (datapunk.columnar = on)" -c "vacuum $t"; done
echo "kept by columns in $((($(now) - start) / 1000000)) ms"
run() { # port query → ms, or over the limit
  local start
  start=$(now)
  ask "$1" -f "bench/tpch/queries/$2.sql" >"$dir/$1.out" 2>"$dir/$1.err" || { grep -q 'statement timeout' "$dir/$1.err" || cat "$dir/$1.err" >&2; echo "over the limit" >"$dir/$1.out"; }
  echo $((($(now) - start) / 1000000))
}
printf '%-6s %12s %12s %8s  %s\n' query 'PostgreSQL ms' 'Datapunk ms' ratio answer
log=0 count=0 wrong=0
for q in ${QUERIES:-$(basename -s .sql bench/tpch/queries/*.sql)}; do
  run 5491 "$q" >/dev/null; run 5492 "$q" >/dev/null # warm
  a=$(run 5491 "$q") b=$(run 5492 "$q") answer=equal
  if grep -q 'over the limit' "$dir/5491.out"; then
    answer="PostgreSQL over ${limit} s"
  elif ! cmp -s "$dir/5491.out" "$dir/5492.out"; then
    answer=DIFFERENT wrong=1
  fi
  printf '%-6s %12s %12s %7sx  %s\n' "$q" "$a" "$b" "$(awk "BEGIN { printf \"%.2f\", $a / $b }")" "$answer"
  log=$(awk "BEGIN { print $log + log($a / $b) }") count=$((count + 1))
done
awk "BEGIN { printf \"geometric mean %.2fx\\n\", exp($log / $count) }"
echo "most memory that the node had resident: $(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$node/status") MB"
echo "estimates of joins (q-error):"
(cd bench/tpch && go build -o "$dir/qerror" ./qerror)
for q in ${QUERIES:-$(basename -s .sql bench/tpch/queries/*.sql)}; do
  (echo 'EXPLAIN (ANALYZE, FORMAT JSON)'; cat "bench/tpch/queries/$q.sql") >"$dir/explain.sql"
  echo "$q: $(ask 5492 -f "$dir/explain.sql" | "$dir/qerror")"
done
exit $wrong
