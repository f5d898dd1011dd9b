package planner

import (
	"strings"
	"testing"

	"datapunk/server/nodetest"
)

func TestVolatileWindowCalls(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("CREATE SEQUENCE calls")
	n.Run("SELECT sum(nextval('calls')) OVER (), sum(nextval('calls')) OVER () FROM generate_series(1, 3)")
	n.Want("SELECT currval('calls')", "6")
	n.Run("SELECT DISTINCT sum(nextval('calls')) OVER () FROM generate_series(1, 3) ORDER BY 1")
	n.Want("SELECT currval('calls')", "9")
}

func TestExistsOverVolatileView(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE item AS SELECT generate_series(1, 100) AS id; ANALYZE item; CREATE SEQUENCE calls;
		CREATE VIEW counting AS SELECT id, nextval('calls') AS n FROM item;
		CREATE VIEW live AS SELECT id FROM item WHERE clock_timestamp() > '2000-01-01'`)
	for _, limit := range []string{"", " LIMIT 1"} {
		const query = "SELECT count(*) FROM item WHERE NOT EXISTS (SELECT 1 FROM "
		n.Run("SELECT setval('calls', 1, false)")
		n.Want(query+"counting c WHERE c.n = -item.id"+limit+")", "100")
		n.Want("SELECT currval('calls')", "100")
		got := n.Run("EXPLAIN " + query + "live l WHERE l.id = item.id" + limit + ")")
		if !strings.Contains(got, "Anti") {
			t.Errorf("no anti-join:\n%s", got)
		}
		n.Run("SET datapunk.disabled_optimizations = 'all'")
	}
}

// TestCallsUnderSwitches has PostgreSQL's number of calls, with all optimizations and with none.
func TestCallsUnderSwitches(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE item (id int PRIMARY KEY, g int); INSERT INTO item SELECT i, i % 4 FROM generate_series(1, 20) i; CREATE TABLE calls ();
		CREATE FUNCTION w(x int) RETURNS int LANGUAGE plpgsql AS 'BEGIN INSERT INTO calls DEFAULT VALUES; RETURN x; END';
		CREATE FUNCTION ignores(x int) RETURNS int LANGUAGE sql AS 'SELECT 1'`)
	for _, disabled := range []string{"", "all"} {
		n.Run("SET datapunk.disabled_optimizations = '" + disabled + "'")
		for query, want := range map[string]string{
			"SELECT FROM item WHERE w(id) IS NOT NULL OR id IS NOT NULL":  "20",
			"SELECT sum(ignores(w(id))) FROM item":                        "0",
			"SELECT FROM item WHERE w(id) > 0 OR true":                    "0",
			"SELECT FROM item GROUP BY g HAVING g = 1 AND sum(w(id)) > 0": "5",
		} {
			n.Run("DELETE FROM calls; " + query)
			if got := n.Run("SELECT count(*) FROM calls"); got != want {
				t.Errorf("%s, with %q disabled: %s calls, want %s", query, disabled, got, want)
			}
		}
	}
}
