#!/usr/bin/env bash
# Random questions that need few rows, through views, joins and partitions (bench/forms), on PostgreSQL 15 and Datapunk in turn: equal
# answers, and those that take much longer here. COUNT (3000) of SEED (1); as many that lock and change rows; both kinds again on freshly
# changed tables; and as many about small tables, for their answers.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
servers=("host=$dir port=5491 user=postgres dbname=postgres" "host=$dir port=5492 user=postgres dbname=postgres")
go build -o "$dir/forms" ./bench/forms
forms() { "$dir/forms" -seed "${SEED:-1}" -count "${COUNT:-3000}" "$@" "${servers[@]}"; }
forms
forms -loaded -grammar writes
forms -loaded -grammar writes -churn
forms -loaded
forms -grammar layers -rows 4000 -runs 3 | grep -v '^ *[0-9]*\.[0-9] '
