#!/usr/bin/env bash
# Runs pgAudit's regression suite against a node, shows the differences, and fails if fewer records match than docs/reference/maturity.md says.
# SOURCE is a checkout of pgaudit/pgaudit 1.7.0; without it one is cloned.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5661}
bin/datapunk start --data "$dir/data" --listen "127.0.0.1:$port" 2>"$dir/log" &
node=$!
trap 'kill $node; wait; rm -rf "$dir"' EXIT
if [ -z "${SOURCE:-}" ]; then
  SOURCE=$dir/source
  git clone -q --depth 1 --branch 1.7.0 https://github.com/pgaudit/pgaudit "$SOURCE"
fi
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres
for _ in $(seq 200); do psql -Xqc 'CREATE DATABASE contrib_regression' 2>/dev/null && break; sleep 0.1; done
psql -Xaq -d contrib_regression <"$SOURCE/sql/pgaudit.sql" >"$dir/got" 2>&1

# records FILE: each audit record on one line. A record ends where its quotes are balanced.
records() {
  awk '/^[A-Z]+:  AUDIT: / || open { text = text $0 " "; open = (open + gsub(/"/, "")) % 2; if (!open) { print text; text = "" } }' "$1"
}
share() { # TITLE SED MINIMUM
  records "$SOURCE/expected/pgaudit.out" | sed -E "$2" >"$dir/a"
  records "$dir/got" | sed -E "$2" >"$dir/b"
  diff "$dir/a" "$dir/b" >"$dir/diff" || true
  local all missing
  all=$(wc -l <"$dir/a") missing=$(grep -c '^<' "$dir/diff" || true)
  echo "$1: $((all - missing)) of $all records ($((100 * (all - missing) / all)) %), $(grep -c '^>' "$dir/diff" || true) others"
  [ $((all - missing)) -ge "$3" ]
}
diff "$SOURCE/expected/pgaudit.out" "$dir/got" || true
share identical '' 376
share 'apart from statement numbers' 's/(SESSION|OBJECT),[0-9]+,[0-9]+,/\1,/' 383
