#!/usr/bin/env bash
# Random questions that need few rows, through views, joins and partitions (bench/forms), on PostgreSQL 15 and Datapunk in turn: equal
# answers, and those that take much longer here. COUNT (3000) of SEED (1); then as many about small tables, for their answers.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
servers=("host=$dir port=5491 user=postgres dbname=postgres" "host=$dir port=5492 user=postgres dbname=postgres")
go run ./bench/forms -seed "${SEED:-1}" -count "${COUNT:-3000}" "${servers[@]}"
go run ./bench/forms -seed "${SEED:-1}" -count "${COUNT:-3000}" -grammar layers -rows 4000 -runs 3 "${servers[@]}" | grep -v '^ *[0-9]*\.[0-9] '
