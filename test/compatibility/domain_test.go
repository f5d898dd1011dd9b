package compatibility

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/server/servertest"
)

// TestDomainAtBind gives parameters to a domain whose constraint runs a query. Each Bind is the first message of its transaction.
func TestDomainAtBind(t *testing.T) {
	e := servertest.Dial(t, servertest.Start(t))
	e.Do(`CREATE TABLE known (id int); INSERT INTO known VALUES (1), (2);
		CREATE FUNCTION is_known(int) RETURNS bool LANGUAGE sql AS 'SELECT bool_or(id = $1) FROM known';
		CREATE DOMAIN id AS int CHECK (is_known(VALUE));
		CREATE DOMAIN over AS id; CREATE TYPE holder AS (id id); CREATE TYPE span AS RANGE (subtype = id)`)
	for _, c := range []struct{ of, good, bad string }{
		{"id", "1", "9"}, {"over", "1", "9"}, {"id[]", "{1,2}", "{1,9}"}, {"holder", "(1)", "(9)"}, {"span", "[1,2]", "[1,9]"},
	} {
		if _, err := e.Conn.Prepare(t.Context(), c.of, "SELECT $1::"+c.of, nil); err != nil {
			t.Fatal(err)
		}
		run := func(value string) *pgconn.Result {
			return e.Conn.ExecPrepared(t.Context(), c.of, [][]byte{[]byte(value)}, nil, nil).Read()
		}
		if r := run(c.good); r.Err != nil || string(r.Rows[0][0]) != c.good {
			t.Fatalf("%s as %s: %q, %v", c.good, c.of, r.Rows, r.Err)
		}
		var refusal *pgconn.PgError
		if err := run(c.bad).Err; !errors.As(err, &refusal) || refusal.Code != "23514" {
			t.Fatalf("%s as %s: %v, want a violated check", c.bad, c.of, err)
		}
	}
}
