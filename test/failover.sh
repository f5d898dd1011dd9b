#!/usr/bin/env bash
# Kills the leader of three nodes with SIGKILL every EVERY (30) seconds, KILLS (10) times, under pgbench with a URL that names
# all three. pgbench is started again when it has lost its clients, and the node after a third of the time. A gap is the longest
# time after a kill in which no transaction ended. The worst may be 5 s and the median 2 s, and the books have to balance.
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${BIN:-bin/datapunk} every=${EVERY:-30} kills=${KILLS:-10}
pgbench=$(command -v pgbench || echo /usr/lib/postgresql/15/bin/pgbench)
. examples/demo/three.sh
"$pgbench" -iq -s 2 "$all" >/dev/null 2>&1
while [ ! -e "$dir/over" ]; do
  "$pgbench" -n -c 4 -T 100000 --log --log-prefix="$dir/done" "$all&target_session_attrs=read-write" || sleep 0.02
done >/dev/null 2>&1 &
sleep 3
for _ in $(seq "$kills"); do
  n=$(leader) next=$((SECONDS + every))
  date +%s.%N >>"$dir/kills"
  kill -9 "${pids[n]}"
  sleep $((every / 3))
  up "$n"
  healthy
  sleep $((next > SECONDS ? next - SECONDS : 0))
done
# pgbench writes the end of its log when it ends.
touch "$dir/over"
end=$(date +%s.%N)
psql -XAtc "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'pgbench'" "$all" >/dev/null
wait
acknowledged=$(cat "$dir"/done.* | wc -l)
read -r a b h n < <(psql -XAtF' ' -c "select (select sum(abalance) from pgbench_accounts), (select sum(bbalance) from pgbench_branches), sum(delta), count(*) from pgbench_history" "$all")
echo "$n transactions, $acknowledged acknowledged"
[ "$a" = "$b" ] && [ "$a" = "$h" ] || { echo "the books do not balance: $a $b $h"; exit 1; }
[ "$n" -ge "$acknowledged" ] || { echo "acknowledged transactions are lost"; exit 1; }
{ awk '{ printf "%d.%06d\n", $5, $6 }' "$dir"/done.*; echo "$end"; sed 's/$/ kill/' "$dir/kills"; } | LC_ALL=C sort -n | awk '
  $2 == "kill" { kills++; if (!last) last = $1; next }
  { if (kills && $1 - last > gap[kills]) gap[kills] = $1 - last; last = $1 }
  END {
    for (i = 1; i <= kills; i++) {
      printf "kill %d: writes are back after %.2f s\n", i, gap[i]
      for (j = i; j > 1 && sorted[j - 1] > gap[i]; j--) sorted[j] = sorted[j - 1]
      sorted[j] = gap[i]
    }
    median = (sorted[int((kills + 1) / 2)] + sorted[int(kills / 2) + 1]) / 2
    printf "median %.2f s, worst %.2f s\n", median, sorted[kills]
    exit median > 2 || sorted[kills] > 5 || !sorted[1]
  }'
