# Extends compare.sh to statements that are too long, or change too much, for pgbench to repeat.
. bench/compare.sh

both() { for port in "$pg_port" "$dp_port"; do sql "$port" "$@" >/dev/null; done; }

# timed PORT COUNT SQL runs a statement COUNT times, and prints what measure does. It leaves the answers in a file.
timed() {
  local before
  before=$(cpu "$1")
  for _ in $(seq "$2"); do echo "$3;"; done | LC_ALL=C sql "$1" -At -c '\timing on' -f - >"$dir/output"
  sed '/^Time: /d' "$dir/output" >"$dir/answer.$1"
  awk -v port="$1" -v n="$2" -v used="$(($(cpu "$1") - before))" '/^Time: / { ms += $2 } END { print port, n, 1000 * n / ms, used }' "$dir/output"
}

# report NAME prints a row of the table from such lines.
report() {
  awk -v name="$1" -v a="$pg_port" -v b="$dp_port" "$median"'
    { n[$1] += $2; rates[$1] = rates[$1] " " $3; us[$1] += $4 * 10000 }
    END { x = median(rates[a]); y = median(rates[b]); printf "%-16s %10.2f %10.2f %6.2f× %6.0f : %.0f\n", name, x, y, y / x, us[a] / n[a], us[b] / n[b] }'
}

# statement NAME COUNT SQL [PREPARATION] prints a row, and fails if the answers differ. The preparation is a function of the port,
# which runs right before each round. The servers take turns at going first, since the second can meet the first one's background work.
statement() {
  local ports=("$pg_port" "$dp_port")
  for _ in $(seq "${ROUNDS:-2}"); do
    for port in "${ports[@]}"; do
      "${4:-true}" "$port"
      timed "$port" "$2" "$3"
      settle "$port"
    done
    diff "$dir/answer.$pg_port" "$dir/answer.$dp_port" >&2
    ports=("${ports[1]}" "${ports[0]}")
  done >"$dir/rounds"
  report "$1" <"$dir/rounds"
}
