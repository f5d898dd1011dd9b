#!/usr/bin/env bash
# Runs plv8's regression files against a node, shows the differences, and fails if fewer match than docs/reference/maturity.md says.
# SOURCE is a checkout of plv8/plv8 3.2.2; without it one is cloned.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5667}
"${DATAPUNK:-bin/datapunk}" start --data "$dir/data" --listen "127.0.0.1:$port" 2>"$dir/log" &
node=$!
trap 'kill $node; wait; rm -rf "$dir"' EXIT
if [ -z "${SOURCE:-}" ]; then
  SOURCE=$dir/source
  git clone -q --depth 1 --branch v3.2.2 https://github.com/plv8/plv8 "$SOURCE"
fi
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres PGTZ=PST8PDT PGDATESTYLE='Postgres, MDY' PGOPTIONS='-c plv8.memory_limit=256'
for _ in $(seq 200); do psql -Xqc 'CREATE DATABASE contrib_regression' 2>/dev/null && break; sleep 0.1; done

files=(init-extension plv8 plv8-errors scalar_args inline json startup_pre startup varparam json_conv jsonb_conv window guc es6 arraybuffer
  composites currentresource startup_perms bytea find_function_perms memory_limits reset show array_spread regression procedure bigint)
failed=()
for name in "${files[@]}"; do
  psql -Xaq -d contrib_regression <"$SOURCE/sql/$name.sql" >"$dir/got" 2>&1 || true
  for expected in "$SOURCE/expected/$name"{,_[0-9]}.out; do
    if cmp -s "$expected" "$dir/got"; then continue 2; fi
  done
  failed+=("$name")
  diff "$SOURCE/expected/$name.out" "$dir/got" | sed "s/^/$name: /" || true
done
echo "$((${#files[@]} - ${#failed[@]})) of ${#files[@]} files are identical; others: ${failed[*]}"
[ $((${#files[@]} - ${#failed[@]})) -ge 19 ]
