#!/usr/bin/env bash
# Three nodes, each with a network namespace and a small disk of its own, are killed, paused, cut off and left without room at
# random, for MINUTES (3) at each isolation level (or at LEVEL alone). TestChaos checks what their clients saw. It needs root
# and iproute2. The nodes' wall clocks jump by up to an hour, unless CLOCKS=true: for that the binary is linked with another
# clock_gettime. BIN is another binary, and KEEP=DIR keeps the nodes' logs.
# With SHARDS=1 there are five nodes with distributed tables, whose shards move and split meanwhile.
# With LINKS=3 or 5, TestBrokenLinks breaks each link among that many nodes in turn, and checks that all rows stay writable.
set -euo pipefail
cd "$(dirname "$0")/.."
go=${GO:-go} seed=${SEED:-$RANDOM} net=chaos$$ nodes=$((${SHARDS:-0} ? 5 : 3))
name=TestChaos
[ -z "${LINKS:-}" ] || name=TestBrokenLinks nodes=$LINKS SHARDS=1
echo "SEED=$seed"
dir=$(mktemp -d)
clean() {
  for n in $(seq 0 "$nodes"); do
    kill -9 $(ip netns pids "$net-$n" 2>/dev/null) 2>/dev/null || true
    ip netns delete "$net-$n" 2>/dev/null || true
    ! mountpoint -q "$dir/disk$n" || umount -l "$dir/disk$n"
  done
  [ -z "${KEEP:-}" ] || cp "$dir"/log? "$KEEP" || true
  rm -rf "$dir"
}
trap clean EXIT

overlay=()
if [ "${CLOCKS:-}" != true ]; then
  cat >"$dir/wrong.go" <<'GO'
package main

/*
#include <time.h>
long wrong_by;
int wrong_clock(clockid_t id, struct timespec *t) {
	clock_gettime(CLOCK_MONOTONIC, t);
	if (id == CLOCK_REALTIME) {
		long jump = wrong_by * (t->tv_sec / 7 % 3 - 1);
		clock_gettime(id, t);
		t->tv_sec += jump;
	}
	return 0;
}
*/
import "C"

import (
	"os"
	"time"
	_ "unsafe"
)

//go:linkname clockGettime runtime.vdsoClockgettimeSym
var clockGettime uintptr

func init() {
	if clockGettime == 0 {
		panic("this Go reads the clock in another way: try CLOCKS=true")
	}
	by, _ := time.ParseDuration(os.Getenv("CLOCK_WRONG_BY"))
	C.wrong_by, clockGettime = C.long(by/time.Second), uintptr(C.wrong_clock)
}
GO
  echo "{\"Replace\": {\"$PWD/cmd/datapunk/wrong.go\": \"$dir/wrong.go\"}}" >"$dir/overlay.json"
  overlay=(-overlay "$dir/overlay.json" -ldflags '-s -checklinkname=0')
fi
if [ -n "${BIN:-}" ]; then cp "$BIN" "$dir/datapunk"; else "$go" build "${overlay[@]}" -o "$dir/datapunk" ./cmd/datapunk; fi
"$go" test -vet=off -c -o "$dir/test" ./test/chaos

# Namespace 0 has the clients, and routes between the nodes. Node N is 10.0.N.2. Nothing leads out of them.
ip netns add "$net-0"
ip netns exec "$net-0" sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
for n in $(seq "$nodes"); do
  ip netns add "$net-$n"
  ip -n "$net-0" link add "to$n" type veth peer name wire netns "$net-$n"
  ip -n "$net-0" address add "10.0.$n.1/24" dev "to$n"
  ip -n "$net-$n" address add "10.0.$n.2/24" dev wire
  ip -n "$net-0" link set "to$n" up
  ip -n "$net-$n" link set wire up
  ip -n "$net-$n" link set lo up
  ip -n "$net-$n" route add default via "10.0.$n.1"
  mkdir "$dir/disk$n"
  mount -t tmpfs -o size=1g chaos "$dir/disk$n"
done
CHAOS_NET=$net CHAOS_DIR=$dir ip netns exec "$net-0" "$dir/test" -test.v -test.timeout 0 -test.run "^$name\$" \
  -nodes "$nodes" -sharded="${SHARDS:-0}" -history-seed "$seed" -minutes "${MINUTES:-3}" -level "${LEVEL:-}"
