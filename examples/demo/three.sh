# Three nodes on loopback, from PORT on, for the scripts that source this. They set bin.
port=${PORT:-5441}
dir=$(mktemp -d)
pids=()
down() {
  touch "$dir/over"
  kill -9 "${pids[@]}" 2>/dev/null || true
  wait 2>/dev/null
  rm -rf "$dir"
}
trap down EXIT
trap 'exit 130' INT TERM
url() { echo "postgres://postgres@127.0.0.1:$((port + $1))/postgres?sslmode=disable"; }
all="postgres://postgres@127.0.0.1:$port,127.0.0.1:$((port + 1)),127.0.0.1:$((port + 2))/postgres?sslmode=disable"
up() { # node, more flags
  "$bin" start --data "$dir/$1" --listen "127.0.0.1:$((port + $1))" --socket "" "${@:2}" 2>>"$dir/log$1" &
  pids[$1]=$!
  disown
}
soon() { # a command that has to succeed within a minute
  for _ in $(seq 600); do "$@" >/dev/null 2>&1 && return; sleep 0.1; done
  echo "in vain: $*"; tail -n 5 "$dir"/log?; exit 1
}
healthy() { for n in 0 1 2; do soon "$bin" status --url "$(url $n)"; done; }
leader() { psql -XAtc "select split_part(address, ':', 2)::int - $port from datapunk.nodes where role = 'leader'" "$all"; }
up 0
soon "$bin" status --url "$(url 0)"
token=$("$bin" token --url "$(url 0)")
for n in 1 2; do DATAPUNK_TOKEN=$token up $n --join "127.0.0.1:$port"; done
healthy
