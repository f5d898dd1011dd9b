#!/usr/bin/env bash
# Runs ogr2ogr, osm2pgsql and GeoDjango against PostGIS and Datapunk, and compares what they get. Then each server restores the other's dump.
set -euo pipefail
cd "$(dirname "$0")/../.."
. test/install.sh
debian postgresql-15-postgis-3 gdal-bin osm2pgsql python3-django python3-psycopg2
. bench/servers.sh
export PGHOST=$dir PGUSER=postgres PGDATABASE=postgres
here=test/postgis

ogr() {
  ogr2ogr -f PostgreSQL PG: $here/town.osm points lines multipolygons
  ogr2ogr -f PostgreSQL PG: $here/town.osm lines -nln globe -lco GEOM_TYPE=geography --config PG_USE_COPY NO
  ogr2ogr -f PostgreSQL PG: $here/town.osm points -nln own_system -t_srs '+proj=laea +lat_0=52 +lon_0=13 +datum=WGS84' -dim XYZ
  ogr2ogr -append PG: $here/town.osm points
  for layer in points lines multipolygons globe own_system; do ogr2ogr -f GeoJSON /vsistdout/ PG: $layer; done
  ogr2ogr -f GeoJSON /vsistdout/ PG: points -spat 13.4 52.5 13.406 52.506
  ogrinfo -so PG: lines | grep -E '^(Geometry|Feature Count|Extent)'
}

osm() {
  osm2pgsql --log-level=warn -d postgres --slim --hstore $here/town.osm
  osm2pgsql --log-level=warn -d postgres --slim --hstore --append $here/town.osc
  for table in point line polygon roads; do sql "$PGPORT" -Atc "SELECT osm_id, name, way FROM planet_osm_$table ORDER BY 1"; done
}

django() { /usr/bin/python3 $here/geodjango.py; }

# Everything of a database, in an order that does not depend on the server.
contents() { "$pg/pg_dump" -p "$1" "$2" | grep -vE '^(--|\\(un)?restrict)' | sort; }

for port in "$pg_port" "$dp_port"; do sql "$port" -c 'CREATE EXTENSION postgis' -c 'CREATE EXTENSION hstore' -c 'CREATE DATABASE restored'; done
for client in ogr osm django; do
  for port in "$pg_port" "$dp_port"; do PGPORT=$port $client >"$dir/$client.$port"; done
  diff "$dir/$client.$pg_port" "$dir/$client.$dp_port"
  echo "$client: $(wc -l <"$dir/$client.$dp_port") equal lines"
done
for from in "$pg_port" "$dp_port"; do
  to=$((pg_port + dp_port - from))
  "$pg/pg_dump" -p "$from" | sql "$to" -d restored >/dev/null
  diff <(contents "$from" postgres) <(contents "$to" restored)
  echo "dump from $(name "$from") to $(name "$to"): equal"
done
