#!/usr/bin/env bash
# Statements as people write them every day (bench/everyday), on PostgreSQL 15 and Datapunk in turn, on one file system: times and
# ratios. RUNS (3) for each, ONLY=text for some.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
go run ./bench/everyday -runs "${RUNS:-3}" -only "${ONLY:-}" \
  "host=$dir port=5491 user=postgres dbname=postgres" "host=$dir port=5492 user=postgres dbname=postgres"
