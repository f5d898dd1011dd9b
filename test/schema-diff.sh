#!/usr/bin/env bash
# Runs an application's migrations one by one. After each, applies datapunk.schema_diff to a copy of the previous state, and compares
# the output of pg_dump -s. At the end it also builds the last state from an empty database.
#
#   test/schema-diff.sh DIRECTORY [SETUP.sql]
#
# The migrations are the .sql files below DIRECTORY in the order of their paths without hyphens, except those named *down.sql.
# SETUP.sql runs first. KEEP names a directory for the diffs of failures.
set -euo pipefail
migrations=$(realpath "$1") setup=${2:+$(realpath "$2")}
cd "$(dirname "$0")/.."
dir=$(mktemp -d)
export PGHOST=$dir PGPORT=${PORT:-5493} PGUSER=postgres PGOPTIONS='-c client_min_messages=error'
bin/datapunk start --data "$dir/data" --listen "127.0.0.1:$PGPORT" --socket "$dir" 2>"$dir/log" &
node=$!
trap 'kill $node; wait; rm -rf "$dir"' EXIT
sql() { psql -X -qAt -v ON_ERROR_STOP=1 "$@"; }
for _ in $(seq 200); do sql -c '' 2>/dev/null && break; sleep 0.05; done
dump() { pg_dump -s "$1" | grep -vE '^\\(un)?restrict'; }
# Sorts the columns of each CREATE TABLE.
unordered() { awk '/^CREATE .*TABLE .*\($/ { print; inside = 1; fflush(); next } inside && /^\)/ { close("sort"); inside = 0 }
  inside { sub(/,$/, ""); print | "sort"; next } { print }' "$1"; }

equal=0 reordered=0 failed=0 refused=0
check() { # NAME
  sql -c "SELECT ddl FROM datapunk.schema_diff('previous', 'app')" >"$dir/diff.sql"
  if sql -d previous -1 -c 'SET LOCAL search_path = pg_catalog' -f "$dir/diff.sql" >/dev/null; then
    dump app >"$dir/want"
    dump previous >"$dir/got"
    if cmp -s "$dir/want" "$dir/got"; then equal=$((equal + 1)); return; fi
    if diff <(unordered "$dir/want") <(unordered "$dir/got"); then reordered=$((reordered + 1)); echo "column order: $1"; return; fi
  fi
  failed=$((failed + 1))
  echo "FAIL: $1"
  [ -z "${KEEP:-}" ] || cp "$dir/diff.sql" "$KEEP/${1//\//_}"
}

sql -c 'CREATE DATABASE app'
[ -z "$setup" ] || sql -d app -f "$setup"
while read -r file; do
  sql -c 'DROP DATABASE IF EXISTS previous' -c 'CREATE DATABASE previous TEMPLATE app'
  # Some migrations cannot run in a transaction.
  if sql -d app -1 -f "$migrations/$file" >/dev/null 2>&1 || sql -d app -f "$migrations/$file" >/dev/null; then
    check "$file"
  else
    refused=$((refused + 1))
    echo "the migration itself failed: $file"
  fi
done < <(find "$migrations" -name '*.sql' ! -name '*down.sql' -printf '%P\n' | awk '{ key = $0; gsub(/-/, "", key); print key "\t" $0 }' | LC_ALL=C sort | cut -f2)
sql -c 'DROP DATABASE IF EXISTS previous' -c 'CREATE DATABASE previous'
check "from an empty database"
echo "$equal equal, $reordered equal but for column order, $failed different, $refused migrations failed"
[ "$failed" = 0 ]
