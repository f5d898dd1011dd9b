#!/usr/bin/env bash
# TPC-H's queries 1, 9 and 18 and a count of different values at growing scales, on one node: ms for each unit of scale, which should
# stay as they are, and the most memory that the node had. SCALES ("1 3 10"), MEMORY (4GB), RUNS (3); DATA keeps the rows, in DATA/SCALE.
set -euo pipefail
cd "$(dirname "$0")/.."
options=(--memory "${MEMORY:-4GB}")
. bench/servers.sh
echo 'SELECT count(DISTINCT l_partkey), count(DISTINCT l_orderkey) FROM lineitem;' >"$dir/distinct.sql"
printf '%5s %8s %8s %8s %8s %12s %8s\n' scale q01 q09 q18 distinct 'resident MB' 'disk MB'
for scale in ${SCALES:-1 3 10}; do
  rows=${DATA:-$dir/rows}/$scale
  [ -e "$rows/region.tsv" ] || { mkdir -p "$rows" && (cd bench/tpch && go run . -sf "$scale" "$rows" >/dev/null); }
  sql 5492 -c 'create database growing'
  sql 5492 -d growing -f bench/tpch/schema.sql
  for t in region nation supplier part partsupp customer orders lineitem; do
    sql 5492 -d growing -c "alter table $t set access method columnar" -c "\\copy $t from '$rows/$t.tsv'" -c "vacuum analyze $t"
  done
  printf '%5s' "$scale"
  for file in bench/tpch/queries/q{01,09,18}.sql "$dir/distinct.sql"; do
    for _ in $(seq "${RUNS:-3}"); do sql 5492 -d growing -o /dev/null -c '\timing on' -f "$file"; done |
      awk -v scale="$scale" '/^Time:/ && (!best || $2 < best) { best = $2 } END { printf " %8.0f", best / scale }'
  done
  printf ' %12s %8s\n' "$(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$node/status")" "$(sql 5492 -Atc "select pg_database_size('growing') >> 20")"
  sql 5492 -c 'drop database growing with (force)'
  [ -n "${DATA:-}" ] || rm -r "$rows"
done
