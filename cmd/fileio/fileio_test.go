package fileio

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	_ "datapunk/ext/pipeline"
	"datapunk/server/nodetest"
)

// run runs a command as an unprivileged role, and returns its output and error.
func run(t *testing.T, n *nodetest.Node, stdin string, args ...string) string {
	var out strings.Builder
	in, export := &Import{Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &out}, &Export{Stdout: &out, Stderr: &out}
	define, command := in.Flags, in.Run
	if args[0] == "export" {
		define, command = export.Flags, export.Run
	}
	flags, conn := flag.NewFlagSet("", flag.ContinueOnError), n.As("ann")
	defer conn.Close(t.Context())
	define(flags)
	operands, err := ParseFlags(flags, args[1:])
	nodetest.Must(t, err)
	if err := command(t.Context(), conn.PgConn, operands); err != nil {
		out.WriteString("ERROR " + Describe(err))
	}
	return out.String()
}

func start(t *testing.T) *nodetest.Node {
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE ROLE ann LOGIN; GRANT CREATE ON SCHEMA public TO ann; SET ROLE ann")
	return n
}

func TestImport(t *testing.T) {
	n := start(t)
	for i, c := range []struct{ columns, input, flags, says, rows string }{
		{"", "Sales report\n\nd;n;zip\n31.01.2024;1.234,5;01067\n;;\nd;n;zip\n01.02.2024;N/A;NA\n", "", `("d" date, "n" numeric, "zip" text)`,
			"2024-01-31|1234.5|01067\n2024-02-01|NULL|NA"},
		{"", "d,i\n01/02/2024,1\n", "", `"01/02/2024" (stdin:2) may be 2024-02-01 or 2024-01-02`, ""},
		{"", "d,i\n1/2/24 1:05 PM,1\n", "--date-order mdy", "loaded 1 row", "2024-01-02 13:05:00|1"},
		{"", "n;i\n1.234;1\n", "", "may be 1.234 or 1234", ""},
		{"", "n,i\n1.234,1\n", "", "loaded", "1.234|1"},
		{"", "n,s\n1,K\xf6ln\n", "", "--encoding", ""},
		{"", "n,s\n1,K\xf6ln\n", "--encoding latin1", "loaded", "1|Köln"},
		{"", "n,xmin\n1,a\nx,b\n", `--types {"n":"int"}`, `stdin:3: column "n": invalid input`, "1|a"},
		{"", "{\"a\":1}\n{\"a\n{\"b\":[1]}\n", "", "stdin:2:", "1|NULL\nNULL|[1]"},
		{"id int PRIMARY KEY, full_name text", "Full Name,ID\n\"a\nb\",1\n\nshort\nc,1\n\\N,2\n", "", "stdin:6: column \"id\": duplicate key", "1|a\nb\n2|\\N"},
		{"", "i,n\n,kg\n1,2\nTotal,2\n", "--exclude-lines 2,4", `("i" bigint, "n" bigint)`, "1|2"},
		{"d date", "d,\n01/02/2024 10:00 CET,\n", "", "the day or the month", ""},
		{"d date", "d\n01/02/2024 10:00 CET\n", "--date-order dmy", "loaded", "2024-02-01"},
		{"d date", "d\n01/02/2024\n", "", "ambiguous", ""},
		{"a text, b text", "x,y\n", "--header false", "loaded", "x|y"},
		{"a int", "a,b\n1,2\n", "", `no column "b"`, ""},
		{"a int", "a\n1\nx\n", "--max-errors 0", "Nothing was loaded", ""},
		{"a int[], j jsonb, s text", `[{"a":[1,2],"j":"x","s":"2024-01-01T10:00:00"}]`, "", "loaded", `{1,2}|"x"|2024-01-01T10:00:00`},
	} {
		table := fmt.Sprint("t", i)
		if c.columns != "" {
			n.Run("CREATE TABLE " + table + " (" + c.columns + ")")
		}
		said := run(t, n, c.input, strings.Fields("import - --table "+table+" "+c.flags)...)
		if rows, _ := n.Try("TABLE " + table); rows != c.rows || !strings.Contains(said, c.says) {
			t.Errorf("%q: rows %q after\n%s", c.input, rows, said)
		}
	}
}

func TestExport(t *testing.T) {
	n, dir := start(t), t.TempDir()
	for i, suffix := range []string{"csv.gz", "ndjson", "parquet", "arrow", "avro", "xlsx"} {
		name := fmt.Sprintf("%s/T %d.%s", dir, i, suffix)
		said := run(t, n, "", "export", `SELECT 1 AS i, 'a"\' AS s, date '2024-01-02' AS d, 0.1::float8 + 0.2 AS f;`, name) +
			run(t, n, "", "export", "SELECT 1 / (9 - i) AS i FROM generate_series(1, 9) i", name) + run(t, n, "", "import", name)
		left, _ := os.ReadDir(dir)
		got := run(t, n, "", "export", fmt.Sprint("t_", i), "-", "--header=false")
		if got != `1,"a""\",2024-01-02,0.30000000000000004`+"\n" || len(left) != i+1 || !strings.Contains(said, "division by zero") {
			t.Errorf("%s: %q and %d files after\n%s", suffix, got, len(left), said)
		}
	}
}
