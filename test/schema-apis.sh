#!/usr/bin/env bash
# Checks the Iceberg catalog with PyIceberg (argument iceberg), or the generated types with their compilers (pg-meta, and a dump in DUMP).
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
case $1 in
iceberg)
  bin=$(conda pyiceberg pyiceberg pyarrow)
  PYICEBERG_PYTHON=$bin/python go test -count=1 -v ./feature/connect/iceberg
  ;;
pg-meta)
  prefix=${PEERS:-/var/tmp/datapunk-peers-$(id -u)}/typescript
  [ -x "$prefix/node_modules/.bin/tsc" ] || npm install --silent --prefix "$prefix" typescript@7.1.2
  TSC=$prefix/node_modules/.bin/tsc DUMP=${DUMP:+$(realpath "$DUMP")} go test -count=1 -v ./feature/schema/pgmeta
  ;;
esac
