#!/usr/bin/env bash
# Makes random worlds of roles, objects and rights on Datapunk and a scratch PostgreSQL 15, those from SEED on,
# has random roles try COUNT statements in them, and reports every difference that has no written reason.
set -euo pipefail
cd "$(dirname "$0")/.."
seed=${SEED:-$RANDOM}
echo "SEED=$seed"
go test ./test/fuzz -count=1 -timeout 0 -v -run '^TestAccessFuzz$' -args -access-seed "$seed" -access "${COUNT:-100000}"
# A masked role must get the same answers from two databases whose raw values differ.
go test ./feature/security/anon -count=1 -timeout 0 -args -access-seed "$seed" -access "$((${COUNT:-100000} / 5))"
