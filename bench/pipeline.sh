#!/usr/bin/env bash
# Compares ways to load ROWS (300000) rows with plain COPY, RUNS (2) times in turn, by the best elapsed time and the node's least CPU time.
# A pipeline's time runs from its first transaction to its last commit. WAYS chooses among:
#   copy error_table              COPY of CSV, plain and with an error table
#   csv json transform            pipelines
#   value check unique foreign    the csv pipeline, with every fourth row rejected for that reason
# Then it prints the node's peak memory while a pipeline loads ROWS rows, and ten times as many, unless GROWTH is 0.
# DATAPUNK names the binary. For Kafka: go test ./feature/connect/kafka_fdw -run XXX -bench Pipeline -benchtime 500000x
set -euo pipefail
cd "$(dirname "$0")/.."
options=(--memory "${MEMORY:-1GB}")
. bench/servers.sh
rows=${ROWS:-300000} ways=${WAYS:-copy error_table csv json transform value check unique foreign}
q() { sql "$dp_port" -At "$@"; }
q -c "CREATE TABLE shops (id int PRIMARY KEY); INSERT INTO shops VALUES (1); CREATE TABLE t (id bigint PRIMARY KEY, at timestamp, city text,
  amount numeric(8, 2), note text, shop int CHECK (shop > 0)); COPY t FROM '/dev/null' (error_table t_errors);
  ALTER TABLE t SET (autovacuum_enabled = off); ALTER TABLE t_errors SET (autovacuum_enabled = off)"

# generate FILE ROWS FORMAT [ID SHOP]: the last two are the values of every fourth row.
generate() {
  q -c "COPY (SELECT CASE i % 4 WHEN 0 THEN ${4:-i} ELSE i END AS id, timestamp '2024-01-01' + i * interval '7 s' AS at, 'city ' || i % 50 AS city,
    (i % 100000 / 100.0)::numeric(8, 2) AS amount, md5(i::text) AS note, CASE i % 4 WHEN 0 THEN '${5:-1}' ELSE '1' END AS shop
    FROM generate_series(1, $2) i) TO '$dir/$1' (FORMAT $3)"
}
copy() { q -c '\timing' -c "COPY t FROM '$dir/csv' (FORMAT csv, HEADER ${1:-})" | awk '/^Time/ { print $2 / 1000 }'; }
# pipeline FILE [TRANSFORM]
pipeline() {
  local name=p$RANDOM$RANDOM
  q -c "SELECT datapunk.create_pipeline('$name', '$dir/$1', 't', '${2:-}')" >/dev/null
  q -c "DO \$\$ BEGIN WHILE (SELECT (last_commit IS NULL OR lag > 0) AND failures = 0 FROM datapunk_pipeline.pipelines) LOOP
      PERFORM pg_sleep(0.01); END LOOP; END \$\$" \
    -c "SELECT extract(epoch FROM clock_timestamp() - min(started)) FROM datapunk.copy_history WHERE pipeline = '$name'"
  q -c "SELECT datapunk.drop_pipeline('$name')" >/dev/null
}
load() {
  case $1 in
    copy) copy ;;
    error_table) copy ', error_table t_errors' ;;
    transform) pipeline csv 'SELECT id, at, upper(city) AS city, amount, note, shop FROM batch WHERE id > 0' ;;
    *) pipeline "$1" ;;
  esac
}

generate csv "$rows" 'csv, HEADER'
for way in $ways; do
  case $way in
    json) generate json "$rows" json ;;
    value) generate value "$rows" 'csv, HEADER' i x ;;
    check) generate check "$rows" 'csv, HEADER' i 0 ;;
    unique) generate unique "$rows" 'csv, HEADER' 'i - 1' ;;
    foreign) generate foreign "$rows" 'csv, HEADER' i 2 ;;
  esac
done
for _ in $(seq "${RUNS:-2}"); do
  for way in $ways; do
    q -c 'TRUNCATE t, t_errors' -c CHECKPOINT
    [ "$way" != foreign ] || q -c 'ALTER TABLE t ADD CONSTRAINT shop FOREIGN KEY (shop) REFERENCES shops'
    before=$(cpu "$dp_port") elapsed=$(load "$way")
    q -c CHECKPOINT
    echo "$way $elapsed $(($(cpu "$dp_port") - before)) $(q -c 'SELECT count(*) FROM t_errors')"
    [ "$way" != foreign ] || q -c 'ALTER TABLE t DROP CONSTRAINT shop'
    [ "$(q -c 'SELECT count(*) + (SELECT count(*) FROM t_errors) FROM t')" = "$rows" ]
  done
done | awk -v rows="$rows" -v hz="$(getconf CLK_TCK)" '
  !($1 in time) { order[++n] = $1; time[$1] = $2; cpu[$1] = $3; bad[$1] = $4 }
  { if ($2 < time[$1]) time[$1] = $2; if ($3 < cpu[$1]) cpu[$1] = $3 }
  function cost(of, way) { return 1 + (of[way] / of["csv"] - 1) * rows / bad[way] }
  END {
    for (i = 1; i <= n; i++) {
      way = order[i]
      printf "%-12s %6.2f s %6.2f s CPU  ", way, time[way], cpu[way] / hz
      if (bad[way] && "csv" in time) printf "a rejected row costs %.1f loaded ones (CPU: %.1f)\n", cost(time, way), cost(cpu, way)
      else printf "%.2f times the speed of the first (CPU: %.2f)\n", time[order[1]] / time[way], cpu[order[1]] / cpu[way]
    }
  }'

[ "${GROWTH:-1}" != 0 ] || exit 0
for count in "$rows" $((10 * rows)); do
  generate csv "$count" 'csv, HEADER'
  q -c 'TRUNCATE t, t_errors' -c CHECKPOINT
  echo 5 | "${as[@]}" tee "/proc/$node/clear_refs" >/dev/null # resets the peak
  pipeline csv >/dev/null
  awk -v count="$count" '/^VmHWM/ { printf "%9d rows: peak memory %d MB\n", count, $2 / 1024 }' "/proc/$node/status"
done
