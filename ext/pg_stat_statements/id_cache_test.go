package statements

import (
	"strings"
	"testing"

	"datapunk/sql/parser"
)

func TestIDCache(t *testing.T) {
	t.Parallel()
	cache, long := newIDCache(100), "SELECT $1"+strings.Repeat(", a_column", 500)
	for _, c := range []struct {
		sql    string
		parsed bool
	}{
		{"SELECT a FROM t WHERE a = -1 AND b = 'x' LIMIT 5", true},
		{"SELECT a FROM t /* again */ WHERE a = -2 AND b = 'it''s $1' LIMIT 7", false},
		{"SELECT a, b FROM t WHERE a = 1 ORDER BY 1", true},
		{"SELECT a, b FROM t WHERE a = 8 ORDER BY 1", true},
		{"SELECT a, b FROM t WHERE a = 8 ORDER BY 2", true},
		{"SELECT a, b FROM t WHERE a = 9 ORDER BY 1", false},
		{"SELECT 'a'::varchar(3), 1::float(10)", true},
		{"SELECT 'a'::varchar(4), 1::float(10)", true},
		{"SELECT 'a'::varchar(4), 1::float(40)", true},
		{"SELECT 'b'::varchar(3), 2::float(10)", false},
		{"SET work_mem = 100", true},
		{"SET work_mem = 200", true},
		{"SET work_mem = 100", false},
		{long, true},
		{long, false},
	} {
		query := strings.HasPrefix(c.sql, "SELECT")
		_, want := parser.Likeness(c.sql, query)
		if id, text := cache.identify(c.sql, query); id != want || (text != "") != c.parsed {
			t.Errorf("%.70s: ID %d, parsed %t; want %d, %t", c.sql, id, text != "", want, c.parsed)
		}
	}
}
