package ddl_test

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/bind/ddl"
	"datapunk/sql/parser"
	"datapunk/sql/sqltest"
)

// list joins n copies of an item, in which # stands for their number.
func list(item string, n int) string {
	items := make([]string, n)
	for i := range items {
		items[i] = strings.ReplaceAll(item, "#", strconv.Itoa(i))
	}
	return strings.Join(items, ", ")
}

// nested puts a condition n times in the place of its own @.
func nested(condition string, n int) string {
	text := "f"
	for range n {
		text = strings.ReplaceAll(condition, "@", text)
	}
	return text
}

// Statements that multiply are refused before they have allocated much.
func TestLimits(t *testing.T) {
	testsize.Slow(t)
	w := sqltest.New(t, "t(a int4, f bool)")
	const view, mostBytes = "CREATE VIEW v AS SELECT ", 64 << 20
	cube := "CUBE (" + list("a + #", 12) + ")"
	for sql, want := range map[string]pgerr.Code{
		view + "1 FROM t GROUP BY " + cube:                                            "",
		view + "1 FROM t GROUP BY " + list(cube, 9):                                   pgerr.StatementTooComplex,
		view + "1 FROM t GROUP BY GROUPING SETS (" + list(cube, 200) + ")":            pgerr.StatementTooComplex,
		view + "1 FROM t GROUP BY ROLLUP (" + list("a", 4096) + ")":                   pgerr.StatementTooComplex,
		view + "1 FROM t GROUP BY " + list("a + #", 1665):                             pgerr.TooManyColumns,
		view + nested("f BETWEEN SYMMETRIC (@) AND f", 40) + " FROM t":                pgerr.StatementTooComplex,
		view + nested("(@) BETWEEN f AND f", 40) + " FROM t":                          pgerr.StatementTooComplex,
		view + nested("((@), 1) < (f, 2)", 200) + " FROM t":                           "",
		view + nested("(@) IN (f, NOT f)", 40) + " FROM t":                            pgerr.StatementTooComplex,
		view + nested("(@) IN (SELECT true)", 200) + " FROM t":                        "",
		view + nested("(@) IN (true, false)", 40) + " FROM t":                         "",
		view + "1 FROM t, LATERAL (VALUES (" + list("t.*", 900) + ")) x":              pgerr.TooManyColumns,
		"ALTER TABLE t " + list("ADD c# int", 1598):                                   "",
		"ALTER TABLE t " + list("ADD c# int", 10_000):                                 pgerr.TooManyColumns,
		"CREATE INDEX ON t (" + list("a", 800) + ") INCLUDE (" + list("f", 801) + ")": pgerr.TooManyColumns,
	} {
		parsed, err := parser.Parse(sql)
		if err != nil {
			t.Fatal(err)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err = ddl.New(w.Binder(sql)).Bind(parsed[0].Node)
		runtime.ReadMemStats(&after)
		if bytes := after.TotalAlloc - before.TotalAlloc; bytes > mostBytes || want == "" && err != nil || want != "" && !pgerr.Is(err, want) {
			t.Errorf("%.90s: %v after %d bytes, want %q", sql, err, bytes, want)
		}
	}
}

// A definition that an earlier release has stored binds although it repeats more than a new statement may.
func TestStoredRepetition(t *testing.T) {
	testsize.Slow(t)
	w, sql := sqltest.New(t, "t(a int4)"), "SELECT "+nested("(@) BETWEEN f AND f", 17)+" FROM (SELECT true AS f) s"
	parsed, err := parser.Parse(sql)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Binder(sql).Query(parsed[0].Node); !pgerr.Is(err, pgerr.StatementTooComplex) {
		t.Errorf("as a statement: %v", err)
	}
	if _, err := w.Binder(sql).StoredQuery(parsed[0].Node); err != nil {
		t.Errorf("in stored form: %v", err)
	}
}

// Long lists without expressions notice a cancel.
func TestCancel(t *testing.T) {
	testsize.Slow(t)
	if runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" {
		t.Skip("stacks are not unwound on this processor")
	}
	w, cancelled := sqltest.New(t, "t(a int4)"), errors.New("cancelled")
	for _, sql := range []string{
		"CREATE FOREIGN DATA WRAPPER w OPTIONS (" + list("o# ''", 50_000) + ")",
		"CREATE FUNCTION f(" + list("OUT o# int", 50_000) + ") LANGUAGE sql AS ''",
	} {
		parsed, err := parser.Parse(sql)
		if err != nil {
			t.Fatal(err)
		}
		b := w.Binder(sql)
		b.Interrupt = func() error { return cancelled }
		if _, err := ddl.New(b).Bind(parsed[0].Node); err != cancelled {
			t.Errorf("%.40s: %v", sql, err)
		}
	}
}
