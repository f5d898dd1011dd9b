#!/usr/bin/env bash
# Starts three nodes on a scratch directory and a client that writes. Kills the leader, prints for how long nothing was
# written, and brings the node back.
set -euo pipefail
bin=$1
command -v psql >/dev/null || { echo "psql is needed for the demo: apt-get install postgresql-client"; exit 1; }
echo "Three nodes start."
. "$(dirname "$0")/three.sh"
"$bin" status --url "$all"
psql -Xqc 'create table beats (id bigserial primary key, at timestamptz default clock_timestamp())' "$all"
# The client connects again when its session ends, and notes each row that it was told is committed.
while [ ! -e "$dir/over" ]; do
  psql -XqAt "$all" <<<'insert into beats default values returning id \watch 0.01' >>"$dir/told" 2>/dev/null || true
done &
beats() { psql -XAtc 'select count(*) from beats' "$all"; }
sleep 2
n=$(leader)
printf '\nA client has written %s rows through %s\n' "$(beats)" "$all"
echo "The leader, at port $((port + n)), is killed with SIGKILL."
kill -9 "${pids[n]}"
sleep 4
"$bin" status --url "$all" 2>&1 || true
printf '\nThere are %s rows by now. The node is started again.\n' "$(beats)"
up "$n"
healthy
"$bin" status --url "$all"
told=$(grep -x '[0-9][0-9]*' "$dir/told" | sed '$d' | sort)
lost=$(comm -23 <(echo "$told") <(psql -XAtc 'select id from beats' "$(url "$n")&options=-cdefault_transaction_read_only%3Don" | sort) | wc -l)
gap=$(psql -XAtc "select round(extract(epoch from max(gap)), 2) from (select at - lag(at) over (order by id) as gap from beats) g" "$all")
printf '\nWrites stood still for %s s. Of %s rows that were acknowledged, the node that came back lacks %s.\n' "$gap" "$(wc -l <<<"$told")" "$lost"
[ "$lost" = 0 ]
