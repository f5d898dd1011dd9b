#!/usr/bin/env bash
# PL/pgSQL loops over 200,000 rows, function calls and row triggers, against PostgreSQL 15. Rates are calls per second.
set -euo pipefail
cd "$(dirname "$0")/../.."
pg_options="-c jit=off"
. bench/transactional/statements.bash
both -f bench/transactional/loops.sql
settle "$dp_port"
header
for name in over_rows branches fetches lookups arithmetic calls triggers; do statement "loop-${name/_/-}" 3 "SELECT $name()"; done
update_half() { sql "$1" -c 'UPDATE entry SET amount = amount + 1 WHERE id % 2 = 0'; }
statement loop-updated 3 'SELECT over_rows()' update_half
