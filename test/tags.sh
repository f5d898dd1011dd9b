#!/usr/bin/env bash
# tags.sh: builds the server without its optional areas. That binary has to work, to refuse a directory that uses one of them without
# harming it, and to stop as a follower when its leader installs one. DATAPUNK is the complete binary; PORT and the next are used.
set -euo pipefail
cd "$(dirname "$0")/.."
complete=${DATAPUNK:-bin/datapunk} port=${PORT:-6290}
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$work"' EXIT
reduced=$work/reduced
go build -tags "$(basename -s .go ext/contrib/no_*.go | paste -sd,)" -o "$reduced" ./cmd/datapunk
echo "the reduced binary has $(wc -c <"$reduced") bytes"

sql() { "$1" sql --data "$work/db" -At <<<"$2;"; }
expect() { # TEXT COMMAND...
	local output
	output=$("${@:2}" 2>&1) || true
	[[ $output == *"$1"* ]] || { echo "${*:2}: expected '$1', got: $output"; exit 1; }
	echo "ok: $1"
}
refused() { # TEXT CREATE DROP
	sql "$complete" "$2" >/dev/null
	expect "a database needs $1" sql "$reduced" "DELETE FROM t"
	sql "$complete" "$3" >/dev/null
	expect "sum 6" sql "$reduced" "SELECT 'sum ' || sum(id) FROM t"
}

expect "build tags: no_analytics," "$reduced" version
sql "$reduced" "CREATE EXTENSION citext; CREATE TABLE t (id int PRIMARY KEY, at timestamptz); INSERT INTO t VALUES (1), (2), (3);
	CREATE VIEW kept AS TABLE datapunk.nodes; TABLE datapunk.health" >/dev/null
expect "built with the tag no_search" sql "$reduced" "CREATE EXTENSION vector"
for name in timescaledb pgmq kafka_fdw plv8 pgml vector; do
	refused "extension \"$name\"" "CREATE EXTENSION $name" "DROP EXTENSION $name"
done
refused builtin "CREATE VIEW v AS TABLE datapunk.sinks" "DROP VIEW v"

sql "$complete" "CREATE EXTENSION vector; CREATE TABLE e (v vector(1)); CREATE INDEX ON e USING hnsw (v vector_l2_ops);
	SELECT dolt_commit('-m', 'vectors'); SELECT dolt_tag('vectors')" >/dev/null
expect "built with no_search" "$reduced" check "$work/db"
expect "built with no_search" "$reduced" salvage "$work/db" --to "$work/salvaged"
sql "$complete" "DROP TABLE e; DROP EXTENSION vector; SELECT dolt_commit('-m', 'none')" >/dev/null
expect "built with no_search" sql "$reduced" "SELECT dolt_branch('old', 'vectors')"

echo "max_prepared_transactions = 1" >>"$work/db/postgresql.conf"
sql "$complete" "BEGIN; CREATE EXTENSION vector; PREPARE TRANSACTION 'p'" >/dev/null
expect "built with no_search" sql "$reduced" "COMMIT PREPARED 'p'"
expect "COMMIT PREPARED" sql "$complete" "COMMIT PREPARED 'p'"

start() { # BINARY NAME PORT FLAG...
	timeout 300 "$1" start --data "$work/$2" --listen "127.0.0.1:$3" --socket '' "${@:4}" 2>"$work/$2.log" &
	until grep -qs 'ready on' "$work/$2.log"; do
		kill -0 $! || { cat "$work/$2.log"; exit 1; }
		sleep 0.1
	done
}
url=postgres://postgres@127.0.0.1:$port/postgres
start "$complete" leader "$port"
expect "built with no_connect" "$reduced" import "mysql://app@127.0.0.1:$port/shop" --url "$url"
start "$reduced" follower $((port + 1)) --join "127.0.0.1:$port" --token "$("$complete" token --url "$url")"
follower=$!
"$complete" sql "$url" -c "CREATE EXTENSION vector" >/dev/null
wait "$follower" || true
expect 'a database needs extension "vector"' cat "$work/follower.log"
