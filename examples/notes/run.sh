#!/usr/bin/env bash
# Starts a scratch cluster of three nodes on PORT and the next two ports, and runs the example against it.
set -euo pipefail
cd "$(dirname "$0")"
npm run -s build
datapunk=${DATAPUNK:-../../bin/datapunk} port=${PORT:-5681} dir=$(mktemp -d) nodes=() urls=()
trap 'kill "${nodes[@]}" 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

url() { echo "postgres://postgres@127.0.0.1:$1/postgres"; }
sql() { psql -XAtq -v ON_ERROR_STOP=1 "$(url "$port")" "$@"; }
start() { # PORT FLAGS
  "$datapunk" start --data "$dir/$1" --listen "127.0.0.1:$1" "${@:2}" 2>>"$dir/log" &
  nodes+=($!) urls+=("http://127.0.0.1:$1")
}
retry() {
  for _ in $(seq 300); do "$@" 2>/dev/null && return; sleep 0.2; done
  cat "$dir/log" >&2
  return 1
}

start "$port"
disown # the example kills it
token=$(retry "$datapunk" token --url "$(url "$port")")
for follower in $((port + 1)) $((port + 2)); do DATAPUNK_TOKEN=$token start $follower --join "127.0.0.1:$port"; done
for follower in $((port + 1)) $((port + 2)); do retry "$datapunk" status --url "$(url $follower)" >/dev/null; done
sql -f schema.sql >/dev/null

sign() { sql -c "SELECT datapunk.sign_jwt(jsonb_build_object('role', 'authenticated', 'sub', '$1'))"; }
API_KEY=$(sql -c "SELECT datapunk.create_api_key('notes', 'anon')") TOKEN_A=$(sign a) TOKEN_B=$(sign b) URLS=${urls[*]} LEADER_PID=${nodes[0]} \
  node dist/main.js
