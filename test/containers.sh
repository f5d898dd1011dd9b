#!/usr/bin/env bash
# Runs the container's entrypoint as local processes: bootstrap, restarts, lost volumes, and the scaling signal across a failover.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) port=${PORT:-5690} pods=()
trap '[ $? = 0 ] || tail "$dir"/*.log; kill "${pods[@]}" 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
ln -s "${BINARY:-$PWD/bin/datapunk}" "$dir/datapunk"
export PATH=$dir:$PATH PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres PGPASSWORD="it's a \$ecret"
export DATAPUNK_PASSWORD_FILE=$dir/password DATAPUNK_PEERS=$PGHOST:$port,$PGHOST:$((port + 1)),$PGHOST:$((port + 2))
echo "$PGPASSWORD" >"$DATAPUNK_PASSWORD_FILE"
sql() { psql -XAtq -c "$1"; }
holds() { [ "$(sql "SELECT $1")" = t ]; }
await() { for _ in $(seq 200); do "$@" >/dev/null 2>&1 && return; sleep 0.2; done; echo "timed out: $*"; return 1; }
healthy() { await holds "count(*) = ${1:-3} AND bool_and(state = 'ready') AND sum((role <> 'spare')::int) = 3 FROM datapunk.nodes"; }
passed() { holds "count(*) = 1000 FROM t"; echo "ok: $1"; }
crash() { for i; do kill -9 "${pods[i]}"; wait "${pods[i]}" 2>/dev/null || true; unset 'pods[i]'; done; }
start() {
  for i; do
    PGPASSWORD='' DATAPUNK_DATA=$dir/$i DATAPUNK_LISTEN=$PGHOST:$((port + i)) DATAPUNK_ADVERTISE=$PGHOST:$((port + i)) \
      examples/kubernetes/entrypoint.sh --socket '' --memory 256MB >"$dir/$i.log" 2>&1 &
    pods[i]=$!
  done
}

DATAPUNK_BOOTSTRAP=true start 2 1 0
healthy
sql "CREATE TABLE t AS SELECT generate_series(1, 1000)"
passed bootstrap

crash 0
rm -r "$dir/0"
DATAPUNK_BOOTSTRAP=true start 0
healthy
passed "pod 0 with an empty volume joins, even if it may bootstrap"

# stray runs a misconfigured pod beside the cluster, until it prints a message.
stray() { # PEER MESSAGE [FLAG...]
  rm -f "$dir/stray.log"
  DATAPUNK_BOOTSTRAP=true DATAPUNK_DATA=$dir/stray DATAPUNK_LISTEN=$PGHOST:$((port + 4)) DATAPUNK_ADVERTISE=$PGHOST:$((port + $1)) \
    examples/kubernetes/entrypoint.sh --socket '' "${@:3}" >"$dir/stray.log" 2>&1 &
  pods[4]=$!
  await grep -q "$2" "$dir/stray.log"
  crash 4 2>/dev/null || true # it may have exited
}
stray 0 'a member still runs'
stray 0 'use DATAPUNK_DATA' --data "$dir/other"
DATAPUNK_PEERS=${DATAPUNK_PEERS//,/, } stray 0 'without spaces'
mkdir "$dir/stray" && touch "$dir/stray/FORMAT"
stray 0 'runs another'
stray 1 'only the first peer'
healthy
passed "a misconfigured pod neither removes a member nor starts a second database"

crash 0 1 2
start 0 1 2
healthy
passed "restart of all"

crash 0 1 2
rm -r "$dir/0"
start 0
await grep -q 'waiting for a peer' "$dir/0.log"
start 1 2
healthy
passed "pod 0 with an empty volume waits for the others"

crash 0 1 2
rm -r "$dir/0"
DATAPUNK_BOOTSTRAP=true start 0
await holds true
crash 0
start 0
await holds true
start 1 2
await grep -q 'is in no cluster' "$dir/0.log"
refused() { ! "$@"; }
await refused sql "CREATE TABLE IF NOT EXISTS lost ()"
refused datapunk token --url "postgres://postgres@$PGHOST:$port/postgres" 2>/dev/null
crash 0
rm -r "$dir/0"
start 0
healthy
passed "a database that was bootstrapped by mistake is fenced, even after a restart"

sql "SELECT datapunk.enable_scaling(3, 4, target_utilization => 0.01, schedule => '1 s')" >/dev/null
leader=$(($(sql "SELECT split_part(address, ':', 2) FROM datapunk.nodes WHERE role = 'leader'") - port))
PGPORT=$((port + (leader + 1) % 3))
burn() { sql "DO \$\$ BEGIN WHILE clock_timestamp() < now() + '7 s' LOOP $1; END LOOP; END \$\$"; }
burn "UPDATE t SET generate_series = 1 WHERE generate_series = 1"
await holds "desired_nodes = 3 AND advice LIKE 'The leader%' FROM datapunk.scaling_status"
passed "a busy leader asks for no node"
PGOPTIONS='-c default_transaction_read_only=on' burn "PERFORM count(*) FROM t"
await holds "desired_nodes = 4 FROM datapunk.scaling_status"
start 3
healthy 4
passed "a busy follower asks for a node, which joins"

crash $leader
await holds true
await holds "desired_nodes = 4 AND checked_at > '$(sql 'SELECT now()')' FROM datapunk.scaling_status"
passed "the next leader continues the signal while a node is down"
