#!/usr/bin/env bash
# Random questions that need few rows, through views, joins and partitions (testdata/forms), on PostgreSQL 15 and Datapunk in turn: equal
# answers, and those that take much longer here. COUNT (3000) of SEED (1).
set -euo pipefail
cd "$(dirname "$0")/.."
. .ci/servers.sh
go run ./testdata/forms -seed "${SEED:-1}" -count "${COUNT:-3000}" \
  "host=$dir port=5491 user=postgres dbname=postgres" "host=$dir port=5492 user=postgres dbname=postgres"
