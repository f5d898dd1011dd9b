#!/usr/bin/env bash
# Runs testdata/logic against a scratch PostgreSQL 15, and some of make access; installs Debian's server where
# it is missing, without making a cluster.
set -euo pipefail
cd "$(dirname "$0")/.."
bin=/usr/lib/postgresql/15/bin
if [ ! -x $bin/postgres ]; then
  mkdir -p /etc/postgresql-common
  grep -qs create_main_cluster /etc/postgresql-common/createcluster.conf || echo 'create_main_cluster = false' >>/etc/postgresql-common/createcluster.conf
  apt-get update -q && apt-get install -qy postgresql-15
fi
dir=$(mktemp -d)
port=${ORACLE_PORT:-6599}
as=""
# Tests of subscriptions change one table while the copy of another waits, so the copies must run one after the other.
sync="-c max_sync_workers_per_subscription=1 -c wal_retrieve_retry_interval=200ms"
if [ "$(id -u)" = 0 ]; then chown postgres "$dir"; as="su postgres -c"; else as="sh -c"; fi
$as "$bin/initdb -D $dir/data -U postgres -E UTF8 --locale=C --lc-ctype=C.UTF-8 -A trust >/dev/null"
$as "$bin/pg_ctl -D $dir/data -o '-p $port -k $dir -c listen_addresses=127.0.0.1 -c max_prepared_transactions=2 -c wal_level=logical $sync' -l $dir/log -w start >/dev/null"
trap '$as "$bin/pg_ctl -D $dir/data -m immediate stop >/dev/null"; rm -rf "$dir"' EXIT
url="postgres://postgres@127.0.0.1:$port/postgres?sslmode=disable"
go test ./test/logic -count=1 -run TestLogic -args -oracle "$url"
go test ./test/replication -count=1 -run '^Test(Subscriptions|Sender)$' -args -oracle "$url"
go test ./test/fuzz -count=1 -run '^TestAccessFuzz$' -args -oracle "$url" -access-seed 1 -access 2000
go test ./test/logic -count=1 -run TestLogic
