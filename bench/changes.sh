#!/usr/bin/env bash
# Bulk changes against PostgreSQL 18. On ROWS (300000) rows of 500 bytes with random uuid keys and five indexes: deleting 5 % with cascades to
# two tables, ADD PRIMARY KEY (before the other indexes, as in a dump, and after them), and CREATE INDEX. On EVENTS (1000000) short rows: deleting
# every second one, and the VACUUM after it. Each figure is the median of ROUNDS (2); PARTS (keys cascade delete) selects.
# The CPU time is the server's until it is idle again, so it includes deferred work: for PostgreSQL, a VACUUM of what the cascade has left.
set -euo pipefail
cd "$(dirname "$0")/.."
. test/install.sh
pg=$(conda pg18 postgresql=18) pg_options='-c shared_buffers=1GB -c maintenance_work_mem=256MB -c max_wal_size=8GB'
. bench/compare.sh
rows=${ROWS:-300000} events=${EVENTS:-1000000} parts=${PARTS:-keys cascade delete}

generate() { sql "$pg_port" -c "COPY ($2) TO STDOUT" >"$dir/$1.tsv"; }
generate issue "SELECT md5('issue' || g)::uuid, abs(hashint4(g)) % 400, abs(hashint4(-g)) % 5000, (ARRAY['open', 'closed', 'merged'])[g % 3 + 1],
  timestamptz '2024-01-01Z' + g * interval '1 minute', 'Issue ' || md5(g::text), repeat(md5('a' || g) || ' and then ' || md5('b' || g) || ', and ', 5) FROM generate_series(1, $rows) g"
generate comment "SELECT md5('comment' || g)::uuid, md5('issue' || abs(hashint4(g)) % $rows + 1)::uuid, repeat(md5(g::text), 3) FROM generate_series(1, $rows) g"
generate label "SELECT md5('issue' || g * 2)::uuid, g % 20 FROM generate_series(1, $rows / 2) g"
indexes='CREATE INDEX ON issue (project, created); CREATE INDEX ON issue (author); CREATE INDEX ON issue (state, created); CREATE INDEX ON issue (created)'

# idle PORT waits until the server has used no CPU time for two seconds. Its background work pauses for less.
idle() {
  local before
  for _ in $(seq 60); do
    before=$(cpu "$1")
    sleep 2
    [ $(($(cpu "$1") - before)) -gt 6 ] || break
  done
}

# prepare PORT SQL... runs statements that are not measured.
prepare() {
  printf '%s;\n' 'SET client_min_messages = warning' "${@:2}" CHECKPOINT | sql "$1" -f -
  idle "$1"
}

# step PORT NAME SQL [AFTERWARDS...] prints the server, the name, the statement's milliseconds, and the server's CPU milliseconds up to the end of
# the command AFTERWARDS, which by default waits until the server is idle.
step() {
  local before ms
  before=$(cpu "$1")
  ms=$(LC_ALL=C sql "$1" -c '\timing on' -c "$3" | awk '$1 == "Time:" { ms += $2 } END { print ms }')
  if [ $# -gt 3 ]; then "${@:4}"; else idle "$1"; fi
  echo "$(name "$1") $2 $ms $((($(cpu "$1") - before) * 10))"
}

load_issues() {
  prepare "$1" 'DROP TABLE IF EXISTS label, comment, issue' \
    'CREATE TABLE issue (id uuid NOT NULL, project int, author int, state text, created timestamptz, title text, body text)' \
    "\\copy issue FROM '$dir/issue.tsv'" "${@:2}" 'VACUUM ANALYZE issue'
}

keys() {
  load_issues "$1" "$indexes"
  step "$1" primary-key-indexed 'ALTER TABLE issue ADD PRIMARY KEY (id)'
  load_issues "$1"
  step "$1" primary-key-restored 'ALTER TABLE issue ADD PRIMARY KEY (id)'
  step "$1" create-index-integer 'CREATE INDEX ON issue (author)'
  step "$1" create-index-pair 'CREATE INDEX ON issue (project, created)'
  step "$1" create-index-text 'CREATE INDEX ON issue (title)'
}

cleanup() {
  [ "$1" = "$dp_port" ] || sql "$1" -c 'VACUUM issue, comment, label'
  idle "$1"
}

cascade() {
  load_issues "$1" 'ALTER TABLE issue ADD PRIMARY KEY (id)' "$indexes" \
    'CREATE TABLE comment (id uuid PRIMARY KEY, issue uuid NOT NULL, body text)' "\\copy comment FROM '$dir/comment.tsv'" 'CREATE INDEX ON comment (issue)' \
    'CREATE TABLE label (issue uuid, label int, PRIMARY KEY (issue, label))' "\\copy label FROM '$dir/label.tsv'" \
    'ALTER TABLE comment ADD FOREIGN KEY (issue) REFERENCES issue ON DELETE CASCADE' \
    'ALTER TABLE label ADD FOREIGN KEY (issue) REFERENCES issue ON DELETE CASCADE' 'VACUUM ANALYZE comment, label'
  step "$1" cascade 'DELETE FROM issue WHERE project < 20' cleanup "$1"
}

delete() {
  prepare "$1" 'DROP TABLE IF EXISTS event' 'CREATE TABLE event (id int PRIMARY KEY, account int, note text)' \
    "INSERT INTO event SELECT g, hashint4(g) & 65535, md5(g::text) FROM generate_series(1, $events) g" 'VACUUM ANALYZE event'
  step "$1" delete-half 'DELETE FROM event WHERE id % 2 = 0' true
  step "$1" vacuum 'VACUUM event'
}

for _ in $(seq "${ROUNDS:-2}"); do
  for part in $parts; do
    for port in "$pg_port" "$dp_port"; do "$part" "$port"; done
    case $part in
      keys) same -c 'SELECT count(*), sum(author) FROM issue' -c "SELECT title FROM issue WHERE id = md5('issue77')::uuid" -c 'SELECT min(title) FROM issue WHERE author = 7' ;;
      cascade) same -c 'SELECT count(*), sum(author) FROM issue' -c 'SELECT count(*) FROM comment' -c 'SELECT sum(label) FROM label' -c 'SELECT count(*) FROM issue WHERE author = 7' ;;
      delete) same -c 'SELECT count(*), sum(id) FROM event' ;;
    esac
  done
done >"$dir/times"

printf '%-22s %14s %12s %7s %18s\n' step 'PostgreSQL ms' 'Datapunk ms' speed 'ms CPU until idle'
awk "$median"'
  function add(step, time, used) { if (!(step in seen)) order[++steps] = step; seen[step]; ms[$1, step] = ms[$1, step] " " time; cpu[$1, step] = cpu[$1, step] " " used }
  { add($2, $3, $4) }
  $2 == "vacuum" { add("both-delete-and-vacuum", last_ms + $3, last_cpu + $4) }
  { last_ms = $3; last_cpu = $4 }
  END {
    for (i = 1; i <= steps; i++) {
      s = order[i]; a = median(ms["PostgreSQL", s]); b = median(ms["Datapunk", s])
      printf "%-22s %14.0f %12.0f %6.2fx %10.0f : %.0f\n", s, a, b, a / b, median(cpu["PostgreSQL", s]), median(cpu["Datapunk", s])
    }
  }' "$dir/times"
