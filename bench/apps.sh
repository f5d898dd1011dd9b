#!/usr/bin/env bash
# The questions of applications (bench/apps) asked of PostgreSQL 15 and Datapunk in turn, on one file system: times,
# ratios, and how wrong Datapunk's estimates are. RUNS (5) for each, ONLY=text for some. QUESTIONS=300 SEED=1 asks so many
# random ones instead, and prints those that take more than three times as long as on PostgreSQL.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
go run ./bench/apps -load -runs "${RUNS:-5}" -only "${ONLY:-}" -random "${QUESTIONS:-0}" -seed "${SEED:-1}" -most "${MOST:-30s}" \
  "host=$dir port=5491 user=postgres dbname=postgres" "host=$dir port=5492 user=postgres dbname=postgres"
