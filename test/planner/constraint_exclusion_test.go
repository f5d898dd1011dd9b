package planner

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestExclusionKeepsRows asks tables with random CHECK constraints for rows by random conditions, with and without a look at
// the constraints. The tables have all rows that their constraints admit.
func TestExclusionKeepsRows(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "SET timezone = 'Asia/Kolkata'", "CREATE TABLE plain (id int PRIMARY KEY, a int, b int, t text, d date, z timestamptz, f bool)",
		`INSERT INTO plain SELECT g, nullif(g % 15, 14), nullif(g / 15 % 13 - 3, 9), nullif(chr(97 + g % 6), 'f'), nullif(date '2024-03-01' + g % 9, '2024-03-09'),
			timestamptz '2024-03-01 00:00+00' + g % 300 * interval '1 hour', (ARRAY[true, false, null])[1 + g % 3] FROM generate_series(1, 900) g`,
		"CREATE TABLE whole (LIKE plain)")
	r := rand.New(rand.NewPCG(21, 22))
	parts := 0
	for try := 0; parts < 20 && try < 200; try++ {
		check := (&condition{Rand: r}).any(3)
		if _, err := conn.Exec(context.Background(), fmt.Sprintf("CREATE TABLE part%d (CHECK (%s)) INHERITS (whole)", parts, check)); err != nil {
			continue // what a constraint cannot have
		}
		servertest.Exec(t, conn, fmt.Sprintf("INSERT INTO part%d SELECT * FROM plain WHERE (%s) IS NOT FALSE", parts, check))
		parts++
	}
	servertest.Exec(t, conn, "ANALYZE")
	excluded := 0
	for range testsize.Rounds(150) {
		w := &condition{Rand: r}
		where := w.any(2)
		sql := "SELECT count(*), sum(id) FROM whole AS s WHERE " + where
		servertest.Exec(t, conn, "SET constraint_exclusion = off")
		want := answer(conn, sql, w, false)
		servertest.Exec(t, conn, "SET constraint_exclusion = partition")
		if got := answer(conn, sql, w, false); got != want {
			t.Errorf("%s: %s, not %s", sql, got, want)
		}
		if plan := answer(conn, "EXPLAIN "+sql, w, false); strings.Count(plan, "Scan") < parts {
			excluded++
		}
	}
	if t.Logf("%d conditions left tables out", excluded); excluded == 0 {
		t.Error("no condition left a table out")
	}
}
