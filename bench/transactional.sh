#!/usr/bin/env bash
# Runs all benchmarks of what applications do, each against PostgreSQL 15.
set -euo pipefail
cd "$(dirname "$0")/.."
SECONDS_EACH=${SECONDS_EACH:-10} CLIENTS="1 8" MODES="simple prepared" SCRIPTS="select-only simple-update tpcb-like" bench/oltp.sh
for script in bench/transactional/*.sh bench/{rows,cold,connections}.sh; do
  printf '\n%s\n' "$script"
  "$script"
done
