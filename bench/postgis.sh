#!/usr/bin/env bash
# Spatial joins and nearest neighbours against PostGIS on PostgreSQL 15, with POINTS (500000) points in memory. Prints the best of
# three runs and the CPU time of all three; a ratio above 1 means that Datapunk is faster. Fails if the answers differ.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian postgresql-15-postgis-3
pg_options="-c shared_buffers=1GB -c jit=off"
. bench/servers.sh
for port in "$pg_port" "$dp_port"; do sql "$port" -v points="${POINTS:-500000}" <bench/postgis/load.sql; done

query() { sql "$1" -Atc "$2"; }
statements() { "$pg/pgbench" -h "$dir" -p "$1" -U postgres -n -M "$2" -t 5000 -f bench/postgis/nearest.sql | grep processed; }
compare() { # NAME FUNCTION ARGUMENT
  local figures=() port start best before took
  for port in "$pg_port" "$dp_port"; do
    best=999999 before=$(cpu "$port")
    for _ in 1 2 3; do
      start=$(date +%s%3N)
      "$2" "$port" "$3" >"$dir/answer.$port"
      took=$(($(date +%s%3N) - start)) best=$((took < best ? took : best))
    done
    figures+=("$best" $(($(cpu "$port") - before)))
  done
  diff "$dir/answer.$pg_port" "$dir/answer.$dp_port"
  echo "${figures[@]}" | awk -v name="$1" '{ printf "%-38s %7d ms %7d ms %6.2f %9.2f\n", name, $1, $3, $1 / $3, $2 / ($4 ? $4 : 1) }'
}
printf '%-38s %10s %10s %6s %9s\n' '' PostGIS Datapunk ratio 'CPU ratio'
while IFS='|' read -r name text; do compare "$name" query "$text"; done <bench/postgis/queries.txt
for mode in simple prepared; do compare "10 nearest, 5,000 $mode statements" statements "$mode"; done
