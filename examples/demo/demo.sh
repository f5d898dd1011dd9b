#!/usr/bin/env bash
# demo.sh BIN starts a node on a scratch directory, shows a sample shop, and serves until interrupted.
# PORT (5433) is the preferred port, and ORDERS (150000) the size of the shop.
set -euo pipefail
bin=${1:?usage: demo.sh PATH_TO_DATAPUNK}
here=$(dirname "$0")
dir=$(mktemp -d)
node=
trap 'kill $node 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
trap 'exit 0' INT TERM

# start PORT sets address, or fails if the node exits. It watches the log, because another server may answer on the port.
start() {
  : >"$dir/log"
  "$bin" start --data "$dir/data" --listen "127.0.0.1:$1" --socket "" -c "demo.orders=${ORDERS:-150000}" 2>>"$dir/log" &
  node=$!
  until address=$(sed -n 's|.*console at http://\([^/]*\)/.*|\1|p' "$dir/log") && [ -n "$address" ]; do
    kill -0 $node 2>/dev/null || return 1
    sleep 0.1
  done
}
start "${PORT:-5433}" || { grep -q 'in use' "$dir/log" && start 0; } || { cat "$dir/log" >&2; exit 1; }
url="postgres://postgres@$address/postgres?sslmode=disable"

"$bin" sql -f "$here/demo.sql" "$url"
printf '\n== A file import: the table and its types come from the file ==\ndatapunk import reviews.csv\n'
"$bin" import "$here/reviews.csv" --url "$url"
"$bin" sql -f "$here/platform.sql" "$url"

cat <<END

Datapunk serves $url
  SQL shell:  $bin sql '$url'
  or psql:    psql '$url'
  Console:    $("$bin" console --url "$url")
  Tutorials:  docs/guide/start.md
Press Ctrl-C to stop the node and delete its data.
END
wait $node
