#!/usr/bin/env bash
# Kills a node with SIGKILL at random moments under pgbench, DDL, COPY, index builds and a
# large transaction, every second time on a machine in distress: its disk fills, descriptors
# run out, clients stall. The node has to outlive that, and serve again within seconds. After
# each kill the stopped directory is checked, and after the restart the books must balance,
# every acknowledged transaction be there, and every batch whole or absent. With
# ONLY=segments there are pgbench, compression and the making of column segments alone, and rounds are short.
# With TIER_LOCATION (make crash TIERS=1) tables also move between S3, another directory and the data directory.
# ORGANIZATION=insertion stores the tables in insertion order.
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${DATAPUNK:-bin/datapunk}
rounds=${ROUNDS:-10}
port=${PORT:-5499}
pgbench=$(command -v pgbench || echo /usr/lib/postgresql/15/bin/pgbench)
dir=$(mktemp -d)
trap 'kill -9 $node $loads 2>/dev/null || true; ! mountpoint -q "$dir/disk" || umount -l "$dir/disk"; rm -rf "$dir"' EXIT
loads= node=
mkdir "$dir/disk"
mount -t tmpfs -o size="${DISK:-1500}m" distress "$dir/disk" || { echo "no root, no small disk: it will not fill"; fill() { :; }; }
export PGHOST=127.0.0.1 PGPORT=$port PGUSER=postgres PGDATABASE=postgres PGSSLMODE=disable
up() {
  local from
  from=$(date +%s%N)
  (ulimit -n 200; exec "$bin" start --data "$dir/disk/data" --listen "127.0.0.1:$port" --socket "" ${ORGANIZATION:+--organization "$ORGANIZATION"} \
    -c datapunk.tablespace_retention=0 -c datapunk.tablespace_cache_size=16MB 2>>"$dir/log") &
  node=$!
  for _ in $(seq 200); do
    psql -qAtc 'select 1' >/dev/null 2>&1 && { restart=$((($(date +%s%N) - from) / 1000000)); return; }
    sleep 0.02
  done
  echo "the node did not come up:"; tail -5 "$dir/log"; exit 1
}
. test/distress.sh
met() { grep -ci "$1" "$dir/log" || true; } # lines of the log so far
alive() { kill -0 "$node" 2>/dev/null; }
one() { psql -qAtc "$1"; }
# Until the node dies: objects made, changed and dropped.
ddl() {
  for i in $(seq 100000); do
    psql -qc "create table d$i (a int primary key, b text)" -c "insert into d$i select g, 'x' || g from generate_series(1, 500) g" \
      -c "create index on d$i (b)" -c "alter table d$i add column c serial" -c "alter table d$i alter column b type varchar(20)" \
      -c "drop table d$i" || alive || return 0
  done
}
# Batches of COPY, each with a line in a ledger, in one transaction; every one ends with
# a note of its own once it is acknowledged.
copies() {
  for i in $(seq 100000); do
    local k=$1-$i
    { echo "begin; insert into ledger values ('$k', 5000); copy bulk from stdin;"; seq 5000 | sed "s/^/$k\t/"; echo '\.'; echo "commit;"; } | psql -q -v ON_ERROR_STOP=1 || { alive || return 0; continue; }
    echo "$k" >>"$dir/batches"
  done
}
# Large transactions and index builds over them.
large() {
  for i in $(seq 100000); do
    local k=$1-large$i
    psql -q -v ON_ERROR_STOP=1 -c "begin" -c "insert into ledger values ('$k', 100000)" -c "insert into bulk select '$k', g from generate_series(1, 100000) g" -c "commit" || { alive || return 0; continue; }
    echo "$k" >>"$dir/batches"
    psql -qc "drop index if exists bulk_n" -c "create index bulk_n on bulk (n)" || alive || return 0
  done
}
# Indexes made and dropped beside pgbench's writers, most of all who change the two branches.
beside() {
  for i in $(seq 100000); do
    psql -qc "drop index concurrently if exists beside_b" -c "create index concurrently beside_b on pgbench_branches (bbalance)" || alive || return 0
    psql -qc "drop index concurrently if exists beside_t" -c "create index concurrently beside_t on pgbench_tellers (tbalance)" || alive || return 0
    [ $((i % 4)) = 1 ] || continue
    psql -qc "drop index concurrently if exists beside_a" -c "create unique index concurrently beside_a on pgbench_accounts (abalance, aid) include (bid)" || alive || return 0
  done
}
# Column segments, by which the books are read in the end, made again and again.
segments() {
  for i in $(seq 100000); do
    psql -qc "vacuum pgbench_accounts" -c "vacuum pgbench_history" -c "vacuum bulk" || alive || return 0
  done
}
# Tables that the others write are compressed, with and without another order, and decompressed.
compressions() {
  local tables=(pgbench_history pgbench_tellers bulk document) orders=(delta tbalance n sum) how=(on on on off)
  while alive; do
    local i=$((RANDOM % 4)) order=
    [ $((RANDOM % 2)) = 0 ] || order=${orders[i]}
    psql -qc "set lock_timeout = 300" -c "alter table ${tables[i]} set (datapunk.compressed = ${how[RANDOM % 4]}, datapunk.orderby = '$order')" &&
      echo >>"$dir/compressions" || true
    sleep 0.1
  done
}
# Values of 5 kB to 1 MB are inserted, replaced, kept while another column changes, and deleted. The ledger counts the changes.
documents() {
  for i in $(seq 100000); do
    psql -q -v ON_ERROR_STOP=1 -1 -c "insert into document select $((RANDOM % 30)), 0, md5(b), b from body($((5000 << RANDOM % 8 | RANDOM * 12 * (i % 3 == 0))), $((i % 2)) = 0) b
        on conflict (id) do update set sum = excluded.sum, body = excluded.body" -c "update document set n = n + 1 where id % 3 = $((i % 3))" \
      -c "delete from document where id = $((RANDOM % 60))" -c "update digest set sum = ($digest)" \
      -c "insert into ledger values ('$1-document$i', null)" || { alive || return 0; continue; }
    echo "$1-document$i" >>"$dir/batches"
  done
}
digest="select md5(string_agg(concat_ws(' ', id, n, sum), ',' order by id)) from document"
# Rows change under search indexes, which are also rebuilt. The check of the directory compares them with the rows.
searches() {
  local how=("" concurrently)
  for i in $(seq 100000); do
    psql -qc "insert into searched select g, array[random(), random(), random()], 'all w' || (random() * 50)::int
        from generate_series($((RANDOM % 10)), 3000, 10) g on conflict (id) do update set v = excluded.v, body = excluded.body" \
      -c "delete from searched where id % 20 = $((RANDOM % 20))" || alive || return 0
    [ $((i % 3)) != 0 ] || psql -qc "reindex table ${how[i % 2]} searched" || alive || return 0
  done
}
# Tables change their tablespaces, and obsolete objects are deleted at once.
moves() {
  local tables=(pgbench_accounts pgbench_history bulk document) spaces=(cold cold other pg_default)
  while alive; do
    psql -qc "set lock_timeout = 200" -c "alter table ${tables[RANDOM % 4]} set tablespace ${spaces[RANDOM % 4]}" -c "call datapunk.sync_tablespaces()" || true
  done
}
# When the distress is over the node writes again, by itself.
recovers() {
  kill $distress; wait $distress 2>/dev/null || true
  rm -f "$dir/disk/filler"
  for _ in $(seq 50); do
    one "update pgbench_branches set filler = 'well' where bid = 2" 2>/dev/null && return
    alive || { echo "the node did not outlive its distress:"; tail -5 "$dir/log"; exit 1; }
    sleep 0.1
  done
  echo "the node does not write again:"; tail -5 "$dir/log"; exit 1
}
up
"$pgbench" -iq -s 2 >/dev/null 2>&1
one "create table ledger (batch text primary key, n int); create table bulk (batch text, n int); create index on bulk (batch)"
for t in pgbench_accounts pgbench_history bulk; do one "alter table $t set (datapunk.columnar = on)"; done
one "create table document (id int primary key, n int, sum text, body text); create table digest as select null::text as sum;
  create function body(bytes int, compressible bool) returns text return case when compressible then repeat(md5(random()::text), bytes / 32)
    else (select string_agg(encode(sha512(random()::text::bytea), 'base64'), '') from generate_series(1, bytes / 88)) end"
one "set client_min_messages = warning; create extension vector; create extension pg_textsearch; create table searched (id int primary key, v vector(3), body text);
  create index on searched using hnsw (v vector_l2_ops); create index on searched using ivfflat (v vector_ip_ops) with (lists = 10);
  create index on searched using bm25 (body) with (text_config = 'simple'); create index on searched using gin (to_tsvector('simple', body))"
if [ -n "${TIER_LOCATION:-}" ]; then
  mkdir "$dir/other"
  one "create tablespace cold location '$TIER_LOCATION'"
  one "create tablespace other location '$dir/other'"
  one "alter table all in tablespace pg_default set tablespace cold; alter index bulk_batch_idx set tablespace cold"
  one "call datapunk.sync_tablespaces()"
fi
touch "$dir/batches" "$dir/compressions"
for round in $(seq "$rounds"); do
  while alive; do "$pgbench" -n -c 8 -T 60 --log --log-prefix="$dir/r$round" || sleep 0.1; done >/dev/null 2>&1 & loads=$!
  segments >/dev/null 2>&1 & loads="$loads $!"
  compressions >/dev/null 2>&1 & loads="$loads $!"
  distress= seconds=0
  if [ "${ONLY:-}" != segments ]; then
    ddl >/dev/null 2>&1 & loads="$loads $!"
    copies "$round" >/dev/null 2>&1 & loads="$loads $!"
    large "$round" >/dev/null 2>&1 & loads="$loads $!"
    documents "$round" >/dev/null 2>&1 & loads="$loads $!"
    [ -z "${TIER_LOCATION:-}" ] || { moves >/dev/null 2>&1 & loads="$loads $!"; }
    searches >/dev/null 2>&1 & loads="$loads $!"
    beside >/dev/null 2>&1 & loads="$loads $!"
    seconds=$((1 + RANDOM % 2))
    if [ $((round % 2)) = 0 ]; then
      for what in fill crowd stall; do $what >/dev/null 2>&1 & distress="$distress $!"; done
      sleep 2
    fi
  fi
  sleep "$seconds.$((30 + RANDOM % 70))"
  [ $((round % 4)) != 0 ] || [ -z "$distress" ] || recovers
  kill -9 $node; wait $node 2>/dev/null || true
  wait $loads $distress 2>/dev/null || true
  "$bin" check "$dir/disk/data" >"$dir/check" 2>&1 || { echo "round $round: the directory is not sound:"; head -20 "$dir/check"; exit 1; }
  acknowledged=$(cat "$dir"/r*  2>/dev/null | wc -l)
  up
  read -r a b t h n < <(psql -qAtF' ' -c "select (select sum(abalance) from pgbench_accounts), (select sum(bbalance) from pgbench_branches), (select sum(tbalance) from pgbench_tellers), (select coalesce(sum(delta), 0) from pgbench_history), (select count(*) from pgbench_history)")
  [ "$a" = "$b" ] && [ "$a" = "$t" ] && [ "$a" = "$h" ] || { echo "the books do not balance: $a $b $t $h"; exit 1; }
  [ "$n" -ge "$acknowledged" ] || { echo "acknowledged transactions are lost"; exit 1; }
  broken=$(one "select count(*) from (select batch, count(*) as c from bulk group by batch) b full join ledger l using (batch) where c is distinct from l.n")
  [ "$broken" = 0 ] || { echo "$broken batches are half there"; exit 1; }
  lost=$(one "select batch from ledger" | sort | comm -13 - <(sort "$dir/batches") | wc -l)
  [ "$lost" = 0 ] || { echo "$lost acknowledged batches are lost"; exit 1; }
  intact=$(one "select sum is not distinct from ($digest) and not exists (select from document where md5(body) <> sum) from digest")
  [ "$intact" = t ] || { echo "large values are wrong or lost"; exit 1; }
  for scan in "order by v <-> '[1,1,1]'" "order by v <#> '[1,1,1]'" "order by body <@> 'all'" "where to_tsvector('simple', body) @@ 'all'"; do
    same=$(one "set enable_seqscan = off; select array(select id from searched order by id) = array(select * from (select id from searched $scan limit 9999) s order by id)")
    [ "$same" = t ] || { echo "an index has other rows than its table: $scan"; exit 1; }
  done
  echo "round $round: $n transactions ($acknowledged acknowledged), $(one 'select count(*) from ledger') batches, $(one 'select count(*) from document') large values, $(one 'select count(*) from searched') searched rows, $(wc -l <"$dir/compressions") compressions, ${TIER_LOCATION:+$(one 'select sum(files) from datapunk.tablespaces') files in tablespaces, }balance $a, $(du -sm "$dir/disk" | cut -f1) MB, up in $restart ms${distress:+, in distress: $(met 'No space left') times without room, $(met 'too many open files') without descriptors, $(met 'terminating connection') clients ended}"
  one "truncate bulk, ledger; $(one "select 'drop table ' || quote_ident(relname) || ';' from pg_class where relname ~ '^d[0-9]+$' and relkind = 'r'" | tr '\n' ' ')"
  : >"$dir/batches"
done
