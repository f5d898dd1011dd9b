# What the benchmarks against PostgreSQL 15 begin with: one at port 5491 and a node at 5492, on one file
# system, their sockets in $dir. Both, and the directory, are gone at the end. The array options has more flags for the node,
# pg_options for PostgreSQL. A script may set other ports in pg_port and dp_port, and another PostgreSQL's programs in pg.
# If PEER names a binary of Datapunk, such as an earlier release, that takes PostgreSQL's place.
pg_port=${pg_port:-5491} dp_port=${dp_port:-5492}
pg=${pg:-/usr/lib/postgresql/15/bin}
dir=$(mktemp -d) node= master=
chmod 755 "$dir"
as=()
if [ "$(id -u)" = 0 ]; then as=(runuser -u postgres --); chown postgres "$dir"; fi
stop() {
  "${as[@]}" "$pg/pg_ctl" -D "$dir/pg" -m immediate stop >/dev/null 2>&1 || true
  [ -z "${PEER:-}" ] || [ -z "$master" ] || kill "$master" 2>/dev/null || true
  [ -z "$node" ] || { kill "$node" && wait; } 2>/dev/null || true
  rm -rf "$dir"
}
trap stop EXIT
sql() { PGOPTIONS='' psql -X -q -v ON_ERROR_STOP=1 -h "$dir" -p "$1" -U postgres "${@:2}"; }
name() { [ "$1" = "$pg_port" ] && echo PostgreSQL || echo Datapunk; }
# start_node PROGRAM NAME PORT starts a node in $dir/NAME, and sets started to its process ID.
start_node() {
  "${as[@]}" "$1" start --data "$dir/$2" --listen "127.0.0.1:$3" --socket "$dir" ${options[@]+"${options[@]}"} 2>"$dir/$2.log" &
  for _ in $(seq 100); do sql "$3" -c '' 2>/dev/null && break; sleep 0.05; done
  started=$(pgrep -f "$1 start" | tail -1)
}
if [ -n "${PEER:-}" ]; then
  cp "$PEER" "$dir/earlier"
  start_node "$dir/earlier" peer "$pg_port"
  master=$started
else
  "${as[@]}" "$pg/initdb" -D "$dir/pg" -A trust --no-locale -E UTF8 >/dev/null
  "${as[@]}" "$pg/pg_ctl" -D "$dir/pg" -w -l "$dir/pg.log" -o "-p $pg_port -k $dir -c listen_addresses= -c max_connections=200 ${pg_options:-}" start >/dev/null
  master=$(head -1 "$dir/pg/postmaster.pid")
fi
cp "${DATAPUNK:-bin/datapunk}" "$dir/datapunk"
start_node "$dir/datapunk" dp "$dp_port"
node=$started
# CPU in clock ticks: of the node, and of the postmaster with its children, gone ones too.
ticks() { { cat "$@" 2>/dev/null || true; } | awk '{ sum += $14 + $15 + $16 + $17 } END { print sum }'; }
cpu() {
  if [ "$1" = "$dp_port" ]; then ticks "/proc/$node/stat"; return; fi
  # shellcheck disable=SC2046
  ticks "/proc/$master/stat" $(pgrep -P "$master" | sed 's|.*|/proc/&/stat|')
}
