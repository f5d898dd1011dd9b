#!/usr/bin/env bash
# Reads pg_depend after each DDL statement, as migration tools do, in a database of TABLES (600) tables. Prints the query's time on
# PostgreSQL 15 and Datapunk.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
for port in 5491 5492; do
  for i in $(seq "${TABLES:-600}"); do
    echo "CREATE TABLE t$i (id serial PRIMARY KEY, name text UNIQUE DEFAULT '', up int REFERENCES t$(((i + 1) / 2)));"
  done | sql $port -f - -c ANALYZE
done
measure() { # NAME QUERY
  printf '%s;\n' 'ALTER TABLE t9 ALTER up SET DEFAULT 1' "$2" >"$dir/script"
  for port in 5491 5492; do
    "$pg/pgbench" -n -r -t 500 -f "$dir/script" -h "$dir" -p $port -U postgres postgres | awk '/SELECT/ { printf "%s ", $1 }'
  done | awk -v name="$1" '{ printf "%-16s PostgreSQL %.2f ms, Datapunk %.2f ms: %.2f times its time\n", name, $1, $2, $2 / $1 }'
}
measure dependents "SELECT objid FROM pg_depend WHERE refclassid = 'pg_class'::regclass AND refobjid = 't9'::regclass"
measure 'owned sequence' "SELECT s.relname FROM pg_depend d JOIN pg_class s ON s.oid = d.objid AND s.relkind = 'S' WHERE refobjid = 't9'::regclass"
measure 'all rows' 'SELECT deptype, count(*) FROM pg_depend GROUP BY 1'
