#!/usr/bin/env bash
# Reads a CSV and a Parquet file of ROWS (4000000) rows with DuckDB, in a program of its own with two threads, and with Datapunk: count, sum, groups
# and a filter, one server after the other, and the ratio of their times. The answers must be equal.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
(cd bench/duckdb && go build -o "$dir/duckdb" .)
sql 5492 -c "copy (select i as id, timestamp '2024-01-01' + i * interval '7 s' as moment, (array['Berlin', 'Hamburg', 'Köln', 'Leipzig', 'Essen'])[i % 5 + 1] as city,
  chr(97 + i % 7) as kind, (i % 100000 / 100.0)::numeric(8,2) as amount, i % 50 as quantity, case when i % 4 = 0 then 'order ' || i || ', \"urgent\"' end as note
  from generate_series(1, ${ROWS:-4000000}) i) to '$dir/rows.csv' (format csv, header)"
sql 5492 -c "copy (select * from read_csv('$dir/rows.csv', types => '{\"amount\": \"numeric(8,2)\"}')) to '$dir/rows.parquet' (format parquet)"
echo 'create table none (i int);' >"$dir/none.sql"
touch "$dir/none.tsv"
coproc duck { "$dir/duckdb" -schema "$dir/none.sql" -rows "$dir"; }
# shellcheck disable=SC2154 # coproc sets it
trap 'kill "$duck_PID" 2>/dev/null || true; stop' EXIT # which waits for all children
read -r _ <&"${duck[0]}"
printf '%-8s %-7s %10s %12s %8s\n' file query 'DuckDB ms' 'Datapunk ms' ratio
wrong=0
for format in csv parquet; do
  for query in 'count|count(*)|' 'sum|sum(quantity), sum(amount)|' 'group|city, kind, count(*), sum(quantity), max(moment)|group by city, kind' "filter|count(note), sum(amount)|where city = 'Essen' and quantity < 10"; do
    IFS='|' read -r name targets rest <<<"$query"
    echo "select $targets from read_$format('$dir/rows.$format') $rest" >"$dir/query.sql"
    a= b=
    for run in $(seq 0 "${RUNS:-3}"); do
      echo "$dir/query.sql" >&"${duck[1]}"
      read -r ms <&"${duck[0]}"
      [ "$run" = 0 ] || a="$a $ms"
      ms=$(psql -X -At -v ON_ERROR_STOP=1 -h "$dir" -p 5492 -U postgres -c '\timing' -f "$dir/query.sql" | awk '/^Time:/ { print int($2 + 0.5) }')
      [ "$run" = 0 ] || b="$b $ms"
    done
    sql 5492 --csv -t -P 'null=\N' -f "$dir/query.sql" >"$dir/answer"
    printf '%s\t%s\n' "$dir/query.sql" "$dir/answer" >&"${duck[1]}"
    read -r difference <&"${duck[0]}"
    [ -z "$difference" ] || wrong=1
    a=$(tr ' ' '\n' <<<"$a" | awk 'NF' | sort -n | awk '{ x[NR] = $1 } END { print x[int((NR + 1) / 2)] }')
    b=$(tr ' ' '\n' <<<"$b" | awk 'NF' | sort -n | awk '{ x[NR] = $1 } END { print x[int((NR + 1) / 2)] }')
    printf '%-8s %-7s %10s %12s %7sx%s\n' "$format" "$name" "$a" "$b" "$(awk "BEGIN { printf \"%.2f\", ($a + 0.5) / ($b + 0.5) }")" "${difference:+  DIFFERENT: $difference}"
  done
done
exit $wrong
