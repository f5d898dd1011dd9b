#!/usr/bin/env bash
# Runs random transactions against nodes that are killed now and then, MINUTES for each isolation level (or for
# LEVEL alone), and looks in what they saw for anomalies (docs/internals/isolation-testing.md).
# BIN names a server to run in place of this source.
set -euo pipefail
cd "$(dirname "$0")/.."
seed=${SEED:-$RANDOM}
echo "SEED=$seed"
go test ./test/chaos -count=1 -timeout 0 -v -run '^TestHistory$' -args -history-seed "$seed" -minutes "${MINUTES:-3}" -level "${LEVEL:-}" \
  -history-binary "${BIN:+$(realpath "$BIN")}"
