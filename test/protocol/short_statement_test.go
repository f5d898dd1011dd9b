package protocol

import (
	"strings"
	"testing"

	"datapunk/server/nodetest"
)

// prepare returns a function that runs a prepared statement with text parameters, and returns its tag or error.
func prepare(t *testing.T, c *nodetest.Conn, sql string) func(params ...string) string {
	_, err := c.Prepare(t.Context(), sql, sql, nil)
	nodetest.Must(t, err)
	return func(params ...string) string {
		var values [][]byte
		for _, p := range params {
			values = append(values, []byte(p))
		}
		result := c.ExecPrepared(t.Context(), sql, values, nil, nil).Read()
		if result.Err != nil {
			return result.Err.Error()
		}
		return result.CommandTag.String()
	}
}

// TestPrivilegesOfCachedPlans: what another session revokes is refused at the next run, also within a transaction.
func TestPrivilegesOfCachedPlans(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE keeper; CREATE ROLE staff; CREATE ROLE clerk LOGIN PASSWORD 'secret' IN ROLE staff;
		CREATE TABLE branch (id int PRIMARY KEY); INSERT INTO branch VALUES (1), (2); ALTER TABLE branch OWNER TO keeper;
		CREATE TABLE account (id int PRIMARY KEY, branch int REFERENCES branch); INSERT INTO account VALUES (1, 1);
		GRANT SELECT, UPDATE ON account TO staff`)
	c := n.As("clerk")
	move := prepare(t, c, "UPDATE account SET branch = 3 - branch WHERE id = $1")
	for _, change := range []struct{ revoke, grant, table string }{
		{"REVOKE UPDATE ON account FROM staff", "GRANT UPDATE ON account TO staff", "account"},
		{"REVOKE staff FROM clerk", "GRANT staff TO clerk", "account"},
		{"REVOKE SELECT ON branch FROM keeper", "GRANT SELECT ON branch TO keeper", "branch"},
	} {
		c.Run("BEGIN")
		for range 4 {
			if got := move("1"); got != "UPDATE 1" {
				t.Fatalf("before %s: %s", change.revoke, got)
			}
		}
		n.Run(change.revoke)
		for range 2 {
			if got := move("1"); !strings.Contains(got, "permission denied for table "+change.table) {
				t.Errorf("after %s: %s", change.revoke, got)
			}
			c.Run("ROLLBACK")
		}
		n.Run(change.grant)
	}
}

// TestShortStatementsCountAlike: the shortcuts of statements by key change neither their results nor their statistics.
func TestShortStatementsCountAlike(t *testing.T) {
	n := nodetest.Start(t)
	var outcomes []string
	for _, off := range []string{"", "key-lookup, partial-row, direct-bind, cached-validation, unchanged-row"} {
		c := n.As("postgres")
		c.Run(`DROP TABLE IF EXISTS item; CREATE TABLE item (id int PRIMARY KEY, code text UNIQUE, stock int) WITH (autovacuum_enabled = off);
			INSERT INTO item SELECT g, g, g FROM generate_series(1, 500) g; SET datapunk.disabled_optimizations = '` + off + `'`)
		var log []string
		for _, sql := range []string{"SELECT stock FROM item WHERE id = $1", "SELECT stock FROM item WHERE code = $1 FOR UPDATE",
			"UPDATE item SET stock = stock + 1 WHERE id = $1 AND stock < 3", "DELETE FROM item WHERE code = $1"} {
			run := prepare(t, c, sql)
			for _, key := range []string{"1", "2", "x", "2", "7", "9999", "1"} {
				log = append(log, run(key))
			}
		}
		log = append(log, c.Run(`SELECT idx_scan, idx_tup_read, idx_tup_fetch FROM pg_stat_user_indexes WHERE relname = 'item' ORDER BY indexrelname`),
			c.Run(`SELECT seq_scan, n_tup_upd, n_tup_hot_upd, n_tup_del FROM pg_stat_user_tables WHERE relname = 'item'`))
		outcomes = append(outcomes, strings.Join(log, "\n"))
	}
	if outcomes[0] != outcomes[1] || !strings.Contains(outcomes[0], `invalid input syntax for type integer: "x"`) {
		t.Errorf("with the shortcuts:\n%s\nwithout them:\n%s", outcomes[0], outcomes[1])
	}
}

// A row that is decoded whole and then filtered out leaves no null behind for the next, partial row.
func TestPartialRowAfterNull(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, a int, v int); INSERT INTO t VALUES (1, NULL, 0);
		ALTER TABLE t ADD e int; INSERT INTO t VALUES (2, 2, 1, 0)`)
	c := n.As("postgres")
	c.Run("SET plan_cache_mode = force_generic_plan")
	c.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	n.Run("DELETE FROM t WHERE id = 1")
	n.Run("ALTER TABLE t ALTER a SET NOT NULL")
	update := prepare(t, c, "UPDATE t SET v = v + 1 WHERE id = $1 AND v > 0")
	for _, id := range []string{"2", "2", "2", "1", "2"} {
		if got := update(id); !strings.HasPrefix(got, "UPDATE") {
			t.Errorf("row %s: %s", id, got)
		}
	}
}

// The parameter 'now' is the start of the statement's own transaction, and not of the previous one.
func TestParameterNow(t *testing.T) {
	n := nodetest.Start(t)
	same := prepare(t, n.As("postgres"), "SELECT WHERE $1::timestamptz = now()")
	for range 3 {
		if got := same("now"); got != "SELECT 1" {
			t.Error(got)
		}
	}
}
