#!/usr/bin/env bash
# Gradient boosting and batch prediction on ROWS (1000000) rows of 50 features against LightGBM, with two threads each.
# STORAGE is the table's access method: columnar (default) or heap. It prints the best of RUNS (2).
set -euo pipefail
cd "$(dirname "$0")/.."
export GOMAXPROCS=2 OMP_NUM_THREADS=2
. test/ml/node.sh
"$python" bench/ml/run.py "$url" "${ROWS:-1000000}" "${STORAGE:-columnar}" "${RUNS:-2}"
