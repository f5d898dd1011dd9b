package planner

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestIndexesFindAll asks a table without indexes and others with many for the same rows in the same order: by elements,
// words and documents, and by keys behind which the primary key orders the rows. Meanwhile rows change, within the
// transaction too.
func TestIndexesFindAll(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.Connect(t, servertest.Start(t))
	const columns = "(id int not null, a int, b int, name text not null, tags text[], nums int[], doc jsonb, words tsvector%s)"
	keys := map[string]string{"byid": "id", "bypair": "b2, id", "byname": "name, id", "bare": ""}
	tables := []string{"plain"}
	servertest.Exec(t, conn, "CREATE TABLE plain "+fmt.Sprintf(columns, ", b2 int not null"))
	for name, key := range keys {
		primary := ", b2 int not null"
		if key != "" {
			primary += ", PRIMARY KEY (" + key + ")"
		}
		servertest.Exec(t, conn, fmt.Sprintf("CREATE TABLE %s "+columns, name, primary))
		for _, by := range []string{"gin (tags)", "gin (nums, tags)", "gin (doc)", "gin (words)", "btree (a)", "btree (b, a DESC)", "btree (a) WHERE b > 3"} {
			servertest.Exec(t, conn, fmt.Sprintf("CREATE INDEX ON %s USING %s", name, by))
		}
		tables = append(tables, name)
	}
	r := rand.New(rand.NewPCG(5, 6))
	each := func(sql string) {
		for _, table := range tables {
			servertest.Exec(t, conn, strings.ReplaceAll(sql, "TABLE", table))
		}
	}
	each(`INSERT INTO TABLE SELECT g, nullif(g % 11, 10), nullif(g % 7, 6), 'n' || g % 13,
		ARRAY[CASE WHEN g % 2 = 0 THEN 'even' END, 't' || g % 5, 'u' || g % 50], CASE WHEN g % 9 > 0 THEN ARRAY[g % 3, g % 20 + 10] END,
		jsonb_build_object('k', g % 4, 'l', jsonb_build_array(g % 6, 'x' || g % 3)), to_tsvector('simple', 'w' || g % 3 || ' v' || g % 40), g % 5
		FROM generate_series(1, 3000) g`)
	servertest.Exec(t, conn, "ANALYZE")
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	tag := func() string {
		return pick("even", fmt.Sprint("t", r.IntN(6)), fmt.Sprint("u", r.IntN(60)), "null", "new")
	}
	cond := func() string {
		switch r.IntN(12) {
		case 0:
			return fmt.Sprintf("tags @> '{%s}'", tag())
		case 1:
			return fmt.Sprintf("tags %s '{%s,%s}'", pick("@>", "&&", "<@"), tag(), tag())
		case 2:
			return fmt.Sprintf("nums %s '{%d,%d}'", pick("@>", "&&", "="), r.IntN(4), r.IntN(22)+9)
		case 3:
			return fmt.Sprintf(`doc @> '{"k": %d}'`, r.IntN(5))
		case 4:
			return fmt.Sprintf(`doc @> '{"l": [%d, "x%d"]}'`, r.IntN(6), r.IntN(3))
		case 5:
			return fmt.Sprintf("words @@ 'w%d'", r.IntN(4))
		case 6:
			return fmt.Sprintf("words @@ 'w%d %s v%d'", r.IntN(4), pick("&", "|", "& !"), r.IntN(40))
		case 7:
			return fmt.Sprintf("words @@ 'v%d:*'", r.IntN(5))
		case 8:
			return fmt.Sprintf("a = %d", r.IntN(11))
		case 9:
			return fmt.Sprintf("b = %d AND a %s %d", r.IntN(7), pick("=", "<", ">"), r.IntN(11))
		case 10:
			return fmt.Sprintf("(tags @> '{%s}' OR tags && '{%s,%s}')", tag(), tag(), tag())
		}
		return fmt.Sprintf("a IN (%d, %d)", r.IntN(11), r.IntN(11))
	}
	asked := testsize.Rounds(1500)
	for range asked {
		switch r.IntN(40) {
		case 0:
			each(fmt.Sprintf("UPDATE TABLE SET tags = tags || array['new'], a = a + 1 WHERE id %% 97 = %d", r.IntN(97)))
		case 1:
			each(fmt.Sprintf("DELETE FROM TABLE WHERE id %% 211 = %d", r.IntN(211)))
		case 2:
			servertest.Exec(t, conn, pick("BEGIN", "COMMIT", "ROLLBACK"))
		case 3:
			servertest.Exec(t, conn, "SET enable_seqscan = "+pick("on", "off"), "SET enable_indexonlyscan = "+pick("on", "on", "off"))
		}
		where := cond()
		for r.IntN(3) == 0 {
			where += " AND " + cond()
		}
		sql := pick("count(*) FROM TABLE WHERE $cond", "count(*), sum(id), min(b2) FROM TABLE WHERE $cond", "id FROM TABLE WHERE $cond ORDER BY id $way LIMIT 7",
			"name, id FROM TABLE WHERE $cond ORDER BY name $way, id $way LIMIT 9", "b2, id, tags FROM TABLE WHERE $cond ORDER BY b2 $way, id $way LIMIT 30",
			"a, id FROM TABLE WHERE $cond ORDER BY a $way, id $way LIMIT 50", "b, a, id FROM TABLE WHERE $cond ORDER BY b $way, a, id LIMIT 50")
		sql = "SELECT " + strings.NewReplacer("$cond", where, "$way", pick("ASC", "DESC")).Replace(sql)
		var want string
		for _, table := range tables {
			got := answer(conn, strings.ReplaceAll(sql, "TABLE", table), &condition{}, false)
			if table == "plain" {
				if want = got; strings.HasPrefix(got, "ERROR") {
					t.Fatal(sql, got)
				}
			} else if got != want {
				t.Errorf("%s, from %s:\n%s\nnot\n%s", sql, table, got, want)
			}
		}
	}
	t.Logf("%d questions", asked)
}
