package logic

import (
	"context"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestKeptPlans counts how often statements are bound and planned that run two hundred times. debug_print_parse and debug_print_plan
// tell each time.
func TestKeptPlans(t *testing.T) {
	testsize.Slow(t)
	const runs, few = 200, 20
	var notices []string
	conn := servertest.FileSession(t, servertest.Start(t), nil, "kept", &notices)
	exec := func(t *testing.T, sql string) {
		t.Helper()
		if _, err := conn.Exec(context.Background(), sql).ReadAll(); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	exec(t, `CREATE TABLE item (id int PRIMARY KEY, kind int, n int); INSERT INTO item SELECT i, i % 10, 0 FROM generate_series(1, 5000) i; ANALYZE item;
		CREATE ROLE one; CREATE ROLE other; GRANT ALL ON item TO PUBLIC;
		DO $$BEGIN EXECUTE format('GRANT USAGE ON SCHEMA %I TO PUBLIC', current_schema); END$$;
		CREATE FUNCTION own_path(k int) RETURNS int LANGUAGE plpgsql AS $$BEGIN RETURN (SELECT kind FROM item WHERE id = k); END$$;
		DO $$BEGIN EXECUTE format('ALTER FUNCTION own_path SET search_path = %I, pg_temp', current_schema); END$$;
		CREATE PROCEDURE touch(k int) LANGUAGE plpgsql AS $$BEGIN UPDATE item SET n = n + 1 WHERE id = k; END$$;
		PREPARE found(int) AS SELECT kind FROM item WHERE id = $1;
		PREPARE patched(int, int) AS UPDATE item SET n = coalesce($1, n) WHERE id = $2;
		PREPARE searched(int) AS SELECT count(*) FROM item WHERE $1 IS NULL OR id = $1;
		SET client_min_messages = log; SET debug_print_plan = on; SET debug_print_parse = on`)
	loop := func(declare, body string) string {
		return "DO $$DECLARE " + declare + " BEGIN FOR i IN 1..200 LOOP " + body + " END LOOP; END$$"
	}
	for _, c := range []struct {
		name, sql string
		times     int
		anew      bool // each run is worth a plan of its own
	}{
		{"a prepared statement", "EXECUTE found(7)", runs, false},
		{"settings that come back", "BEGIN; SET LOCAL enable_hashjoin = off; EXECUTE found(7); COMMIT; EXECUTE found(8)", runs, false},
		{"users in turn", "SET ROLE one; EXECUTE found(7); SET ROLE other; EXECUTE found(7); RESET ROLE", runs, false},
		{"a parameter that decides nothing dear", "EXECUTE patched(1, 7)", runs, false},
		{"a parameter that decides on an index", "EXECUTE searched(7)", runs, true},
		{"a function with its own search_path", loop("", "PERFORM own_path(i);"), 1, false},
		{"a call in a loop", loop("", "CALL touch(i);"), 1, false},
		{"a cursor in a loop", loop("c refcursor; k int;", "OPEN c FOR SELECT kind FROM item WHERE id = i; FETCH c INTO k; CLOSE c;"), 1, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			exec(t, "DISCARD PLANS")
			notices = nil
			for range c.times {
				exec(t, c.sql)
			}
			plans := len(strings.Split(strings.Join(notices, "\n"), "LOG: plan:")) - 1
			if plans == 0 || plans > few != c.anew || !c.anew && len(notices) > 2*few {
				t.Errorf("%d plans among %d notices", plans, len(notices))
			}
		})
	}
}
