#!/usr/bin/env bash
# Tests metrics, traces and alerts against real monitoring servers, which listen on loopback only. Arguments replace the list of packages.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
debian postgresql-15 pg-activity prometheus prometheus-alertmanager prometheus-postgres-exporter
export PATH=$PATH:/usr/lib/postgresql/15/bin DATAPUNK=${DATAPUNK:-$PWD/bin/datapunk} DATAPUNK_PEERS=1
packages=(
  ./feature/operate/alert
  ./ext/datapunk
  ./feature/operate/metrics
  ./feature/connect/telemetry
  ./test/prometheus
)
[ $# -gt 0 ] || (cd test/otlp && go test -count=1 -vet=all .) # a module of its own
[ $# -gt 0 ] || set -- "${packages[@]}"
go test -count=1 -timeout 20m "$@"
