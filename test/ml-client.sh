#!/usr/bin/env bash
# Usage: test/ml-client.sh SCRIPT. Runs a Python script with the machine learning libraries against a new node, which PG* names.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
bin=$(conda ml python=3.12 scikit-learn 'lightgbm=*=cpu*' py-xgboost-cpu skl2onnx 'onnxruntime=*=*cpu' mlflow-skinny pandas psycopg)
dir=$(mktemp -d)
export PGHOST=127.0.0.1 PGPORT=${PORT:-5693} PGUSER=postgres PGDATABASE=postgres MLFLOW_DISABLE_TELEMETRY=true OMP_NUM_THREADS=1
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "$PGHOST:$PGPORT" 2>"$dir/log" &
node=$!
trap 'kill $node; wait $node; rm -rf "$dir"' EXIT
for _ in $(seq 200); do pg_isready -q && break; sleep 0.1; done
TMPDIR=$dir "$bin/python" -B -W ignore "$@"
