#!/usr/bin/env bash
# pgbench (tpcb-like) on three nodes in alternating turns: plain, encrypted, and with pgaudit.log = write into the audit chain.
# SECONDS_EACH (6), ROUNDS (6), CLIENTS (8), SCALE (10), PORT (5492 and the next two), DATAPUNK (bin/datapunk).
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5492} names=(plain encrypted audited) nodes=()
export PGHOST=127.0.0.1 PGUSER=postgres PGDATABASE=postgres
trap 'kill "${nodes[@]}"; wait; rm -rf "$dir"' EXIT
head -c 32 /dev/urandom | base64 >"$dir/key"

tps() { pgbench -p $((port + $1)) -n -M prepared -c "${CLIENTS:-8}" -T "$2" | awk '/^tps/ { print $3 }'; }
start() {
  "${DATAPUNK:-bin/datapunk}" start --data "$dir/$1" --listen "$PGHOST:$((port + $1))" --socket '' --memory 1GB "${@:2}" 2>"$dir/$1.log" &
  nodes+=($!)
  until grep -qs 'ready on' "$dir/$1.log"; do
    kill -0 $! || { cat "$dir/$1.log"; exit 1; }
    sleep 0.1
  done
  pgbench -p $((port + $1)) -i -q -s "${SCALE:-10}" 2>/dev/null
  tps "$1" 2 >/dev/null
}
start 0
start 1 --encryption-key-file "$dir/key"
start 2 -c pgaudit.log=write -c pgaudit.log_destination=table -c pgaudit.log_when_full=overwrite
[ -f "$dir/1/KEYRING" ] && [ -d "$dir/2/pg_audit" ] || { echo 'encryption or auditing is not in effect'; exit 1; }

printf '%10s' "${names[@]}"
echo
for round in $(seq "${ROUNDS:-6}"); do
  for turn in 0 1 2; do
    i=$(((round + turn) % 3))
    result[i]=$(tps $i "${SECONDS_EACH:-6}")
  done
  echo "${result[@]}"
done | awk '{ printf "%10d%10d%10d\n", $1, $2, $3; plain += $1; encrypted += $2; audited += $3 }
  END { printf "encrypted / plain %.3f (target 0.95)\naudited / plain   %.3f (target 0.90)\n", encrypted / plain, audited / plain }'
