#!/usr/bin/env bash
# The time of a one-row UPDATE under an incremental view, over each of SIZES (1000000 10000000) rows, with --memory 512MB.
# The view has a join, sums and a maximum. PORT (5495), DATAPUNK (bin/datapunk), FLAGS for the node.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) sizes=${SIZES:-1000000 10000000}
export PGHOST=127.0.0.1 PGPORT=${PORT:-5495} PGUSER=postgres PGDATABASE=postgres
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "$PGHOST:$PGPORT" --socket '' --memory 512MB ${FLAGS:-} 2>"$dir/log" &
node=$!
trap 'kill $node; wait; rm -rf "$dir"' EXIT
for _ in $(seq 100); do pg_isready -q && break; sleep 0.1; done
sql() { psql -XAtq -v ON_ERROR_STOP=1 -c "$1"; }
query() { echo "SELECT region, count(*), sum(amount), max(amount) FROM sale$1 JOIN shop USING (shop) GROUP BY region"; }

sql 'CREATE TABLE shop AS SELECT shop, shop % 20 AS region FROM generate_series(0, 999) shop'
for n in $sizes; do
  sql "CREATE TABLE sale$n (id int PRIMARY KEY, shop int, amount int);
    INSERT INTO sale$n SELECT i, i % 1000, random() * 100000 FROM generate_series(1, $n) i"
  SECONDS=0
  sql "CREATE MATERIALIZED VIEW total$n WITH (datapunk.incremental) AS $(query "$n")"
  echo "$n rows: built in $SECONDS s"
  printf '%s\n' "\\set id random(1, $n)" "UPDATE sale$n SET amount = amount + 1 WHERE id = :id" >"$dir/$n.sql"
done
for _ in 1 2 3 4 5; do
  for n in $sizes; do
    pgbench -n -M prepared -T 2 -f "$dir/$n.sql" | awk -v n="$n" '/^latency average/ { print n, $4 }'
  done
done | sort -k1,1n -k2,2g | awk '++seen[$1] == 3 { if (!first) first = $2; printf "%d rows: %.2f ms a change in the median, %.2f of the first size\n", $1, $2, $2 / first }'
grep VmHWM "/proc/$node/status"
for n in $sizes; do
  [ -z "$(sql "$(query "$n") EXCEPT TABLE total$n")" ] || { echo "the view over $n rows is wrong"; exit 1; }
done
