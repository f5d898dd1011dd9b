#!/usr/bin/env bash
# Runs the tests of wrappers, imports and sinks, including those that start other systems' servers. Arguments replace the list of packages.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian postgresql-15 mariadb-server nats-server mosquitto mosquitto-clients kcat sqlite3
PATH=$PATH:/usr/sbin:/usr/lib/postgresql/15/bin:$(conda mongodb mongodb):$(conda seaweedfs seaweedfs):$(unpacked prometheus)/usr/bin
MYSQLD=${MYSQLD:-$(conda mysql8 mysql-server=8.4)/mysqld} # on the PATH, mysqld is MariaDB
export MYSQLD
[ $# -gt 0 ] || set -- ./feature/... ./ingest/... ./cmd/...
DATAPUNK_PEERS=1 go test -count=1 -timeout 60m "$@"
