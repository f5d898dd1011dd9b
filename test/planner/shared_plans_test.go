package planner

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// bothProtocols runs a query often enough to be cached, with its argument as a literal and as a parameter. It returns the distinct results.
func bothProtocols(t *testing.T, c *nodetest.Conn, sql, argument string) string {
	var results []string
	add := func(result string) {
		if len(results) == 0 || results[0] != result {
			results = append(results, result)
		}
	}
	for range 3 {
		rows, err := c.Try(strings.ReplaceAll(sql, "$1", argument))
		add(rows + servertest.SQLState(err))
		r := c.ExecParams(t.Context(), sql, [][]byte{[]byte(argument)}, nil, nil, nil).Read()
		if rows = ""; len(r.Rows) > 0 {
			rows = string(r.Rows[0][0])
		}
		add(rows + servertest.SQLState(r.Err))
	}
	return strings.Join(results, ", ")
}

func TestSessionsSharePlans(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT g, 0 FROM generate_series(0, 40) g")
	const query, sessions = "UPDATE t SET v = id WHERE id = $1 RETURNING v", 40
	planned := func() int {
		count, err := strconv.Atoi(n.Run("SELECT misses FROM datapunk.cache_stats WHERE cache = 'plan'"))
		nodetest.Must(t, err)
		return count
	}
	bothProtocols(t, n.Conn, query, "0")
	bothProtocols(t, n.As("postgres"), query, "0")
	before := planned()
	var all sync.WaitGroup
	for i := range sessions {
		c, id := n.As("postgres"), fmt.Sprint(i)
		all.Go(func() {
			if got := bothProtocols(t, c, query, id); got != id {
				t.Errorf("got %s for row %s", got, id)
			}
		})
	}
	all.Wait()
	if plans := planned() - before; plans >= sessions {
		t.Errorf("%d sessions made %d plans", sessions, plans)
	}
}

func TestSharedPlansKeepTheirMeaning(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'public');
		CREATE SCHEMA other; CREATE TABLE other.t (LIKE t INCLUDING ALL); INSERT INTO other.t VALUES (1, 'other');
		CREATE ROLE reader; CREATE ROLE stranger; GRANT SELECT ON t TO reader; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
		CREATE FUNCTION tenant() RETURNS text IMMUTABLE RETURN coalesce(current_setting('app.tenant', true), 'none');
		CREATE FUNCTION pid() RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN pg_backend_pid(); END'`)
	const value = "SELECT v FROM t WHERE id = $1"
	for _, c := range []struct{ setup, query, usual, want string }{
		{"SET search_path = other", value, "public", "other"},
		{"SET ROLE reader", value, "public", ""},
		{"SET ROLE stranger", value, "public", "42501"},
		{"CREATE TEMP TABLE t (LIKE t INCLUDING ALL); INSERT INTO t VALUES (1, 'temp')", value, "public", "temp"},
		{"SET app.tenant = b", "SELECT tenant() FROM t WHERE id = $1", "none", "b"},
		{"SELECT", "SELECT pid() = pg_backend_pid() FROM t WHERE id = $1", "t", "t"},
		{"SET datestyle = dmy", "SELECT date '1/2/2000' FROM t WHERE id = $1", "2000-01-02", "2000-02-01"},
		{"SET default_transaction_read_only = on", "UPDATE t SET v = v WHERE id = $1 RETURNING v", "public", "25006"},
		{"BEGIN; CREATE SCHEMA postgres; CREATE VIEW t AS TABLE other.t", value, "public", "other"},
	} {
		special := n.As("postgres")
		special.Run(c.setup)
		for range 3 {
			if got := bothProtocols(t, n.As("postgres"), c.query, "1"); got != c.usual {
				t.Errorf("beside %s: got %q, want %q", c.setup, got, c.usual)
			}
			if got := bothProtocols(t, special, c.query, "1"); got != c.want {
				t.Errorf("after %s: got %q, want %q", c.setup, got, c.want)
			}
		}
	}
}
