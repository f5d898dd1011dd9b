package execution

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// bulkLines returns n lines whose keys come in no order, of which some are replaced. Lines count from 1.
func bulkLines(n int, replaced map[int]string) io.Reader {
	var b strings.Builder
	for line := 1; line <= n; line++ {
		if text, ok := replaced[line]; ok {
			fmt.Fprintln(&b, text)
		} else {
			fmt.Fprintf(&b, "%d\tName%d\t%d\t%s\n", line*7919%n, line, line%10, strings.Repeat("x", 200))
		}
	}
	return strings.NewReader(b.String())
}

const bulkTable = `CREATE TABLE bulk (id numeric PRIMARY KEY, name text, kind int NOT NULL, filler text);
	CREATE UNIQUE INDEX bulk_name ON bulk (lower(name)); CREATE INDEX ON bulk (kind)`

// A large COPY into a table that others can see reports its first error, as a small one does.
func TestBulkCopyErrors(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, bulkTable)
	for _, n := range []int{5_000, 50_000} {
		const key, name = "Key (id)=(7919.0) already exists.", "Key (lower(name))=(name2) already exists."
		for _, c := range []struct {
			replaced      map[int]string
			line          int
			code          pgerr.Code
			index, detail string
		}{
			{map[int]string{1: "7919\ta\t1\t", n: "7919.0\tb\t1\t"}, n, pgerr.UniqueViolation, "bulk_pkey", key},
			{map[int]string{1: "7919\ta\t1\t", n: "7919.0\ta\t1\t"}, n, pgerr.UniqueViolation, "bulk_pkey", key},
			{map[int]string{1: "7919\ta\t1\t", n - 1: "-1\tNAME2\t1\t", n: "7919\tb\t1\t"}, n - 1, pgerr.UniqueViolation, "bulk_name", name},
			{map[int]string{9: "-1\tNAME2\t1\t", n: "wrong\ta\t1\t"}, 9, pgerr.UniqueViolation, "bulk_name", name},
			{map[int]string{9: "-1\tNAME2\t1\t", n: "-2\ta\t\\N\t"}, 9, pgerr.UniqueViolation, "bulk_name", name},
			{map[int]string{n - 1: "wrong\ta\t1\t"}, n - 1, pgerr.InvalidTextRepresentation, "", ""},
		} {
			_, err := conn.PgConn().CopyFrom(t.Context(), bulkLines(n, c.replaced), "COPY bulk FROM STDIN")
			e, ok := errors.AsType[*pgconn.PgError](err)
			if !ok {
				t.Fatalf("%v: %v", c.replaced, err)
			}
			if where, _, _ := strings.Cut(e.Where, ", column"); e.Code != string(c.code) || e.ConstraintName != c.index || e.Detail != c.detail ||
				where != fmt.Sprint("COPY bulk, line ", c.line) {
				t.Errorf("%v: %v, %s, %s", c.replaced, e, e.Detail, e.Where)
			}
		}
	}
	servertest.WantOutput(t, conn, "SELECT count(*) FROM bulk", "0")
}

func TestBulkCopyInTransaction(t *testing.T) {
	testsize.Slow(t)
	url := servertest.Start(t)
	conn, other, watch := servertest.Connect(t, url), servertest.Connect(t, url), servertest.Connect(t, url)
	load := func() {
		t.Helper()
		if _, err := conn.PgConn().CopyFrom(t.Context(), bulkLines(50_000, nil), "COPY bulk FROM STDIN"); err != nil {
			t.Fatal(err)
		}
	}
	servertest.Exec(t, conn, bulkTable, "BEGIN", "SAVEPOINT a")
	load()
	servertest.Exec(t, conn, "ROLLBACK TO a")
	servertest.WantOutput(t, conn, "SELECT count(*) FROM bulk", "0")
	load()
	servertest.WantOutput(t, conn, "SELECT count(*) FROM bulk WHERE kind = 3", "5000")
	servertest.Exec(t, other, "INSERT INTO bulk VALUES (-1, 'other', 1)")
	servertest.WantOutput(t, other, "SELECT count(*) FROM bulk", "1")
	waiting := servertest.StartBlocked(t, other, watch, "INSERT INTO bulk VALUES (5, 'five', 1)")
	servertest.Exec(t, conn, "COMMIT")
	if err := <-waiting; servertest.SQLState(err) != string(pgerr.UniqueViolation) {
		t.Fatalf("the second insert of a key: %v", err)
	}
	servertest.WantError(t, conn, pgerr.UniqueViolation, "INSERT INTO bulk SELECT i, i, 1 FROM generate_series(60000, 49999, -1) i")
	servertest.Exec(t, conn, "INSERT INTO bulk SELECT i, i, 3 FROM generate_series(59999, 50000, -1) i", "VACUUM ANALYZE bulk", "SET enable_seqscan = off")
	servertest.WantOutput(t, conn, "SELECT count(*) FROM bulk WHERE kind = 3", "15000")
	servertest.WantOutput(t, conn, "SELECT id::int FROM bulk WHERE lower(name) = 'name1'", "7919")
}

// Followers get the rows of a bulk insert, also of one that was prepared.
func TestBulkInsertInCluster(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testBulkInsertInCluster)
}

func testBulkInsertInCluster(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, bulkTable)
	const insert = "INSERT INTO bulk SELECT %d + i * 7919 %% 40000, %[1]d + i, i %% 10, repeat('x', 200) FROM generate_series(1, 40000) i"
	db := a.Writer()
	db.Do(fmt.Sprintf(insert, 0), "BEGIN", fmt.Sprintf(insert, 40000), "PREPARE TRANSACTION 'bulk'", "COMMIT PREPARED 'bulk'")
	db.Want("SELECT count(*) FROM bulk", "80000")
	for _, p := range []*servertest.Peer{b, c} { // a reader waits only ten election timeouts for its node to catch up
		p.LocalReader().Await("SELECT count(*) FROM bulk WHERE id = 79999", "1")
	}
	servertest.WantSameOn(db, "SELECT count(*), sum(id * kind), max(name) FROM bulk", b, c)
}
