package index_advisor_test

import (
	"testing"

	_ "datapunk/feature/operate/index_advisor"
	"datapunk/server/nodetest"
)

func TestAdvice(t *testing.T) {
	n := nodetest.Start(t)
	advice := func(query string) string {
		return "SELECT total_cost_after < total_cost_before, index_statements, errors FROM index_advisor($$" + query + "$$)"
	}
	n.Run(`CREATE ROLE other LOGIN; CREATE EXTENSION index_advisor;
		BEGIN; CREATE TABLE book AS SELECT g AS id, g AS author FROM generate_series(1, 20000) g; ANALYZE book`)
	n.Want(advice("SELECT * FROM book WHERE author = $1; -- a comment;"), `t|{"CREATE INDEX ON public.book USING btree (author)"}|{}`)
	n.Want(advice("TABLE missing"), `NULL|{}|{"relation \"missing\" does not exist"}`)
	n.Run("CREATE INDEX ON book (author); COMMIT")
	n.Want(advice("DELETE FROM book WHERE author = 1"), "f|{}|{}")
	n.Want(advice("SELECT 1"), "f|{}|{}")
	n.Want("SELECT cardinality(errors) FROM unnest(ARRAY['SELECT 1; DROP TABLE book', 'DROP TABLE book', NULL]) q, index_advisor(q)", "1", "1", "1")
	n.Want("SELECT count(*) FROM book", "20000")
	n.As("other").Want(advice("SELECT * FROM book WHERE id = 1"), `NULL|{}|{"permission denied for table book"}`)

	n.Run("GRANT SELECT ON book TO other")
	other, byID := n.As("other"), advice("SELECT * FROM book WHERE id = 1")
	other.Want(byID, `t|{"CREATE INDEX ON public.book USING btree (id)"}|{}`)
	for _, restriction := range []string{"REVOKE SELECT ON book FROM other; GRANT SELECT (id, author) ON book TO other",
		"GRANT SELECT ON book TO other; ALTER TABLE book ENABLE ROW LEVEL SECURITY"} {
		n.Run(restriction)
		other.Want(byID, `NULL|{}|{"advice needs a role that can read all rows and columns of table book"}`)
	}
	n.Run("CREATE TEMP TABLE draft AS TABLE book")
	n.Want(advice("SELECT * FROM draft WHERE id = 1"), `NULL|{}|{"advice on temporary or remote tables is not supported"}`)
}
