#!/usr/bin/env bash
# CLIENTS (32) clients do everything at once to one node for MINUTES (60), after a short shift whose
# traces are the measure: see test/soak. Then the log must be quiet and the directory sound.
set -euo pipefail
cd "$(dirname "$0")/.."
port=${PORT:-5497}
dir=$(mktemp -d)
trap 'kill $node 2>/dev/null || true; wait $node 2>/dev/null || true; rm -rf "$dir"' EXIT
"${GO:-go}" build -o "$dir/soak" ./test/soak
GODEBUG=memprofilerate=16384 bin/datapunk start --data "$dir/data" --listen "127.0.0.1:$port" --socket "" --pprof "127.0.0.1:$((port + 1))" 2>"$dir/log" &
node=$!
for _ in $(seq 100); do grep -q ready "$dir/log" && break; sleep 0.05; done
failed=0
"$dir/soak" -url "postgres://postgres@127.0.0.1:$port/postgres?sslmode=disable" -pprof "127.0.0.1:$((port + 1))" -pid $node -data "$dir/data" \
  -minutes "${MINUTES:-60}" -clients "${CLIENTS:-32}" -seed "${SEED:-1}" || failed=1
kill $node || failed=1
wait $node || failed=1
# The clients provoke errors, and check their codes themselves.
if grep -vE '^datapunk: (ready on|console at) |^\s|\] (ERROR|FATAL|DETAIL|HINT|CONTEXT|STATEMENT): |\] LOG:  checkpoint |is not a PostgreSQL backend' "$dir/log" >"$dir/said"; then
  echo "the log should be quiet:"
  head -100 "$dir/said"
  failed=1
fi
bin/datapunk check "$dir/data" || failed=1
exit $failed
