#!/usr/bin/env bash
# The learners of pgml.train against scikit-learn and LightGBM on five data sets.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/ml/node.sh
OMP_NUM_THREADS=1 "$python" test/ml/learners.py "$url"
