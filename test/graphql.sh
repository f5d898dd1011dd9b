#!/usr/bin/env bash
# Runs pg_graphql's regression files against a node, and fails unless 90 % give the expected output. Differences go to bin/graphql.
# SOURCE is a checkout of supabase/pg_graphql 1.6.1; without it one is cloned.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5671} out=bin/graphql
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "127.0.0.1:$port" 2>"$dir/log" &
node=$!
trap 'kill $node; wait; rm -rf "$dir"' EXIT
if [ -z "${SOURCE:-}" ]; then
  SOURCE=$dir/source
  git clone -q https://github.com/supabase/pg_graphql "$SOURCE"
  git -C "$SOURCE" checkout -q a4bebe1a0c451283e7af4c2b8d48f9ae78d8edf9
fi
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres PGTZ=PST8PDT PGDATESTYLE='Postgres, MDY' PGCLIENTENCODING=UTF8
export PGOPTIONS='-c graphql.max_cost=0' # pg_graphql has no such limit
for _ in $(seq 200); do psql -Xqc 'CREATE DATABASE contrib_regression' 2>/dev/null && break; sleep 0.1; done
psql -Xq -v ON_ERROR_STOP=1 -d contrib_regression -f "$SOURCE/test/fixtures.sql"
rm -rf $out && mkdir -p $out
all=0 passed=0
for expected in "$SOURCE"/test/expected/*.out; do
  name=$(basename "$expected" .out) all=$((all + 1))
  psql -Xaq -d contrib_regression <"$SOURCE/test/sql/$name.sql" >"$out/$name.out" 2>&1 || true
  if diff "$expected" "$out/$name.out" >"$out/$name.diff"; then
    passed=$((passed + 1))
    rm "$out/$name".*
  else
    echo "differs: $name"
  fi
done
echo "$passed of $all files ($((100 * passed / all)) %)"
[ $((100 * passed / all)) -ge 90 ]
