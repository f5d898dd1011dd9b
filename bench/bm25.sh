#!/usr/bin/env bash
# The ten best of ROWS (1000000) documents: a BM25 index against PostgreSQL 15's ts_rank with a GIN index on a stored tsvector.
# Documents have 10 to 50 words of a Zipf distribution over 50,000. Queries have one to three of the ranks 10 to 1,000, joined by OR.
set -euo pipefail
cd "$(dirname "$0")/.."
options=(--memory 4GB) pg_options="-c shared_buffers=2GB -c maintenance_work_mem=1GB -c max_wal_size=8GB"
. bench/servers.sh
awk -v rows="${ROWS:-1000000}" 'BEGIN { srand(1); for (i = 1; i <= rows; i++) { s = ""; for (n = 10 + i % 41; n > 0; n--) s = s " w" int(50000 ^ rand()); print i "\t" s } }' >"$dir/docs"
sql "$pg_port" -c "CREATE TABLE doc (id int PRIMARY KEY, body text, words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED)" \
  -c "COPY doc FROM '$dir/docs'" -c "CREATE INDEX ON doc USING gin (words)" -c "VACUUM ANALYZE" -c CHECKPOINT &
sql "$dp_port" -c "CREATE EXTENSION pg_textsearch; CREATE TABLE doc (id int PRIMARY KEY, body text); COPY doc FROM '$dir/docs'" \
  -c "CREATE INDEX ON doc USING bm25 (body) WITH (text_config = 'english')" -c "VACUUM ANALYZE" -c CHECKPOINT
wait $!

# rate PORT SQL
rate() {
  { printf '\\set %s int(pow(10, 1 + random(0, 200) / 100.0))\n' a b c; echo "$2"; } >"$dir/script"
  "$pg/pgbench" -n -h "$dir" -p "$1" -U postgres -T 5 --random-seed 1 -f "$dir/script" 2>/dev/null | awk '/^tps/ { print $3 }'
}
for words in 'w:a' 'w:a w:b' 'w:a w:b w:c'; do
  peer=$(rate "$pg_port" "SELECT id FROM doc, to_tsquery('english', '${words// /|}') q WHERE words @@ q ORDER BY ts_rank(words, q) DESC LIMIT 10")
  own=$(rate "$dp_port" "SELECT id FROM doc ORDER BY body <@> '$words' LIMIT 10")
  echo "$(wc -w <<<"$words") $peer $own" | awk '{ printf "%d words: PostgreSQL %.1f/s, Datapunk %.1f/s, ratio %.1f\n", $1, $2, $3, $3 / $2 }'
done
