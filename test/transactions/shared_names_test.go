package transactions

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestSharedNamesAreLockedAcrossDatabases(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "allow_in_place_tablespaces=on")
	n.Run("CREATE DATABASE other")
	// race holds a statement uncommitted until its rivals, in alternating databases, wait for it. It returns their errors.
	race := func(held, end string, rivals ...string) (errors []string) {
		t.Helper()
		holder, done := n.As("postgres"), make(chan error, len(rivals))
		holder.Run("BEGIN; " + held)
		for i, sql := range rivals {
			c := nodetest.Connect(t, n.URL("postgres", []string{"other", "postgres"}[i%2]))
			pid := c.Run("SELECT pg_backend_pid()")
			go func() {
				_, err := c.Try(sql)
				done <- err
			}()
			n.Await("SELECT wait_event_type FROM pg_stat_activity WHERE pid = "+pid, "Lock")
		}
		holder.Run(end)
		for range rivals {
			if err := <-done; err != nil {
				errors = append(errors, err.Error())
			}
		}
		return errors
	}
	wantDuplicates := func(count int, errors []string) {
		t.Helper()
		if len(errors) != count || strings.Count(strings.Join(errors, "\n"), "already exists") != count {
			t.Fatalf("got %q, want %d duplicates", errors, count)
		}
	}
	for kind, options := range map[string]string{"ROLE": "", "DATABASE": "", "TABLESPACE": " LOCATION ''"} {
		create := func(name string) string { return "CREATE " + kind + " " + name + options }
		rename := func(from, to string) string { return "ALTER " + kind + " " + from + " RENAME TO " + to }
		n.Run(create("a"))
		n.Run(create("b"))
		wantDuplicates(1, race(rename("a", "c"), "COMMIT", create("c")))
		wantDuplicates(1, race(rename("c", "d"), "COMMIT", rename("b", "d")))
		wantDuplicates(1, race(rename("d", "e"), "ROLLBACK", create("e"), create("e")))
	}
	wantDuplicates(1, race("CREATE ROLE anon", "COMMIT", "CREATE ROLE anon"))
	wantDuplicates(0, race("GRANT SET ON PARAMETER work_mem TO anon", "COMMIT", "GRANT SET ON PARAMETER work_mem TO PUBLIC"))
	n.Want("SELECT cardinality(paracl) FROM pg_parameter_acl", "3")
}
