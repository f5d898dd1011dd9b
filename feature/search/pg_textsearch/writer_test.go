package pg_textsearch_test

import (
	"testing"

	_ "datapunk/feature/search/pg_textsearch"
	"datapunk/server/nodetest"
)

// A table's writer uses the memory of one index's entry for the next.
func TestIndexesAfterRankedOne(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION pg_textsearch; CREATE TABLE t (id int PRIMARY KEY, s text);
		CREATE INDEX ON t USING bm25 (s) WITH (text_config = 'simple'); CREATE UNIQUE INDEX ON t (s);
		CREATE INDEX ON t USING gin (to_tsvector('simple', s)); CREATE INDEX ON t (upper(s))`)
	n.Run("INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c'); UPDATE t SET s = s || s; DELETE FROM t WHERE id = 1; SET enable_seqscan = off")
	n.Fails("INSERT INTO t VALUES (4, 'bb')", "23505")
	n.Want("SELECT s FROM t WHERE s > '' ORDER BY s", "bb", "cc")
	n.Want("SELECT id FROM t WHERE upper(s) > '' ORDER BY upper(s)", "2", "3")
	n.Want("SELECT id FROM t WHERE to_tsvector('simple', s) @@ 'aa | c | bb'", "2")
}
