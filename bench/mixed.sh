#!/usr/bin/env bash
# pgbench's tpcb-like transactions at 8 clients, alone and beside one client that adds up all balances again and again, in turn. Every
# one of its answers has to balance, from segments and changed rows. SECONDS_EACH (20), SCALE (10), ROUNDS (3).
set -euo pipefail
cd "$(dirname "$0")/.."
. bench/servers.sh
each=${SECONDS_EACH:-20}
bench() { "${as[@]}" pgbench -h "$dir" -p 5492 -U postgres "$@" postgres 2>&1; }
rate() { awk '/^tps/ { printf "%.0f", $3 }'; }
bench -i -q -s "${SCALE:-10}" >/dev/null
sql 5492 -c 'alter table pgbench_accounts set access method columnar' -c 'vacuum analyze pgbench_accounts'
cat >"$dir/books.sql" <<'SQL'
SELECT 1 / (a = b AND a = t AND a = h)::int FROM (SELECT sum(abalance) FROM pgbench_accounts) a (a), (SELECT sum(bbalance) FROM pgbench_branches) b (b),
  (SELECT sum(tbalance) FROM pgbench_tellers) t (t), (SELECT coalesce(sum(delta), 0) FROM pgbench_history) h (h);
SQL
bench -n -S -M prepared -c 8 -j 2 -T 5 >/dev/null # warm
printf '%8s %8s %6s %8s %10s\n' alone beside share reports 'ms each'
for _ in $(seq "${ROUNDS:-3}"); do
  alone=$(bench -n -M prepared -c 8 -j 2 -T "$each" | rate)
  bench -n -f "$dir/books.sql" -T "$each" >"$dir/reports" &
  reader=$!
  beside=$(bench -n -M prepared -c 8 -j 2 -T "$each" | rate)
  wait "$reader" || { cat "$dir/reports"; echo 'THE BOOKS DID NOT BALANCE'; exit 1; }
  awk -v a="$alone" -v b="$beside" '/actually processed/ { n = $NF } /^latency average/ { ms = $4 }
    END { printf "%8d %8d %5.0f%% %8d %10.0f\n", a, b, 100 * b / a, n, ms }' "$dir/reports"
done | tee "$dir/rounds"
awk '{ a += $1; b += $2 } END { printf "in all rounds together the transactions keep %.0f %% of their rate\n", 100 * b / a }' "$dir/rounds"
sql 5492 -Atc "explain (analyze, costs off, timing off) $(cat "$dir/books.sql")" | grep -A2 'on pgbench_accounts' | grep Segments
echo 'the books balanced in every report'
