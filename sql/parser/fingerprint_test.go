package parser

import (
	"strings"
	"testing"
)

func TestLikeness(t *testing.T) {
	for _, c := range []struct{ sql, text string }{
		{"select -1, - 2.5e-3, 'a''b', e'a\\'b', u&'x', $$a$$, $1, true, null ; ", "select $2, $3, $4, $5, $6, $7, $1, $8, $9"},
		{"select a::numeric(10,2) from t group by 1 order by 2 limit 3", "select a::numeric(10,2) from t group by 1 order by 2 limit $1"},
		{"select 'a'\n 'b' || x'1F', 1-2, a-1", "select $1 || $2, $3-$4, a-$5"},
		{"prepare p(int) as select $1 + 1", "prepare p(int) as select $1 + $2"},
		{"load ''", "load ''"},
		{"set search_path = ''", "set search_path = $1"},
		{"not a statement '", "not a statement '"},
	} {
		if text, _ := Likeness(c.sql, true); text != c.text {
			t.Errorf("%s: %s, want %s", c.sql, text, c.text)
		}
		if text, _ := Likeness(c.sql, false); text != strings.TrimRight(c.sql, "; ") {
			t.Errorf("%s as a utility statement: %s", c.sql, text)
		}
	}
	number := func(sql string) int64 { _, n := Likeness(sql, true); return n }
	if a, b := number("select a  from t where b=1 --"), number("SELECT a FROM T where b = 'x'"); a != b {
		t.Error("constants, blanks and comments make another statement")
	}
	if a, b := number("select a from t"), number("select b from t"); a == b {
		t.Error("columns do not make another statement")
	}
	if a, b := number("prepare p as select 1"), number("select 2"); a != b {
		t.Error("a prepared statement is not like itself")
	}
	number("select " + strings.Repeat("(", 9000) + "1" + strings.Repeat("+1)", 9000))
}
