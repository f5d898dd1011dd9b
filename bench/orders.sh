#!/usr/bin/env bash
# QUESTIONS (30) random ones of SEED over a skewed catalog of films (bench/orders): the planner's time beside that of the best of ORDERS
# (30) random orders of their joins.
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
go run ./bench/orders -load -questions "${QUESTIONS:-30}" -orders "${ORDERS:-30}" -seed "${SEED:-1}" "host=$dir port=5492 user=postgres dbname=postgres"
