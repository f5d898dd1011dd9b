#!/usr/bin/env bash
# Runs pgmq's regression file and isolation test against a node, and compares results and errors. Statements on pg_partman, which is
# not needed, notices and PL/pgSQL's context lines are left out. SOURCE is a checkout of pgmq/pgmq v1.5.1; without it one is cloned.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5662}
bin/datapunk start --data "$dir/data" --listen "127.0.0.1:$port" 2>"$dir/log" &
node=$!
trap 'kill $node; wait; rm -rf "$dir"' EXIT
if [ -z "${SOURCE:-}" ]; then
  SOURCE=$dir/source
  git clone -q --depth 1 --branch v1.5.1 https://github.com/pgmq/pgmq "$SOURCE"
fi
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres
for _ in $(seq 200); do psql -Xqc 'CREATE DATABASE isolation' 2>/dev/null && break; sleep 0.1; done
cd "$SOURCE/pgmq-extension/test"
relevant() { grep -vE 'EXTENSION.*pg_partman|^(NOTICE:|(DETAIL:  )?drop cascades|CONTEXT:|SQL statement|PL/pgSQL function)' "$@"; }
relevant sql/base.sql | psql -Xaq 2>&1 | relevant | diff -U1 <(relevant expected/base.out) - >"$dir/diff" || true
cat "$dir/diff"
[ "$(grep -c '^@@' "$dir/diff")" = 3 ] # docs/reference/maturity.md explains these
relevant specs/transaction_tests.spec | /usr/lib/postgresql/15/lib/pgxs/src/test/isolation/isolationtester dbname=isolation |
  diff <(grep -v 'already exists' expected/transaction_tests.out) -
echo "the isolation test passed"
