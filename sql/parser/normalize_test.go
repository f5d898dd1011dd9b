package parser

import (
	"strings"
	"testing"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// liftedKeys are texts with their keys; "" where the text is not lifted.
var liftedKeys = map[string]string{
	"select * from t": "select * from t",
	"select 1, 3000000000, 1.50, 'it''s', '''';":        "select #4, #8, #d, #s, #s",
	"-- name: Get\nselect/* a */a\n\tfrom t; /* b */":   "select a from t",
	"with w as (select 1) select \"a -- b\" from w --'": "with w as (select #4) select \"a -- b\" from w ",
	"select '/*', 1 +-- c\n2":                           "select #s, #4 + #4",
	"select 1 /* a /* b */ */":                          "",
	"select 1 /* a /*/":                                 "",
	"select 1 /*/":                                      "",
	"select /*+ SeqScan(t) */ 1":                        "",
	"select 'a' -- c\n'b'":                              "",
	"select 'a'\f\n'b'":                                 "",
	"select 'a''":                                       "",
	"select u&'a'":                                      "",
	"select 1.":                                         "",
	"select .5":                                         "",
	"select 1.5e3":                                      "",
	"select 1; select 2":                                "",
	"begin":                                             "",
}

func TestLift(t *testing.T) {
	var l Lifted
	for text, want := range liftedKeys {
		if ok := l.Lift(text); ok != (want != "") || ok && string(l.Key) != want {
			t.Errorf("%q: %v, %q", text, ok, l.Key)
		}
	}
}

func deparse(list []Statement) (string, error) {
	tree, err := pg.Parse("") // has the version that Deparse requires
	if err != nil {
		return "", err
	}
	for _, s := range list {
		tree.Stmts = append(tree.Stmts, &pg.RawStmt{Stmt: s.Node})
	}
	return pg.Deparse(tree)
}

func TestParameterizeSearchPoint(t *testing.T) {
	for operands, want := range map[string]string{
		"g <-> f(h(-1.5, 2), 3)::geography": "g <-> f(h($1, $2), $3)::geography",
		"'a'::geometry <-> f(1, g)":         "$1::geometry <-> f(1, g)",
		"g <-> '1'::bit(2)":                 "g <-> '1'::bit(2)",
		"g + f(1)":                          "g + f(1)",
	} {
		const prefix = "SELECT g FROM t ORDER BY "
		var l Lifted
		list, err := Parse(prefix + operands)
		if err != nil || !l.Lift(prefix+operands) {
			t.Fatal(operands, err)
		}
		l.Parameterize(&list[0], make([]bool, len(l.Literals)), false)
		got, err := deparse(list)
		if strings.ReplaceAll(got, "pg_catalog.", "") != prefix+want {
			t.Errorf("%s became %s, %v", operands, got, err)
		}
	}
}

func TestParameterizeArguments(t *testing.T) {
	for text, want := range map[string]string{
		"INSERT INTO t VALUES (f(1, 'a'), 'b'::uuid, ARRAY[2, 3])":   "INSERT INTO t VALUES (f($1, $2), $3::uuid, ARRAY[$4, $5])",
		"SELECT 'a'::varchar(2) FROM f(1) WHERE a = g(2) ORDER BY 1": "SELECT 'a'::varchar(2) FROM f(1) WHERE a = g($4) ORDER BY 1",
		"SELECT f(1) FROM t WHERE a = f(2) ORDER BY f(1)":            "SELECT f(1) FROM t WHERE a = f($2) ORDER BY f(1)",
		"SELECT f(1) FROM t GROUP BY f(1)":                           "SELECT f(1) FROM t GROUP BY f(1)",
		"SELECT f(1) FROM t ORDER BY a":                              "SELECT f($1) FROM t ORDER BY a",
	} {
		var l Lifted
		list, err := Parse(text)
		if err != nil || !l.Lift(text) {
			t.Fatal(text, err)
		}
		l.Parameterize(&list[0], make([]bool, len(l.Literals)), true)
		if got, err := deparse(list); got != want {
			t.Errorf("%s became %s, %v", text, got, err)
		}
	}
}

// FuzzLift puts the literals back into the key. To the grammar that has to be what the text is, an error too.
func FuzzLift(f *testing.F) {
	for text := range liftedKeys {
		f.Add(text)
	}
	meaning := func(text string) string {
		list, err := Parse(text)
		if err != nil {
			return "error"
		}
		printed, _ := deparse(list)
		return printed
	}
	f.Fuzz(func(t *testing.T, text string) {
		var l Lifted
		if strings.ContainsAny(text, "#\x00") || strings.ToValidUTF8(text, "") != text || !l.Lift(text) {
			return
		}
		pieces := strings.Split(string(l.Key), "#")
		for i, n := range l.Literals {
			if n.Kind == String {
				n.Text = "'" + strings.ReplaceAll(n.Text, "'", "''") + "'"
			}
			pieces[i+1] = n.Text + pieces[i+1][1:]
		}
		if again := strings.Join(pieces, ""); meaning(again) != meaning(text) {
			t.Errorf("%q is taken for %q", text, again)
		}
	})
}
