#!/usr/bin/env bash
# A node with the memory that a machine of 2 GB gives it loads TPC-H, answers its queries, sorts and groups ten times at once and updates all rows of
# lineitem. No statement may fail, and the node must stay within its memory. MEMORY (1024) is MB; SF (1), PORT (5493)
# and DATA (a directory of rows made before) are as elsewhere.
set -euo pipefail
cd "$(dirname "$0")/.."
memory=${MEMORY:-1024} port=${PORT:-5493} dir=$(mktemp -d)
rows=${DATA:-$dir/rows}
"${BIN:-bin/datapunk}" start --data "$dir/dp" --listen "127.0.0.1:$port" --socket "$dir" --memory "${memory}MB" 2>"$dir/log" &
node=$!
trap '{ kill $node && wait; } 2>/dev/null || true; rm -rf "$dir"' EXIT
sql() { PGOPTIONS='' psql -X -qAt -v ON_ERROR_STOP=1 -h "$dir" -p "$port" -U postgres "$@"; }
for _ in $(seq 100); do sql -c '' 2>/dev/null && break; sleep 0.05; done
[ -e "$rows/region.tsv" ] || { mkdir -p "$rows" && (cd bench/tpch && go run . -sf "${SF:-1}" "$rows" >/dev/null); }

load() {
  sql -f bench/tpch/schema.sql
  for t in region nation part supplier partsupp customer orders lineitem; do sql -c "\\copy $t from '$rows/$t.tsv'"; done
  sql -c 'vacuum analyze'
}
queries() { for q in bench/tpch/queries/*.sql; do sql -o /dev/null -f "$q"; done; }
ten() { # QUERY: each of them would take a fifth of the memory if it could
  local clients=()
  for _ in $(seq 10); do
    sql -o /dev/null -c "set work_mem = '1GB'" -c "$1" &
    clients+=($!)
  done
  for client in "${clients[@]}"; do wait "$client"; done
}
sorts() { ten 'select count(o_clerk) from (select * from orders order by o_comment, o_clerk offset 1) s'; }
groups() { ten 'select sum(a + b + c) from (select sum(l_quantity) a, count(*) b, avg(l_tax) c from lineitem group by l_partkey, l_shipdate) s'; }
update() { sql -c 'update lineitem set l_quantity = l_quantity + 1'; }

printf '%-8s %8s %17s\n' step seconds 'most resident MB'
for step in load queries sorts groups update; do
  echo 5 >"/proc/$node/clear_refs" # the peak is counted anew
  start=$SECONDS
  $step
  most=$(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$node/status")
  printf '%-8s %8s %17s\n' $step $((SECONDS - start)) "$most"
  [ "$most" -le "$memory" ] || { echo "more than the node was given" >&2; exit 1; }
done
