# Starts both servers, at PORT (5491) and the next port, and defines functions that compare them under pgbench.
# Each workload is warmed up, then run ROUNDS (2) times for SECONDS_EACH (3) on each server in turn, with CLIENTS (8) in MODE (prepared).
# Rates are the medians of the rounds.
pg_port=${PORT:-5491}
dp_port=$((pg_port + 1))
. bench/servers.sh
bench() { pgbench -h "$dir" -p "$1" -U postgres "${@:2}" postgres; }

# An awk function for the median of the numbers in a string.
median='function median(list,  v, n, i, j, x) {
  for (n = split(list, v); ++i <= n; v[j] = x) for (x = v[j = i] + 0; j > 1 && v[j - 1] > x; j--) v[j] = v[j - 1]
  return (v[int((n + 1) / 2)] + v[int(n / 2) + 1]) / 2
}'

# measure PORT ARGUMENTS... prints the port, the transactions, their rate and the server's CPU ticks.
measure() {
  local before out
  before=$(cpu "$1")
  out=$(bench "$1" -n -j 2 -c "${CLIENTS:-8}" -M "${MODE:-prepared}" -T "${SECONDS_EACH:-3}" "${@:2}")
  grep -q 'number of failed transactions: 0 ' <<<"$out" || { echo "$out" >&2; exit 1; }
  awk -v port="$1" -v used="$(($(cpu "$1") - before))" '/^number of transactions actually/ { n = $NF } /^tps/ { print port, n, $3, used }' <<<"$out"
}

# settle PORT waits up to 15 seconds for the background work that follows a load: vacuums, compactions, column segments.
settle() {
  local before
  for _ in $(seq 30); do
    before=$(cpu "$1")
    sleep 0.5
    [ $(($(cpu "$1") - before)) -gt 3 ] || break
  done
}

header() { printf '%-16s %10s %10s %7s %14s\n' workload PostgreSQL Datapunk ratio 'µs CPU/txn'; }

# compare NAME ARGUMENTS... prints a row of the table.
compare() {
  settle "$pg_port"
  settle "$dp_port"
  for _ in $(seq 0 "${ROUNDS:-2}"); do
    measure "$pg_port" "${@:2}"
    measure "$dp_port" "${@:2}"
  done >"$dir/rounds"
  summarize "$1"
}

# summarize NAME prints that row from the measurements in $dir/rounds, without the first of each server.
summarize() {
  awk -v name="$1" -v a="$pg_port" -v b="$dp_port" "$median"'
    NR > 2 { n[$1] += $2; tps[$1] = tps[$1] " " $3; us[$1] += $4 * 10000 }
    END { x = median(tps[a]); y = median(tps[b]); printf "%-16s %10.0f %10.0f %6.2f× %6.0f : %.0f\n", name, x, y, y / x, us[a] / n[a], us[b] / n[b] }' "$dir/rounds"
}

# same PSQL_ARGUMENTS... fails unless both servers give the same answer.
same() {
  sql "$pg_port" -At "$@" >"$dir/expected"
  sql "$dp_port" -At "$@" | diff "$dir/expected" - || { echo "the answers differ: $*" >&2; exit 1; }
}
