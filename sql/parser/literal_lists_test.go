package parser

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"datapunk/internal/testsize"
)

// plain are literals, and what might be taken for one.
var plain = []string{"1", "0", "-5", "2147483647", "2147483648", "-2147483648", "99999999999999999999", "007", "1.5", "-0.25", "'text'", "''", "'it''s'",
	"'a, b) (c'", "'ä\\n'", "null", "NULL", "True", "false", "default", "$1", "$12"}

var other = []string{"1e5", ".5", "5.", "0x1f", "1_000", "- 3", "e'a\\'b'", "'a' 'b'", "'a'\n'b'", "now()", "'2020-01-01'::date", "date '2020-01-01'", "(1, 2)", "a.b",
	"/* c */ 1", "1 -- one\n", "$$a$$", "nulls", "'x' || 'y'", "array[1, 2]", "b'01'", "+1", "row(1)", "U&'\\0041'", "1 + 2"}

// A text with long lists has the tree that the grammar gives it, wherever they are and whatever lies between.
func TestLists(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(1, 2))
	item := func(odd int) string {
		if odd > 0 && r.IntN(odd) == 0 {
			return other[r.IntN(len(other))]
		}
		return plain[r.IntN(len(plain))]
	}
	items := func(n, odd int) string {
		list := make([]string, n)
		for i := range list {
			list[i] = item(odd)
		}
		return strings.Join(list, [...]string{",", ", ", " ,\n\t"}[r.IntN(3)])
	}
	rows := func(n, width, odd int) string {
		list := make([]string, n)
		for i := range list {
			w := width
			if odd > 0 && r.IntN(odd) == 0 {
				w++
			}
			list[i] = "(" + items(w, odd) + ")"
		}
		return strings.Join(list, [...]string{",", ", ", " ,\n\t"}[r.IntN(3)])
	}
	shortened := 0
	for round := range 100 {
		odd := [...]int{0, 0, 2000, 100, 10}[r.IntN(5)]
		width := 1 + r.IntN(6)
		sql := fmt.Sprintf([...]string{
			"insert into t values %[1]s",
			"insert into t (a, b) values %[1]s on conflict (a) do update set b = excluded.b returning *;",
			"select 'it''s (1, 2)', \"(\" from t where a in (%[2]s) and b not in (%[3]s) or f(%[2]s)",
			"select array[%[3]s], row(%[2]s), (%[2]s) from (values %[1]s) v; /* (1, 2 */ select 2",
			"select * from t where (a, b) in (%[1]s)",
			"select 1; insert into t values %[1]s; insert into u values %[1]s; select $a$(1,2$a$, f(%[3]s)",
			"update t set a = 1 where b = any (array[%[2]s]) and c in (values %[1]s)",
			"insert into t values %[1]s, ",
			"insert into t select (%[1]s)",
		}[r.IntN(9)], rows(1000+r.IntN(1000), width, odd), items(2000+r.IntN(1000), odd), items(r.IntN(3000)+1, odd))
		want, err := treeOf(sql, "")
		got := shorten(sql).parse("")
		switch {
		case got == nil:
		case err != nil:
			t.Fatalf("round %d: %.300s: the grammar says %v", round, sql, err)
		case !proto.Equal(got, want):
			t.Fatalf("round %d: %.300s: another tree", round, sql)
		default:
			shortened++
		}
	}
	if shortened < 30 {
		t.Errorf("only %d texts were shortened", shortened)
	}
}

func BenchmarkLists(b *testing.B) {
	var s strings.Builder
	s.WriteString("insert into t values (0, 'row 0')")
	for i := range 50_000 {
		fmt.Fprintf(&s, ",(%d,'row %d')", i, i)
	}
	for b.Loop() {
		if _, err := Parse(s.String()); err != nil {
			b.Fatal(err)
		}
	}
}
