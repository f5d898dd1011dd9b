package planner

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestMemoGivesTheSame asks questions whose inner sides depend on columns with few values, with a memo and without, with much
// memory for it and with little.
func TestMemoGivesTheSame(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE o (id int PRIMARY KEY, a int, b text, c numeric)", "CREATE TABLE i (id int PRIMARY KEY, a int, b text, c numeric, w text)",
		"INSERT INTO o SELECT g, nullif(g % 9, 8), 'b' || g % 4, CASE WHEN g % 5 > 0 THEN (g % 3)::numeric(5, 1) END FROM generate_series(1, 300) g",
		"INSERT INTO i SELECT g, g % 40, 'b' || g % 6, g % 4, repeat('w' || g, 40) FROM generate_series(1, 1000) g",
		"CREATE INDEX ON i (a, c)", "CREATE INDEX ON i (b, id)", "ANALYZE")
	r := rand.New(rand.NewPCG(7, 8))
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	cond := func() string {
		return pick("i.a = o.a", "i.b = o.b", "i.b = o.b AND i.id < o.a * 20", "i.a = o.a AND i.c = o.c", "i.a > o.a AND i.a < o.a + 3", "i.a = o.a AND i.b <> o.b")
	}
	remembered, asked := 0, testsize.Rounds(400)
	for range asked {
		var sql string
		switch r.IntN(5) {
		case 0:
			sql = fmt.Sprintf("SELECT count(*), sum(o.id), sum(x.id), max(x.w) FROM o %s LATERAL (SELECT * FROM i WHERE %s ORDER BY %s LIMIT %d) x ON true",
				pick("JOIN", "LEFT JOIN"), cond(), pick("c, id", "id DESC"), r.IntN(30))
		case 1:
			sql = fmt.Sprintf("SELECT s, count(*) FROM (SELECT (SELECT %s FROM i WHERE %s) AS s FROM o) x GROUP BY s ORDER BY s", pick("max(w)", "count(*)", "sum(i.c * o.c)", "array_agg(i.id ORDER BY i.id)"), cond())
		case 2:
			sql = fmt.Sprintf("SELECT count(*), sum(id) FROM o WHERE id < %d OR %s EXISTS (SELECT 1 FROM i WHERE %s AND i.id > %d)", r.IntN(100), pick("", "NOT"), cond(), r.IntN(1000))
		case 3:
			sql = fmt.Sprintf("SELECT v.k, x.* FROM generate_series(1, 3) v(k), LATERAL (SELECT count(*), sum(y.n) FROM o, LATERAL (SELECT count(*) AS n FROM i WHERE %s AND i.a <> v.k) y) x ORDER BY 1", cond())
		case 4:
			sql = fmt.Sprintf("SELECT count(*), sum(i.id) FROM o JOIN i ON %s WHERE o.id < %d", cond(), r.IntN(300))
		}
		servertest.Exec(t, conn, "SET enable_memoize = off", "RESET work_mem")
		want := answer(conn, sql, &condition{}, false)
		servertest.Exec(t, conn, "RESET enable_memoize", "SET work_mem = '"+pick("4MB", "64kB")+"'", "SET enable_hashjoin = "+pick("on", "off"))
		if got := answer(conn, sql, &condition{}, false); got != want || strings.HasPrefix(got, "ERROR") {
			t.Errorf("%s:\n%s\nnot\n%s", sql, got, want)
		}
		if strings.Contains(answer(conn, "EXPLAIN "+sql, &condition{}, false), "Memoize") {
			remembered++
		}
	}
	if t.Logf("%d questions, %d by a memo", asked, remembered); remembered < asked/10 {
		t.Error("few questions had a memo")
	}
}
