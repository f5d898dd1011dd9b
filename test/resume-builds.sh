#!/usr/bin/env bash
# Interrupts concurrent index builds on ROWS (100000) rows under writes: by kill -9 of the leader of three nodes, and of all three.
# Each build has to resume from a checkpoint, and the index has to agree with the table.
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${BIN:-bin/datapunk} rows=${ROWS:-100000}
pgbench=$(command -v pgbench || echo /usr/lib/postgresql/15/bin/pgbench)
. examples/demo/three.sh
primary="$all&target_session_attrs=read-write"
sql() { psql -XAtqc "$1" "$primary"; }
holds() { [ "$(sql "select $1")" = t ]; }
sql "create extension amcheck; create table t (id int primary key, v int); insert into t select g, g from generate_series(1, $rows) g;
  create function slow(v int) returns int immutable language plpgsql as 'begin if v % 1000 = 0 then perform pg_sleep(0.02); end if; return v; end'"
cat >"$dir/writes" <<END
\set id random(1, $rows)
insert into t values (:id, :id) on conflict (id) do update set v = -t.v;
delete from t where id = :id + 1;
END
while [ ! -e "$dir/over" ]; do "$pgbench" -n -c 2 -R 200 -T 2 -f "$dir/writes" "$primary" || sleep 0.1; done >/dev/null 2>&1 &
round=0
interrupt() { # statement, nodes
  sql "$1" 2>/dev/null &
  soon holds "tuples_done > $rows / 3 from pg_stat_progress_create_index"
  for n in $2; do kill -9 "${pids[n]}"; done
  sleep 3
  for n in $2; do up "$n"; done
  healthy
  soon holds "count(*) = 2 and bool_and(indisvalid) from pg_index where indrelid = 't'::regclass"
  sql "select bt_index_check('i', true)" >/dev/null
  [ "$(cat "$dir"/log? | grep -c 'resuming the build.* after [1-9]')" -ge $((++round)) ] || { echo "not resumed from a checkpoint: $1"; exit 1; }
  echo "ok: $1, killing nodes $2"
}
interrupt "create unique index concurrently i on t (slow(v))" "$(leader)"
interrupt "reindex index concurrently i" "0 1 2"
sql "drop index i"
interrupt "create index concurrently i on t (slow(v))" "0 1 2"
grep -h 'the build of' "$dir"/log? | sort
