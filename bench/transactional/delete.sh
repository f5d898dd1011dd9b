#!/usr/bin/env bash
# DELETE of half of ROWS (200000) rows with a secondary index, against PostgreSQL 15. Neither side's later vacuum is timed.
set -euo pipefail
cd "$(dirname "$0")/../.."
. bench/transactional/statements.bash
rows=${ROWS:-200000}
load() {
  sql "$1" <<SQL
SET client_min_messages = warning;
DROP TABLE IF EXISTS event;
CREATE TABLE event (id int PRIMARY KEY, account int, note text);
INSERT INTO event SELECT g, hashint4(g) & 65535, md5(g::text) FROM generate_series(1, $rows) g;
CREATE INDEX ON event (account);
VACUUM ANALYZE event;
CHECKPOINT;
SQL
  settle "$1"
}
delete() {
  statement "$1" 1 "DELETE FROM event WHERE $2" load
  same -c 'SELECT count(*), sum(id) FROM event' -c 'SET enable_seqscan = off' -c 'SELECT count(*), sum(id) FROM event WHERE account < 1000'
}
header
delete delete-alternate 'id % 2 = 0'
delete delete-oldest "id <= $((rows / 2))"
