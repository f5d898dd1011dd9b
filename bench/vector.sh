#!/usr/bin/env bash
# Vector search against pgvector 0.8 on PostgreSQL 18, with the data in memory. Arguments go to bench/vector (-h lists them).
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
pg=$(conda pgvector postgresql=18 pgvector)
options=(--memory 8GB) pg_options="-c shared_buffers=3GB -c maintenance_work_mem=2GB -c max_wal_size=10GB"
. bench/servers.sh
go run ./bench/vector "$@" "pgvector=host=$dir port=$pg_port user=postgres" "Datapunk=host=$dir port=$dp_port user=postgres"
