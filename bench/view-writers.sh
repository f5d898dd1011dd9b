#!/usr/bin/env bash
# CLIENTS (16) writers insert into a table with sums for GROUPS_COUNT (100) groups. Datapunk has an immediate incremental view, and
# PostgreSQL 15 a trigger that maintains a summary table. Prints the median of ROUNDS (3) rounds of DURATION (5) seconds, for single
# statements and for transactions that last 2 ms longer. PG_PORT (5491), DP_PORT (5492), DATAPUNK (bin/datapunk), FLAGS for the node.
set -euo pipefail
cd "$(dirname "$0")/.."
pg_port=${PG_PORT:-} dp_port=${DP_PORT:-}
read -ra options <<<"${FLAGS:-}"
# shellcheck source=bench/servers.sh
. bench/servers.sh

table='CREATE TABLE sale (id bigserial PRIMARY KEY, shop int NOT NULL, amount numeric NOT NULL)'
query='SELECT shop, count(*), sum(amount) FROM sale GROUP BY shop'
sql "$dp_port" -c "$table; CREATE MATERIALIZED VIEW total WITH (datapunk.incremental) AS $query"
sql "$pg_port" -c "$table; CREATE TABLE total (shop int PRIMARY KEY, count bigint, sum numeric);
  CREATE FUNCTION add_sale() RETURNS trigger LANGUAGE plpgsql AS \$\$BEGIN
    INSERT INTO total VALUES (NEW.shop, 1, NEW.amount) ON CONFLICT (shop) DO UPDATE SET count = total.count + 1, sum = total.sum + excluded.sum;
    RETURN NULL; END\$\$;
  CREATE TRIGGER add_sale AFTER INSERT ON sale FOR EACH ROW EXECUTE FUNCTION add_sale()"
values=("\\set shop random(1, ${GROUPS_COUNT:-100})" '\set amount random(1, 1000)')
insert='INSERT INTO sale (shop, amount) VALUES (:shop, :amount);'
printf '%s\n' "${values[@]}" "$insert" >"$dir/plain.sql"
printf '%s\n' "${values[@]}" 'BEGIN;' "$insert" '\sleep 2 ms' 'COMMIT;' >"$dir/sleeping.sql"

# measure prints transactions per second, and the server's microseconds of CPU for each.
measure() {
  local before
  before=$(cpu "$1")
  pgbench -n -M prepared -c "${CLIENTS:-16}" -j 2 -T "${DURATION:-5}" -f "$dir/$2.sql" -h "$dir" -p "$1" -U postgres postgres >"$dir/out"
  awk -v ticks=$(($(cpu "$1") - before)) '/actually processed/ { n = $NF } /^tps/ { print $3, ticks * 10000 / n }' "$dir/out"
}
for load in plain sleeping; do
  for _ in $(seq "${ROUNDS:-3}"); do
    echo "$(measure "$pg_port" $load) $(measure "$dp_port" $load)"
  done | awk '{ print $3 / $1, $0 }' | sort -g | awk -v name=$load '{ row[NR] = $0 } END { $0 = row[int((NR + 1) / 2)]
    printf "%-8s  PostgreSQL %.0f tps, %.0f us of CPU; Datapunk %.0f tps, %.0f us of CPU; ratio %.2f\n", name, $2, $3, $4, $5, $1 }'
done
for port in "$pg_port" "$dp_port"; do
  [ -z "$(sql "$port" -Atc "($query EXCEPT TABLE total) UNION ALL (TABLE total EXCEPT $query)")" ] || { echo "the sums of $(name "$port") are wrong"; exit 1; }
done
