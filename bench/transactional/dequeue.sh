#!/usr/bin/env bash
# Job queues with a backlog of JOBS (100000), polled in the ways of four libraries while they drain. Each transaction takes jobs, finishes
# them and adds as many, so that the backlog lasts. The oldest job is never due. Options are those of bench/compare.sh.
set -euo pipefail
cd "$(dirname "$0")/../.."
SECONDS_EACH=${SECONDS_EACH:-1} CLIENTS=${CLIENTS:-4}
. bench/compare.sh
for port in "$pg_port" "$dp_port"; do sql "$port" -v jobs="${JOBS:-100000}" -f bench/transactional/dequeue/schema.sql; done
header
for workload in advisory mutex composite scheduler; do
  script=bench/transactional/dequeue/$workload.sql
  same -f "$script" -f "$script" -f "$script" -c "SELECT * FROM ${workload}_state"
  compare "queue-$workload" -f "$script"
done
