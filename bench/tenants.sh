#!/usr/bin/env bash
# A database for each tenant, against PostgreSQL 18: TENANTS (10000) copies of a template with TABLES (50) tables, under a budget of
# MEMORY_MB (1024). ACTIVE (100) of them get a client each, for ROUNDS (3) times SECONDS_EACH (5), in turns with as many clients of one database.
# PostgreSQL needs 9 MB of disk for each database, and so gets only PG_TENANTS (twice ACTIVE). With PG_TENANTS=0 it is left out.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
pg=$(conda pg18 postgresql=18)
memory=${MEMORY_MB:-1024} tables=${TABLES:-50} active=${ACTIVE:-100}
options=(--memory "${memory}MB" -c max_connections=200 ${NODE_FLAGS:-}) pg_options="-c shared_buffers=$((memory / 4))MB"
. bench/compare.sh
now() { echo $(($(date +%s%N) / 1000000)); }
show() { printf '%-12s %-44s %s\n' "$(name "$1")" "$2" "$3"; }
middle() { awk "$median"'{ all = all " " $1 } END { printf "%.2f", median(all) }'; }

create() { # PORT COUNT
  sql "$1" -c 'CREATE DATABASE model'
  sql "$1" -d model <<SQL
SELECT format('CREATE TABLE t%s (id bigserial PRIMARY KEY, owner bigint, created timestamptz NOT NULL DEFAULT now(), name text, body text,
  state int DEFAULT 0); CREATE INDEX ON t%1\$s (owner)', i) FROM generate_series(1, $tables) i \gexec
INSERT INTO t1 (owner, name) SELECT g, md5(g::text) FROM generate_series(1, 100) g;
SQL
  local began=$(now)
  sql "$1" <<<"SELECT format('CREATE DATABASE tenant%s TEMPLATE model', i) FROM generate_series(1, $2) i \\gexec"
  show "$1" "ms to create each of $2 databases" "$(awk "BEGIN { printf \"%.1f\", ($(now) - $began) / $2 }")"
}

restart() { # PORT
  local began
  if [ "$1" = "$dp_port" ]; then
    show "$1" 'peak resident MB while creating' "$(peak)"
    kill "$node" && while kill -0 "$node" 2>/dev/null; do sleep 0.1; done
    began=$(now)
    start_node "$dir/datapunk" dp "$dp_port"
    until sql "$1" -c '' 2>/dev/null; do sleep 0.05; done
    node=$started
  else
    "${as[@]}" "$pg/pg_ctl" -D "$dir/pg" -w stop >/dev/null
    began=$(now)
    "${as[@]}" "$pg/pg_ctl" -D "$dir/pg" -w -l "$dir/pg.log" restart >/dev/null 2>&1
    master=$(head -1 "$dir/pg/postmaster.pid")
  fi
  show "$1" 'ms to start' $(($(now) - began))
}

peak() { awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$node/status"; }

idle() { # PORT
  settle "$1"
  local before=$(cpu "$1") seconds=${SECONDS_IDLE:-30}
  sleep "$seconds"
  show "$1" '% of a core while idle' "$(awk "BEGIN { printf \"%.1f\", ($(cpu "$1") - $before) / $seconds }")"
}

cold() { # PORT: the median time of psql to read a row of a database that has not been used since the start, and to do so again
  local i began
  for attempt in cold warm; do
    show "$1" "ms for psql to query a $attempt database" "$(for i in $(seq $((active + 1)) $((active + 21))); do
      began=$(date +%s%N)
      "$pg/psql" -X -h "$dir" -p "$1" -U postgres -c 'SELECT name FROM t1 WHERE id = 1' "tenant$i" >/dev/null
      echo "$(($(date +%s%N) - began))e-6"
    done | middle)"
  done
}

clients() { # PORT DATABASE...: the total rate of one client for each
  local port=$1 database
  shift
  for database; do pgbench -h "$dir" -p "$port" -U postgres -n -M prepared -T "${SECONDS_EACH:-5}" -f "$dir/work.sql" "$database" & done |
    awk '/^tps/ { sum += $3 } END { print int(sum) }'
}

rate() { # PORT
  printf '%s\n' '\set id random(1, 100)' 'SELECT name FROM t1 WHERE id = :id;' 'INSERT INTO t2 (owner, name) VALUES (:id, $$x$$);' >"$dir/work.sql"
  for _ in $(seq 0 "${ROUNDS:-3}"); do
    echo "$(clients "$1" $(seq -f 'tenant%g' "$active")) $(clients "$1" $(seq "$active" | sed 's/.*/tenant1/'))"
  done | tail -n +2 >"$dir/rates"
  show "$1" "transactions/s in $active databases" "$(middle <"$dir/rates")"
  show "$1" 'the same as a share of the rate in one' "$(awk '{ print $1 / $2 }' "$dir/rates" | middle)"
}

for entry in "$pg_port:${PG_TENANTS:-$((2 * active))}" "$dp_port:${TENANTS:-10000}"; do
  port=${entry%:*} count=${entry#*:}
  [ "$count" != 0 ] || continue
  create "$port" "$count"
  restart "$port"
  cold "$port"
  idle "$port"
  rate "$port"
done
show "$dp_port" "peak resident MB since the start, of $memory" "$(peak)"
