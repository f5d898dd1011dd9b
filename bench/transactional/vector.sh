#!/usr/bin/env bash
# HNSW searches of 20,000 vectors with DIMS (256) dimensions, against pgvector 0.8 on PostgreSQL 18. Fails if recall@10 is below 0.95.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/install.sh
pg=$(conda pgvector postgresql=18 pgvector)
options=(--memory 4GB) pg_options="-c shared_buffers=1GB -c maintenance_work_mem=1GB"
CLIENTS=${CLIENTS:-1} SECONDS_EACH=${SECONDS_EACH:-1}
. bench/transactional/statements.bash
both -v dims="${DIMS:-256}" -f bench/transactional/vector.sql
question='(SELECT v FROM question WHERE id = :id)'
search() { printf '%s\n' '\set id random(1, 200)' "SELECT id FROM document $2 ORDER BY v <=> $question LIMIT 10" >"$dir/$1"; }
search plain ''
search threshold "WHERE 1 - (v <=> $question) > 0.85"
header
for port in "$pg_port" "$dp_port"; do
  timed "$port" 1 'INSERT INTO document SELECT * FROM sample WHERE id BETWEEN 8001 AND 20000' >>"$dir/inserts"
  measure "$port" -f "$dir/plain" >>"$dir/searches"
done
report vector-insert <"$dir/inserts"
report vector-inserted <"$dir/searches"
both -c 'VACUUM ANALYZE document'
compare vector-threshold -f "$dir/threshold"
compare vector-at-rest -f "$dir/plain"
for port in "$pg_port" "$dp_port"; do
  recall=$(sql "$port" -Atc 'SELECT round(recall, 3) FROM recall')
  echo "recall@10 of $(name "$port"): $recall" >&2
done
awk -v recall="$recall" 'BEGIN { exit recall < 0.95 }'
