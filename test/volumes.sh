#!/usr/bin/env bash
# nbdcopy and qemu-img round-trip an image of MB (64) megabytes through a volume on three nodes: over TLS, from a snapshot, after the
# leader is killed, and from a restored dump.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian libnbd-bin qemu-utils
dir=$(mktemp -d) port=${PORT:-5670} mb=${MB:-64} nodes=()
trap 'kill "${nodes[@]}" 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
export PGHOST=127.0.0.1 PGPORT=$((port + 1)) PGUSER=postgres
sql() { psql -XAtq -v ON_ERROR_STOP=1 "$@"; }
await() { for _ in $(seq 300); do "$@" >/dev/null 2>&1 && return; sleep 0.2; done; "$@"; }
start() { # NUMBER FLAG...
  bin/datapunk start --data "$dir/$1" --listen "127.0.0.1:$((port + $1))" --socket '' -c "datapunk.nbd_listen=127.0.0.1:$((port + 5 + $1))" "${@:2}" >"$dir/$1.log" 2>&1 &
  nodes+=($!)
  await sql -p $((port + $1)) -c 'SELECT 1'
}
start 0
token=$(bin/datapunk token --url "postgres://postgres@127.0.0.1:$port")
for i in 1 2; do start $i --join "127.0.0.1:$port" --token "$token"; done
await bin/datapunk status --url "postgres://postgres@127.0.0.1:$port"

head -c "${mb}M" /dev/urandom >"$dir/first"
head -c 5000001 /dev/urandom >"$dir/second" && truncate -s "${mb}M" "$dir/second"
qemu-img convert -f raw -O qcow2 "$dir/second" "$dir/second.qcow2"
sql -c "SELECT datapunk.create_volume('v', '${mb}MB')" >/dev/null
name=$(sql -c "SELECT datapunk.export_volume('v')") leader=127.0.0.1:$((port + 5))
nbdcopy "$dir/first" "nbd://$leader/$name"
qemu-img compare -q -f raw -F raw "$dir/first" "nbd://$leader/$name"
mkdir "$dir/tls" && cp "$dir/0/server.crt" "$dir/tls/ca-cert.pem"
nbdcopy "nbds://localhost:$((port + 5))/$name?tls-certificates=$dir/tls" - | cmp - "$dir/first"
sql -c "SELECT datapunk.snapshot_volume('v', 's')" >/dev/null
qemu-img convert -n "$dir/second.qcow2" "nbd://$leader/$name"
if nbdinfo "nbd://$leader/postgres/v" >/dev/null 2>&1; then echo "a wrong name was accepted"; exit 1; fi

kill -9 "${nodes[0]}"
find_leader() { for i in 6 7; do leader=127.0.0.1:$((port + i)) && nbdinfo --size "nbd://$leader/$name" && return; done; }
await find_leader
nbdcopy "nbd://$leader/$name" - | cmp - "$dir/second"
createdb copy && pg_dump | sql copy >/dev/null
nbdcopy "nbd://$leader/$(sql copy -c "SELECT datapunk.export_volume('v', 's')")" - | cmp - "$dir/first"
echo "all images are equal"
