#!/usr/bin/env bash
# Compares the feature store with Feast on ROUNDS random histories, beginning with SEED.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/install.sh
peer=$(conda feast feast psycopg)
dir=$(mktemp -d) port=${PORT:-5688}
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "127.0.0.1:$port" 2>"$dir/log" &
node=$!
trap 'kill $node; wait $node; rm -rf "$dir"' EXIT
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres FEAST_USAGE=False
for _ in $(seq 200); do pg_isready -q && break; sleep 0.1; done
"$peer/python" -W ignore test/feast/compare.py "$dir"
