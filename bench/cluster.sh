#!/usr/bin/env bash
# Three nodes on loopback against one: the processor time of a commit over all nodes, and TPC-H with its queries shared.
# The nodes have one machine between them, so a query counts by the processor time of its busiest node: what it would
# take if each had processors of its own. The answers must be equal. Then pgbench's rate while a fourth node is filled, which
# should be four fifths at least. PARTS ("commits queries filling"), SECONDS_EACH (10), RUNS (3), CLIENTS ("1 8 32"), QUERIES ("q01 q02 …"), SF (1), DATA (a directory
# of rows made before) and BALLAST (100 MB that an image has besides) narrow or speed it up.
# With QUOTA=50 the kernel gives each node so many percent of one processor, and a query counts by the time that its client waits.
# That needs root, and the cpu controller of cgroups version 1.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=$(mktemp -d) pids=() groups=() binary=${BIN:-bin/datapunk}
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; wait "${pids[@]}" 2>/dev/null || true; rm -rf "$dir"; for g in "${groups[@]}"; do rmdir "$g"; done' EXIT
export PGHOST=127.0.0.1 PGUSER=postgres PGDATABASE=postgres PGSSLMODE=disable
sql() { psql -X -qAt -v ON_ERROR_STOP=1 -p "549$1" "${@:2}"; }
url() { echo "postgres://postgres@127.0.0.1:549$1"; }
launch() { # number, more flags
  "$binary" start --data "$dir/$1" --listen "127.0.0.1:549$1" --socket '' --memory 4GB -c datapunk.election_timeout=5s "${@:2}" 2>"$dir/$1.log" &
  pids[$1]=$!
}
start() {
  launch "$@"
  for _ in $(seq 300); do sql "$1" -c '' 2>/dev/null && return; sleep 0.1; done
  cat "$dir/$1.log" >&2 && false
}
cpu() { for n in "$@"; do cat "/proc/${pids[$n]}"/task/*/schedstat | awk '{ ns += $1 } END { printf "%d ", ns / 1e6 }'; done; } # ms
quiet() { # until the nodes have nothing more to do
  local before now=0
  while before=$now && sleep 1 && now=$(cpu "${!pids[@]}" | awk '{ for (i = 1; i <= NF; i++) sum += $i; print sum }') && [ $((now - before)) -gt 150 ]; do :; done
}
three() { # the other two join, unless they have
  [ -z "${pids[2]:-}" ] || return 0
  DATAPUNK_TOKEN=$("$binary" token --url "$(url 1)") && export DATAPUNK_TOKEN
  launch 2 --join 127.0.0.1:5491
  launch 3 --join 127.0.0.1:5491
  until "$binary" status --url "$(url 1)" >/dev/null 2>&1; do
    kill -0 "${pids[2]}" && kill -0 "${pids[3]}" && sleep 0.2 || { cat "$dir"/[23].log >&2 && exit 1; }
  done
}
ration() { # each node gets its QUOTA
  local own n
  own=/sys/fs/cgroup/cpu$(awk -F : '$2 ~ /(^|,)cpu(,|$)/ { print $3 }' /proc/self/cgroup)
  [ -w "$own/cpu.cfs_quota_us" ] || { echo "QUOTA needs root and cgroups version 1" >&2 && exit 1; }
  for n in 1 2 3; do
    groups[n]=$own/datapunk-$$-$n
    mkdir "${groups[n]}"
    echo 10000 >"${groups[n]}/cpu.cfs_period_us"
    echo $((QUOTA * 100)) >"${groups[n]}/cpu.cfs_quota_us"
    echo "${pids[n]}" >"${groups[n]}/cgroup.procs"
  done
}
start 1

commits() {
  three
  start 4
  pgbench -q -i -s 10 -p 5491 2>/dev/null && pgbench -q -i -s 10 -p 5494 2>/dev/null
  bench() { # clients, nodes of which the first gets them → transactions, and ms of each node
    local before done
    quiet && before=$(cpu "${@:2}")
    done=$(pgbench -n -M prepared -c "$1" -T "${SECONDS_EACH:-10}" -p "549$2" | awk '/actually processed/ { print $NF }')
    sleep 0.5 # the others catch up, and clean up
    echo "$before $(cpu "${@:2}")" | awk -v done="$done" '{ printf "%d", done; for (i = 1; i <= NF / 2; i++) printf " %d", $(i + NF / 2) - $i }'
  }
  bench 32 4 >/dev/null && bench 32 1 2 3 >/dev/null # warm
  printf '%-8s %10s %10s %12s %22s %7s\n' clients 'one: tps' 'three: tps' 'one: µs' 'three: µs' ratio
  for clients in ${CLIENTS:-1 8 32}; do
    for _ in $(seq "${RUNS:-3}"); do echo "$(bench "$clients" 4) $(bench "$clients" 1 2 3)"; done |
      awk -v clients="$clients" -v s="${SECONDS_EACH:-10}" '{ for (i = 1; i <= 6; i++) t[i] += $i } END {
        one = 1000 * t[2] / t[1]; for (i = 4; i <= 6; i++) three += us[i] = int(1000 * t[i] / t[3])
        printf "%-8s %10d %10d %11d %21s %6.2fx\n", clients, t[1] / s / NR, t[3] / s / NR, one, us[4] " + " us[5] " + " us[6], three / one }'
  done
  kill "${pids[4]}" && wait "${pids[4]}" && unset 'pids[4]'
  rm -r "$dir/4"
}

queries() {
  local rows=${DATA:-$dir/rows} runs=${RUNS:-3} log=0 count=0 one=0 three=0 wrong=0
  if [ ! -e "$rows/region.tsv" ]; then
    mkdir -p "$rows"
    (cd bench/tpch && go run . -sf "${SF:-1}" "$rows" >/dev/null)
  fi
  sql 1 -f bench/tpch/schema.sql
  for t in region nation part supplier partsupp customer orders lineitem; do sql 1 -c "\\copy $t from '$rows/$t.tsv'"; done
  three # an image needs much less disk than a load through the log
  sql 1 -c 'set synchronous_commit = remote_apply' -c analyze
  for n in 1 2 3; do
    until [ "$(PGOPTIONS='-c default_transaction_read_only=on -c datapunk.max_staleness=-1' sql $n -c \
      "select count(distinct relid) from datapunk.segments where segment is not null and relname !~ '^pgbench'" 2>/dev/null)" -ge 5 ] 2>/dev/null; do sleep 1; done
  done
  quiet
  [ -z "${QUOTA:-}" ] || ration
  run() { # datapunk.distribute, query → ms of the busiest node or of the client, in the median run
    local before
    PGOPTIONS="-c datapunk.distribute=$1" sql 1 -f "bench/tpch/queries/$2.sql" >"$dir/$1.out"
    for _ in $(seq "$runs"); do
      if [ -n "${QUOTA:-}" ]; then
        LC_ALL=C PGOPTIONS="-c datapunk.distribute=$1" sql 1 -o /dev/null -c '\timing on' -f "bench/tpch/queries/$2.sql" | awk '{ print $2 }'
        continue
      fi
      before=$(cpu 1 2 3)
      PGOPTIONS="-c datapunk.distribute=$1" sql 1 -f "bench/tpch/queries/$2.sql" >/dev/null
      echo "$before $(cpu 1 2 3)" | awk '{ most = 1; for (i = 1; i <= 3; i++) if ($(i + 3) - $i > most) most = $(i + 3) - $i; print most }'
    done | sort -n | sed -n "$(((runs + 1) / 2))p"
  }
  printf '%-6s %10s %10s %8s  %s\n' query 'one: ms' 'three: ms' ratio answer
  for q in ${QUERIES:-$(basename -s .sql bench/tpch/queries/*.sql)}; do
    a=$(run off "$q") b=$(run auto "$q") answer=equal
    cmp -s "$dir/off.out" "$dir/auto.out" || answer=DIFFERENT wrong=1
    (echo EXPLAIN && cat "bench/tpch/queries/$q.sql") | sql 1 >"$dir/plan"
    grep -q datapunk.shares "$dir/plan" || answer="$answer, not shared" b=$a
    awk "BEGIN { printf \"%-6s %10d %10d %7.2fx  %s\\n\", \"$q\", $a, $b, $a / $b, \"$answer\" }"
    log=$(awk "BEGIN { print $log + log($a / $b) }") count=$((count + 1)) one=$(awk "BEGIN { print $one + $a }") three=$(awk "BEGIN { print $three + $b }")
  done
  awk "BEGIN { printf \"geometric mean %.2fx, all together %.2fx\\n\", exp($log / $count), $one / $three }"
  for g in "${groups[@]}"; do echo -1 >"$g/cpu.cfs_quota_us"; done
  return $wrong
}

# The new node takes its processor time from the same machine. The rate beside it once it is a spare shows what that alone costs.
filling() {
  local each=${SECONDS_EACH:-10}
  three
  pgbench -q -i -s 10 -p 5491 2>/dev/null
  sql 1 -c "create table ballast as select b || sha512(b) || sha512(b || 'x') || sha512(b || 'y')
    from generate_series(1, ${BALLAST:-100} * 4000) g, sha512(int4send(g)) b"
  quiet
  pgbench -n -M prepared -c 8 -T 3600 -p 5491 >/dev/null &
  pids[9]=$!
  coproc watcher { sql 1 -F ' '; } # one psql for all looks, since its start costs much
  ask() { echo "$1;" >&"${watcher[1]}" && read -r answer <&"${watcher[0]}"; }
  mark() { ask 'select extract(epoch from clock_timestamp()), pg_current_xact_id()' && marks="$marks $answer"; } # each transaction takes a number
  reach() { # states
    until ask "select max(state) from pg_stat_replication where client_port = 5494" && [[ $answer =~ $1 ]]; do
      [ $SECONDS -le "$patience" ] || { echo "the new node does not catch up"; tail -3 "$dir/4.log"; exit 1; } >&2
      sleep 0.2
    done
  }
  sleep 5 # warm
  printf '%-4s %6s %10s %10s %12s %12s %11s %7s %7s\n' run MB 'image: s' 'in all: s' 'before: tps' 'filling: tps' 'spare: tps' image 'in all'
  for run in $(seq "${RUNS:-3}"); do
    local marks='' size patience=$((SECONDS + 120))
    mark && sleep "$each" && mark
    launch 4 --join 127.0.0.1:5491
    reach 'catchup|streaming' && mark
    size=$(du -sm "$dir/4/rows" 2>/dev/null | cut -f1 || true)
    reach streaming && mark
    sleep $(((each + 1) / 2)) && mark
    echo "$marks" | awk -v run="$run" -v size="$size" 'function tps(a, b) { return ($(2 * b) - $(2 * a)) / ($(2 * b - 1) - $(2 * a - 1)) }
      { printf "%-4d %6d %10.1f %10.1f %12d %12d %11d %6.2fx %6.2fx\n", run, size, $5 - $3, $7 - $3, tps(1, 2), tps(2, 4), tps(4, 5), tps(2, 3) / tps(1, 2), tps(2, 4) / tps(1, 2) }'
    kill "${pids[4]}" && wait "${pids[4]}" && unset 'pids[4]'
    sql 1 -c "call datapunk.remove_node('127.0.0.1:5494')"
    rm -r "$dir/4"
  done
  echo '\q' >&"${watcher[1]}"
  kill "${pids[9]}" && unset 'pids[9]'
}
for part in ${PARTS:-commits queries filling}; do "$part"; done
