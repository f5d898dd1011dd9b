package parser

import (
	"fmt"
	"strings"
	"testing"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
)

func TestParseSplits(t *testing.T) {
	sql := " select 1 ; /* c */ select 'a;b' ;"
	statements, err := Parse(sql)
	if err != nil {
		t.Fatal(err)
	}
	if len(statements) != 2 || statements[0].Text != "select 1" || !strings.HasSuffix(statements[1].Text, "select 'a;b'") {
		t.Fatalf("got %+v", statements)
	}
	for _, s := range statements {
		if sql[s.Start:s.Start+len(s.Text)] != s.Text {
			t.Errorf("start %d does not point to %q", s.Start, s.Text)
		}
	}
}

func TestErrors(t *testing.T) {
	for _, c := range []struct {
		sql, message string
		code         pgerr.Code
		position     int
	}{
		{"select 1 from from", `syntax error at or near "from"`, "42601", 15},
		{"sélect", `syntax error at or near "sélect"`, "42601", 1},
		{"select 'abc", `unterminated quoted string at or near "'abc"`, "42601", 8},
		{"select 1 +", "syntax error at end of input", "42601", 11},
		{"select json_object('a': 1 Keys)", `syntax error at or near "Keys"`, "42601", 27},
		{"select 1 limit 1, 2", "LIMIT #,# syntax is not supported", "42601", 10},
	} {
		_, err := Parse(c.sql)
		e := pgerr.Of(err)
		if err == nil || e.Message != c.message || e.Code != c.code || e.Position != c.position {
			t.Errorf("%s: got %v at %d", c.sql, err, e.Position)
		}
	}
}

func TestDepth(t *testing.T) {
	testsize.Slow(t)
	for _, sql := range []string{
		"select 1" + strings.Repeat("+1", 64<<10),
		"select " + strings.Repeat("(", 50000) + "1" + strings.Repeat(")", 50000),
		"select " + strings.Repeat("not ", 50000) + "true",
		"select 1" + strings.Repeat(" union all select 1", 50000),
		"select " + strings.Repeat("case when true then ", 20000) + "1" + strings.Repeat(" end", 20000),
		"select " + strings.Repeat("- ", 50000) + "1",
		"select 1 " + strings.Repeat("+", 8<<20) + " 1",
		"select 1 " + strings.Repeat("/**/", 2<<20),
		"select 1 /* " + strings.Repeat("/*", 1<<20) + strings.Repeat("*/", 1<<20) + " */",
	} {
		if _, err := Parse(sql); !pgerr.Is(err, pgerr.StatementTooComplex) && !pgerr.Is(err, pgerr.SyntaxError) {
			t.Errorf("%.40s…: %v", sql, err)
		}
	}
	for _, sql := range []string{
		"select * from t where " + strings.Repeat("a = 1 or ", 20000) + "b = 2",
		"insert into t values (1, 'a')" + strings.Repeat(", (2 + 3, 'it''s')", 20000),
		"select '" + strings.Repeat("((((", 5000) + "'",
		"select '" + strings.Repeat("+", 50000) + "' --" + strings.Repeat("-", 50000) + "\n/* " + strings.Repeat("-*", 50000) + " */",
		"select 1" + strings.Repeat(" /* a */", 50000),
	} {
		if _, err := Parse(sql); err != nil {
			t.Errorf("%.40s…: %v", sql, err)
		}
	}
}

// TestHiddenDepth: the count of levels does not see how deep these are. The guard of the stack ends them all the same.
func TestHiddenDepth(t *testing.T) {
	testsize.Slow(t)
	chain := "1" + strings.Repeat("+values", 300_000)
	for _, sql := range []string{
		"select " + chain,
		"select 1" + strings.Repeat(" isnull", 300_000),
		"select 1" + strings.Repeat(" in (1)", 200_000),
		"select 1" + strings.Repeat("+a.and", 200_000),
		"select 1" + strings.Repeat(" between 1 and 2 is null", 100_000),
		"(select 1 order by 1) order by " + chain,
		"create function f() returns table (a numeric(" + chain + ")) return 1",
		"create aggregate a (variadic numeric(" + chain + ") order by variadic numeric(" + chain + ")) (stype = int)",
	} {
		if _, err := Parse(sql); !pgerr.Is(err, pgerr.StatementTooComplex) && !strings.Contains(fmt.Sprint(err), "multiple ORDER BY") {
			t.Errorf("%.40s…: %v", sql, err)
		}
	}
	if _, err := Parse("select 1" + strings.Repeat(" isnull", 10_000)); err != nil { // too deep for an ordinary thread alone
		t.Error(err)
	}
}

// TestUnguardedDepth gives the recursion that only unguardedBytes bounds its densest texts, on either side of an ordinary thread's stack.
func TestUnguardedDepth(t *testing.T) {
	testsize.Slow(t)
	for n := 1000; n < 500_000; n = n * 3 / 2 {
		chain := "1" + strings.Repeat(strings.Repeat("+1", 200)+"+a.or", n/200) // levels takes OR for the end of a chain
		for _, sql := range []string{
			"(select 1 order by 1) order by " + chain,
			"create aggregate a (variadic numeric(" + chain + ") order by variadic numeric(" + chain + ")) (stype = int)",
		} {
			if _, err := encodedTree(sql); err != nil && !pgerr.Is(err, pgerr.StatementTooComplex) && !strings.Contains(err.Error(), "multiple ORDER BY") {
				t.Errorf("%.40s…: %v", sql, err)
			}
		}
	}
}

// encode.c writes what protocol buffers are: Go finds the same in it, and would write as many bytes.
func TestEncoding(t *testing.T) {
	for _, sql := range []string{
		"", "select", "select -1, 2147483647, 99999999999, 1.5, '', null, true, b'01', x'ff', 'ä' || U&'\\0041', $1, a.*, b[1][2:3]",
		"create table t (a int not null default -5 check (a > 0), b varchar(10) collate \"C\", primary key (a)) partition by range (a)",
		"insert into t (a) values (1), (2) on conflict do nothing returning *; update t set (a, b) = (select 1, 2); delete from t using u",
		"select sum(a) filter (where b) over (partition by c order by d desc nulls last rows between 1 preceding and current row) from t",
		"with recursive x as (select 1 union all select * from x) search depth first by a set b select * from x for update of x skip locked",
		"do 'begin end'; alter table t add column c int, alter b type text using b::text; copy t from stdin with (format csv, null '')",
	} {
		encoded, err := encodedTree(sql)
		if err != nil {
			t.Fatal(err)
		}
		tree := &pg.ParseResult{}
		if err := proto.Unmarshal(encoded, tree); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		if n := proto.Size(tree); n != len(encoded) {
			t.Errorf("%s: %d bytes, and not %d", sql, len(encoded), n)
		}
		if again, err := proto.Marshal(tree); err != nil || len(tree.ProtoReflect().GetUnknown()) > 0 || len(again) != len(encoded) {
			t.Errorf("%s: %v", sql, err)
		}
	}
}

func TestPositions(t *testing.T) {
	var p Positions
	for _, sql := range []string{"select 'größer', '日本' from t", "select 1"} {
		for step := range 200 {
			offset := step*step%(len(sql)+3) - 1
			if got, want := p.Of(sql, offset), Position(sql, offset); got != want {
				t.Fatalf("offset %d of %q: %d, want %d", offset, sql, got, want)
			}
		}
	}
}
