#!/usr/bin/env bash
# Nearest-neighbour and ST_DWithin joins of about 1,000 rows, against PostGIS on PostgreSQL 18. Rates are joins per second.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/install.sh
pg=$(conda postgis postgresql=18 postgis)
pg_options="-c jit=off -c shared_preload_libraries=postgis-3"
. bench/transactional/statements.bash
both -f bench/transactional/spatial.sql
header
while IFS='|' read -r name text; do statement "$name" 5 "$text"; done <bench/transactional/spatial.txt
