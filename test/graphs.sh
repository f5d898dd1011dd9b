#!/usr/bin/env bash
# Compares the graph functions with networkx on GRAPHS (40) random graphs.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian postgresql-15 python3-networkx python3-scipy python3-psycopg2
. bench/servers.sh
/usr/bin/python3 test/graphs/compare.py "host=$dir port=$dp_port user=postgres" "${GRAPHS:-40}"
