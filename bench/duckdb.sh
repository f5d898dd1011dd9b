#!/usr/bin/env bash
# DuckDB, which is asked inside a program of its own with two threads, against Datapunk, through psql: each query of one, then
# of the other. Both have the tables in memory after the first time; the answers must be equal. SUITE is tpch, operators (other
# questions about its tables), clicks: a wide log (bench/clicks) of ROWS (5000000), or events: dashboards (bench/events) over ROWS (3000000).
# SUITE=generated has the SQL of BI tools and dbt (bench/generated) over ROWS (1000000).
# SUITE=folder runs any other suite, such as TPC-DS: FOLDER has schema.sql, data/TABLE.tsv in COPY's text format, and queries/NAME.sql.
# SF (1), RUNS (3), DATA and QUERIES as for bench-tpch.
# CLIENTS=4 then runs all queries in so many sessions at once. MEMORY_MB=2048 repeats each query with that budget for both, and fails if the
# node exceeds it. DuckDB then keeps its tables in a file.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
rows=${DATA:-$dir/rows}
mkdir -p "$rows"
apart() { # each question of a file gets a file of its own
  mkdir "${queries:=$dir/queries}"
  awk -v RS= -v to="$queries" '/SELECT/ { print > sprintf("%s/%02d.sql", to, ++n) }' "$1"
}
queries='' derived=''
if [ "${SUITE:-}" = folder ]; then
  schema=${FOLDER:?}/schema.sql rows=$FOLDER/data queries=$FOLDER/queries
  tables=$(basename -s .tsv "$rows"/*.tsv) kept=$tables
elif [ "${SUITE:-}" = clicks ]; then
  schema=$dir/schema.sql tables=hits kept=hits
  go build -o "$dir/clicks" ./bench/clicks
  "$dir/clicks" -schema >"$schema"
  apart bench/clicks/questions.sql
  [ -e "$rows/hits.tsv" ] || "$dir/clicks" -rows "${ROWS:-5000000}" "$rows"
elif [ "${SUITE:-}" = events ]; then
  schema=bench/events/schema.sql tables=events kept=events
  export TZ=UTC PGTZ=UTC
  apart bench/events/queries.sql
  [ -e "$rows/events.tsv" ] || go run ./bench/events -rows "${ROWS:-3000000}" >"$rows/events.tsv"
elif [ "${SUITE:-}" = generated ]; then
  schema=bench/generated/schema.sql kept='customers subscriptions orders'
  tables="products calendar campaigns $kept"
  apart bench/generated/queries.sql
  [ -e "$rows/orders.tsv" ] || go run ./bench/generated -rows "${ROWS:-1000000}" "$rows"
elif [ "${SUITE:-}" = timeseries ]; then # see bench/timeseries.sh, which makes DATA
  schema=bench/timeseries/schema.sql tables=readings kept=$(echo readings_p2024010{1..8})
  apart bench/timeseries/queries.sql
else
  schema=bench/tpch/schema.sql kept='part partsupp customer orders lineitem'
  tables="region nation supplier $kept"
  if [ "${SUITE:-}" = operators ]; then
    apart bench/tpch/operators.sql
    derived=bench/tpch/derived.sql kept="$kept accounts payments"
  else
    queries=bench/tpch/queries
  fi
  [ -e "$rows/region.tsv" ] || (cd bench/tpch && go run . -sf "${SF:-1}" "$rows" >/dev/null)
fi
(cd bench/duckdb && go build -o "$dir/duckdb" .)
coproc duck { "$dir/duckdb" -schema "$schema" -rows "$rows" -derived "$derived" ${MEMORY_MB:+-database "$dir/duck.db"}; }
# shellcheck disable=SC2154 # coproc sets it
trap 'kill "$duck_PID" 2>/dev/null || true; stop' EXIT # which waits for all children
read -r loaded <&"${duck[0]}"
start=$(date +%s%N)
sql 5492 -f "$schema"
[ "${SUITE:-}" != timeseries ] || sql 5492 -f bench/timeseries/hypertable.sql >/dev/null
for t in $tables; do sql 5492 -c "\\copy $t from '$rows/$t.tsv'"; done
[ -z "$derived" ] || sql 5492 -f "$derived"
sql 5492 -c 'vacuum analyze' -c checkpoint
for t in $kept; do sql 5492 -c "alter table $t set (datapunk.columnar = on)" -c "vacuum $t"; done
echo "loaded in ms: DuckDB $loaded, Datapunk $((($(date +%s%N) - start) / 1000000))"
duckdb() { echo "$1" >&"${duck[1]}" && read -r reply <&"${duck[0]}" && echo "$reply"; }
middle() { tr ' ' '\n' <<<"$1" | sort -n | awk 'NF { x[++n] = $1 } END { print x[int((n + 1) / 2)] }'; }
row() { printf '%-11s %10s %12s %7sx%s\n' "$1" "$2" "$3" "$(awk "BEGIN { printf \"%.2f\", ($2 + 0.5) / ($3 + 0.5) }")" "${4:+  DIFFERENT: $4}"; }
read -rd '' -a names <<<"${QUERIES:-$(basename -s .sql "$queries"/*.sql)}" || true
wrong=0

# each_query PREFIX times the queries one by one, and compares their answers.
each_query() {
  local log=0 q file a b ms difference
  for q in "${names[@]}"; do
    file=$queries/$q.sql a='' b=''
    for run in $(seq 0 "${RUNS:-3}"); do
      ms=$(duckdb "$file")
      psql -X -At -v ON_ERROR_STOP=1 -h "$dir" -p 5492 -U postgres -c '\timing' -f "$file" >"$dir/answer"
      [ "$run" = 0 ] || a="$a $ms" b="$b $(awk '/^Time:/ { print int($2 + 0.5) }' "$dir/answer")"
    done
    sql 5492 --csv -t -P 'null=\N' -f "$file" >"$dir/answer"
    difference=$(duckdb "$file"$'\t'"$dir/answer")
    [ -z "$difference" ] || wrong=1
    a=$(middle "$a") b=$(middle "$b")
    row "$1$q" "$a" "$b" "$difference"
    log=$(awk "BEGIN { print $log + log(($a + 0.5) / ($b + 0.5)) }")
  done
  awk "BEGIN { printf \"geometric mean %.2fx\\n\", exp($log / ${#names[@]}) }"
}

# all_at_once times CLIENTS sessions, each of which runs all queries and begins at another one.
all_at_once() {
  local client first q scripts=() sessions=() a began
  for ((client = 0; client < CLIENTS; client++)); do
    first=$((client * ${#names[@]} / CLIENTS)) scripts+=("$dir/client$client.sql")
    for q in "${names[@]:first}" "${names[@]:0:first}"; do cat "$queries/$q.sql" && echo ';'; done >"${scripts[-1]}"
  done
  a=$(duckdb "${scripts[*]}") began=$(date +%s%N)
  for q in "${scripts[@]}"; do sql 5492 -o /dev/null -f "$q" & sessions+=($!); done
  for client in "${sessions[@]}"; do wait "$client"; done
  row clients "$a" $((($(date +%s%N) - began) / 1000000))
}

within_budget() {
  local peak
  echo "SET memory_limit = '${MEMORY_MB}MiB'" >"$dir/limit.sql"
  duckdb "$dir/limit.sql" >/dev/null
  kill "$node" && while kill -0 "$node" 2>/dev/null; do sleep 0.1; done
  options=(--memory "${MEMORY_MB}MB")
  start_node "$dir/datapunk" dp 5492
  node=$started
  each_query budget-
  peak=$(awk '/VmHWM/ { peak = $2 } /RssFile/ { print int((peak - $2) / 1024) }' "/proc/$node/status") # without the program's code
  echo "peak anonymous MB: $peak of $MEMORY_MB"
  [ "$peak" -le "$MEMORY_MB" ] || wrong=1
}

printf '%-11s %10s %12s %8s\n' query 'DuckDB ms' 'Datapunk ms' ratio
each_query ''
[ -z "${CLIENTS:-}" ] || all_at_once
[ -z "${MEMORY_MB:-}" ] || within_budget
exit $wrong
