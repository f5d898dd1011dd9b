#!/usr/bin/env bash
# Runs statements through postgres_fdw in PostgreSQL 15 and in Datapunk, on one remote PostgreSQL table of ROWS (300000) rows, RUNS (3)
# times in turn. Prints the best times, Datapunk's speed as a multiple of PostgreSQL's, and the node's peak memory.
set -euo pipefail
cd "$(dirname "$0")/.."
options=(--memory "${MEMORY:-1GB}")
. bench/servers.sh
sql 5491 -c 'CREATE DATABASE far' -c '\c far' \
  -c "CREATE TABLE t AS SELECT i AS id, timestamp '2024-01-01' + i * interval '7 s' AS at, 'city ' || i % 50 AS city,
    (i % 100000 / 100.0)::numeric(8, 2) AS amount, md5(i::text) AS note FROM generate_series(1, ${ROWS:-300000}) i" \
  -c 'ALTER TABLE t ADD PRIMARY KEY (id); CREATE TABLE sink (id int, note text); CREATE TABLE batched (LIKE sink)' -c 'VACUUM ANALYZE'
for port in 5491 5492; do
  sql $port -c "CREATE EXTENSION postgres_fdw; CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '$dir', port '5491', dbname 'far');
    CREATE USER MAPPING FOR postgres SERVER s OPTIONS (user 'postgres'); IMPORT FOREIGN SCHEMA public FROM SERVER s INTO public;
    ALTER FOREIGN TABLE batched OPTIONS (batch_size '500'); ANALYZE t"
done
# milliseconds PORT SQL
milliseconds() { echo "$2" | sql "$1" -o /dev/null -c 'TRUNCATE sink, batched' -c '\timing' -f - | awk '/^Time/ { sum += $2 } END { print sum }'; }
compare() {
  for _ in $(seq "${RUNS:-3}"); do echo "$(milliseconds 5491 "$2") $(milliseconds 5492 "$2")"; done |
    awk -v name="$1" 'NR == 1 || $1 < pg { pg = $1 } NR == 1 || $2 < dp { dp = $2 }
      END { printf "%-16s PostgreSQL %7.0f ms  Datapunk %7.0f ms  %5.2f\n", name, pg, dp, pg / dp }'
}
compare scan 'SELECT max(id), max(at), max(city), sum(amount), max(note) FROM t WHERE random() < 2'
compare aggregate 'SELECT city, sum(amount) FROM t GROUP BY 1 ORDER BY 2 LIMIT 5'
compare join 'SELECT count(*) FROM t a JOIN t b USING (id) WHERE a.amount < 100'
compare lookups "$(seq -f 'SELECT * FROM t WHERE id = %g;' 2000)"
compare insert 'INSERT INTO sink SELECT i, md5(i::text) FROM generate_series(1, 20000) i'
compare 'batched insert' 'INSERT INTO batched SELECT i, md5(i::text) FROM generate_series(1, 200000) i'
compare returning 'INSERT INTO sink SELECT generate_series(1, 10000) RETURNING *'
compare update 'UPDATE t SET amount = amount + 1 WHERE id <= 20000 RETURNING id'
compare 'update by row' 'UPDATE t SET amount = random() WHERE id <= 10000'
grep VmHWM "/proc/$node/status"
