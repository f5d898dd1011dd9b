#!/usr/bin/env bash
# Asks Datapunk and a scratch PostgreSQL (test/conditions.sh) the same COUNT random statements, those of SEED, as many
# broken ones, and ten times as many texts to read, and reports every difference that has no written
# reason. COUNT/100 forms are also put into themselves until Datapunk refuses them, and
# COUNT/40 statements of the logic files grow. COUNT/20 of their queries are asked in views, functions and cursors.
# COUNT/4 statements are about plans, and COUNT/20 questions about the operators of each group of types. COUNT/100 series of changes are made to tables.
# ONLY=Input, Garbled, Nested, Pumped, Wrapped, Ways, Effects, Drift, Loads, Operator, Changes or SQL asks one kind.
# Loads runs COUNT/2000 seeds. SMALL=1 shrinks all thresholds of size, and checks invariants.
# SQL, Ways and Effects switch random optimizations off and force fallbacks; DISABLED=all, or another list, fixes the choice.
# RESULT_CACHE=1 enables the result cache and compares the second run of each query of the kinds SQL and Ways.
# SHARDS=1 compares distributed tables on three nodes with plain tables on one, for those two kinds.
# It also runs COUNT/20 transactions of several bulk statements with lock waits (ONLY=Bulk).
set -euo pipefail
cd "$(dirname "$0")/.."
seed=${SEED:-$RANDOM}
count=${COUNT:-20000}
[ "${SHARDS:-0}" = 0 ] || ONLY=${ONLY:-(SQL|Ways|Bulk)}
. test/conditions.sh
go test ${SMALL:+-tags invariants,small} ./test/fuzz -count=1 -timeout 0 -v -run "^Test${ONLY:-(SQL|Ways|Effects|Drift|Loads|Operator|Changes|Garbled|Input|Nested|Pumped|Wrapped)}Fuzz\$" \
  -args -seed "$seed" -statements "$count" -garbled "$count" -nested "$((count / 100))" -pumped "$((count / 40))" -wrapped "$((count / 20))" -inputs "$((count * 10))" \
  -drift "$((count / 20))" -ways "$((count / 4))" -operators "$((count / 20))" -series "$((count / 100))" \
  -loads "$((count / 2000))" -effects "$((count / 10))" ${DISABLED+-disabled="$DISABLED"} \
  -transactions "$((count / 20))" -sharded="${SHARDS:-0}" -result-cache="${RESULT_CACHE:-0}"
