#!/usr/bin/env bash
# Makes cmd/datapunk/cpu.pprof anew, by which `make build` inlines and lays out what runs often
# (https://go.dev/doc/pgo): loading, pgbench in its three protocols, TPC-C, job queues, PL/pgSQL, TPC-H, the operator suite, dashboard queries, generated SQL, a dbt run and planning, SECONDS_EACH (20) of each;
# DATA: a directory with rows of TPC-H made before; BIN: a binary that was built with -trimpath.
set -euo pipefail
cd "$(dirname "$0")/.."
seconds=${SECONDS_EACH:-20}
dir=$(mktemp -d) node=
stop() {
  [ -z "$node" ] || { kill "$node"; wait "$node" || true; }
  rm -rf "$dir"
}
trap stop EXIT
"${GO:-go}" build -o "$dir/tpcc" ./bench/tpcc
"${GO:-go}" test -c -o "$dir/planning" ./test/planner
if [ -n "${BIN:-}" ]; then cp "$BIN" "$dir/datapunk"; else
  "${GO:-go}" build -trimpath -pgo=cmd/datapunk/cpu.pprof -o "$dir/datapunk" ./cmd/datapunk # no paths of this machine
fi
rows=${DATA:-$dir/rows}
if [ ! -e "$rows/region.tsv" ]; then
  mkdir -p "$rows"
  (cd bench/tpch && "${GO:-go}" run . "$rows" >/dev/null)
fi
"$dir/datapunk" start --data "$dir/dp" --listen 127.0.0.1:5492 --socket "$dir" --pprof 127.0.0.1:5493 2>"$dir/log" &
node=$!
export PGHOST=$dir PGPORT=5492 PGUSER=postgres PGOPTIONS=
for _ in $(seq 100); do psql -qc '' 2>/dev/null && break; sleep 0.05; done
profile() { # name command…: the profile of what the node does meanwhile
  curl -sf -o "$dir/$1.pprof" "http://127.0.0.1:5493/debug/pprof/profile?seconds=$seconds" &
  local curl=$!
  "${@:2}" >/dev/null
  wait $curl
}
tpcc() { "$dir/tpcc" -warehouses 2 -threads 8 "$@" "postgres:///tpcc?host=$dir&port=5492&user=postgres"; }
tpch() {
  local end=$((SECONDS + seconds))
  while [ $SECONDS -lt $end ]; do
    for q in bench/tpch/queries/*.sql; do psql -qAt -f "$q"; done
  done
}
repeat() { # psql's arguments
  local end=$((SECONDS + seconds))
  while [ $SECONDS -lt $end ]; do PGTZ=UTC psql -qAt "$@"; done
}
planning() {
  (cd test/planner && "$dir/planning" -test.run XXX -test.bench Planning -test.benchtime "$((seconds * 70))ms" -oracle "postgres:///postgres?host=$dir&port=5492&user=postgres")
}
load() {
  psql -q -f bench/tpch/schema.sql
  for t in region nation part supplier partsupp customer orders lineitem; do psql -q -c "\\copy $t from '$rows/$t.tsv'"; done
  pgbench -qi -s 10 2>/dev/null
  psql -q -c 'create database tpcc' -c 'vacuum analyze'
  psql -q -d tpcc -f bench/tpcc/schema.sql -f bench/tpcc/procedures.sql
  tpcc load
  psql -q -d tpcc -f bench/tpcc/foreign.sql -c 'vacuum analyze'
}
profile load load
for mode in simple extended prepared; do
  profile "read-$mode" pgbench -n -S -M $mode -c 8 -T "$seconds"
  profile "write-$mode" pgbench -n -M $mode -c 8 -T "$seconds"
done
profile tpch tpch
profile planning planning
psql -q -f bench/tpch/derived.sql -c 'vacuum analyze accounts, payments'
profile operators repeat -f bench/tpch/operators.sql
profile tpcc tpcc -time "${seconds}s" -seed 1 run
profile procedures tpcc -time "${seconds}s" -seed 2 -procedures run
psql -q -v jobs=100000 -f bench/transactional/dequeue/schema.sql -f bench/transactional/loops.sql
profile queues pgbench -n -M prepared -c 4 -T "$seconds" --file=bench/transactional/dequeue/{advisory,mutex,composite,scheduler}.sql
profile loops pgbench -n -T "$seconds" -f - <<<'SELECT over_rows(), branches(), fetches(), lookups(), arithmetic(), calls(), triggers()'
psql -q -f bench/events/schema.sql
"${GO:-go}" run ./bench/events -rows 1000000 | psql -q -c 'copy events from stdin'
psql -q -c 'alter table events set (datapunk.columnar = on)' -c 'vacuum analyze events'
profile events repeat -f bench/events/queries.sql
psql -q -c 'create database generated' -c 'create database dbt'
mkdir "$dir/generated"
"${GO:-go}" run ./bench/generated -rows 1000000 "$dir/generated"
psql -q -d generated -f bench/generated/schema.sql
for file in "$dir"/generated/*.tsv; do psql -q -d generated -c "\\copy $(basename "$file" .tsv) from '$file'"; done
psql -q -d generated -c 'vacuum analyze'
profile generated repeat -d generated -f bench/generated/queries.sql
psql -q -d dbt -f bench/dbt/schema.sql -f - <<'SQL'
INSERT INTO raw_customers SELECT g, 'customer ' || g, 'country ' || g % 50, date '2020-01-01' + g % 1000 FROM generate_series(0, 49999) g;
INSERT INTO raw_orders SELECT g, abs(hashint4(g)) % 50000, 'Status ' || g % 4, g % 100000, timestamp '2024-01-01' + g * interval '1 minute', left(md5(g::text), 20)
  FROM generate_series(1, 500000) g;
INSERT INTO raw_changes SELECT id + 100000, customer, status, cents + 1, ordered, note FROM raw_orders WHERE id % 5 = 0;
VACUUM ANALYZE;
SQL
profile dbt repeat -d dbt -f bench/dbt/run.sql -c 'DROP TABLE stg_orders, orders, customers, orders__dbt_tmp'
# A profile names its binary. Dots take the place of the scratch directory, as many, since the length is written beside it.
"${GO:-go}" tool pprof -proto "$dir"/*.pprof | gzip -d | LC_ALL=C sed "s|$dir|${dir//?/.}|g" | gzip -9n >cmd/datapunk/cpu.pprof
