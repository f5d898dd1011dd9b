#!/usr/bin/env bash
# Subscriptions between PostgreSQL 15 and a node, first one way and then the other. pgbench writes at the publisher while
# the tables are copied and afterwards, and one of the servers is killed ROUNDS times. In the end both have to have the same
# rows; pgbench_history has no key, so a commit that came twice would show. pg_recvlogical has to read each commit too.
# Then come the speeds: of pgbench with a slot and without, and of reading and applying what it wrote.
set -euo pipefail
cd "$(dirname "$0")/.."
rounds=${ROUNDS:-6} seconds=${SECONDS_EACH:-5}
pg_options="-c wal_level=logical -c wal_retrieve_retry_interval=200"
options=(-c wal_retrieve_retry_interval=200)
. bench/servers.sh
one() { sql "$1" -d "$2" -Atc "$3"; }
bench() { "$pg/pgbench" -h "$dir" -U postgres -p "$@"; }
ms() { echo $(($(date +%s%N) / 1000000)); }
until_true() { # port, database, query
  for _ in $(seq 6000); do [ "$(one "$@" 2>/dev/null)" = t ] && return; sleep 0.02; done
  echo "$(name "$1") never came to: $3"; tail -5 "$dir/pg.log" "$dir/dp.log"; exit 1
}
kill_and_start() {
  if [ "$1" = 5491 ]; then
    "${as[@]}" "$pg/pg_ctl" -D "$dir/pg" -w -l "$dir/pg.log" -m immediate restart >/dev/null
    master=$(head -1 "$dir/pg/postmaster.pid")
    return
  fi
  kill -9 "$node"
  while kill -0 "$node" 2>/dev/null; do sleep 0.02; done
  "${as[@]}" "$dir/datapunk" start --data "$dir/dp" --listen 127.0.0.1:5492 --socket "$dir" "${options[@]}" 2>>"$dir/dp.log" &
  until_true 5492 postgres 'select true'
  node=$(pgrep -f "$dir/datapunk start" | tail -1)
}
digest() {
  for t in accounts branches tellers history; do
    one "$1" "$2" "select count(*), sum(('x' || left(md5(t::text), 15))::bit(60)::bigint) from pgbench_$t t"
  done
}
caught_up() { until_true "$1" "$2" "select confirmed_flush_lsn >= '$(one "$1" "$2" 'select pg_current_wal_flush_lsn()')' from pg_replication_slots where slot_name = '$2'"; }
subscribe() { # publisher, subscriber, database
  for port in "$1" "$2"; do sql "$port" -c "create database $3"; done
  bench "$1" -i -q -s 2 "$3" 2>/dev/null
  bench "$2" -i -I dtp "$3" 2>/dev/null
  one "$1" "$3" "create publication p for all tables"
  one "$2" "$3" "create subscription $3 connection 'host=$dir port=$1 user=postgres dbname=$3' publication p with (enabled = false)" 2>/dev/null
}

for way in "5491 5492" "5492 5491"; do
  read -r from to <<<"$way"
  db=from_$from
  subscribe "$from" "$to" "$db"
  "$pg/pg_recvlogical" -h "$dir" -p "$from" -U postgres -d "$db" -S lines -P test_decoding --create-slot
  for round in $(seq "$rounds"); do
    bench "$from" -n -c 4 -T 4 "$db" >/dev/null 2>&1 &
    load=$!
    [ "$round" -gt 1 ] || one "$to" "$db" "alter subscription $db enable"
    sleep "$((RANDOM % 3)).$((RANDOM % 10))"
    kill_and_start $((round % 2 ? to : from)) 2>/dev/null
    wait "$load" || true
  done
  until_true "$to" "$db" "select bool_and(srsubstate in ('r', 's')) from pg_subscription_rel"
  caught_up "$from" "$db"
  commits=$(one "$from" "$db" 'select count(*) from pgbench_history')
  [ "$(digest "$from" "$db")" = "$(digest "$to" "$db")" ] || { echo "$(name "$to") has other rows than $(name "$from")"; exit 1; }
  read=$("$pg/pg_recvlogical" -h "$dir" -p "$from" -U postgres -d "$db" -S lines --start --no-loop -f - -E "$(one "$from" "$db" 'select pg_current_wal_flush_lsn()')" | grep -c 'pgbench_history: INSERT')
  [ "$read" = "$commits" ] || { echo "pg_recvlogical read $read of $commits commits"; exit 1; }
  echo "$(name "$from") to $(name "$to"): $commits commits, $rounds kills, equal tables"
  "$pg/pg_recvlogical" -h "$dir" -p "$from" -U postgres -d "$db" -S lines --drop-slot
  one "$to" "$db" "drop subscription $db" 2>/dev/null
done

tps() { bench "$1" -n -M prepared -c 8 -T "$seconds" "$2" | awk '/^tps/ { printf "%d", $3 }'; }
# The clock starts when the first commit has arrived: before it, the publisher reads its log from where the slot was made.
applied() { # port, database, commits
  sql "$1" -d "$2" -At <<SQL
set statement_timeout = '5min';
create function pg_temp.rate() returns int language plpgsql as \$\$
declare began timestamptz; first bigint; n bigint;
begin
  loop
    select count(*) into n from pgbench_history;
    if began is null and n > 0 then began := clock_timestamp(); first := n; end if;
    exit when n = $3;
    perform pg_sleep(0.05);
  end loop;
  return (n - first) / extract(epoch from clock_timestamp() - began);
end \$\$;
select pg_temp.rate();
SQL
}
printf '\n%-11s %-11s %12s %12s %14s %14s\n' publisher subscriber 'tps, no slot' 'with a slot' 'decoded a s' 'applied a s'
for way in "5491 5492" "5492 5491"; do
  read -r from to <<<"$way"
  db=speed_$from
  without=$(tps "$from" "from_$from")
  subscribe "$from" "$to" "$db"
  one "$to" "$db" "alter subscription $db enable"
  until_true "$to" "$db" "select bool_and(srsubstate = 'r') from pg_subscription_rel"
  one "$to" "$db" "alter subscription $db disable"
  until_true "$from" "$db" "select not bool_or(active) from pg_replication_slots"
  with=$(tps "$from" "$db")
  commits=$(one "$from" "$db" 'select count(*) from pgbench_history')
  began=$(ms)
  one "$from" "$db" "select count(*) from pg_logical_slot_peek_binary_changes('$db', null, null, 'proto_version', '1', 'publication_names', 'p')" >/dev/null
  decoded=$(($(ms) - began))
  one "$to" "$db" "alter subscription $db enable"
  applied=$(applied "$to" "$db" "$commits")
  printf '%-11s %-11s %12d %12d %14d %14d\n' "$(name "$from")" "$(name "$to")" "$without" "$with" $((commits * 1000 / decoded)) "$applied"
  one "$to" "$db" "drop subscription $db" 2>/dev/null
done
