#!/usr/bin/env bash
# Graph algorithms on EDGES (1000000) edges against networkx, and shortest paths against PostgreSQL 15's recursive query.
# Datapunk's times include reading the table. networkx is shown with and without building its graph from a list in memory.
# LOUVAIN=1 adds networkx's Louvain, which takes minutes. PATHS=1 measures only unweighted shortest paths against networkx.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian postgresql-15 python3-networkx python3-scipy python3-psycopg2
options=(--memory 2GB) pg_options="-c shared_buffers=1GB -c work_mem=256MB"
. bench/servers.sh
/usr/bin/python3 bench/graphs/run.py "$dir" "$dp_port" "$pg_port" "${EDGES:-1000000}"
