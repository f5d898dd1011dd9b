package nodetest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// pushdownGrammar generates values and queries. <name> is a nonterminal, and @ a table alias that is in scope.
var pushdownGrammar = map[string]string{
	"i": "0;1;2;3;-1;-7;7;100;NULL",
	"n": "0.00;1.50;-1.50;2.00;7.25;99999.99;NULL",
	"f": "0;0.1;1.5;-2.25;1e20;NULL",
	"s": `'';' ';'a';'A';'a ';'ab';'B';'b';'ä';'ß';'ss';'1';'01';'10';'9';'a%';'a*';'o''k';'a\b';NULL`,
	"d": "'2024-02-29';'1999-12-31';'2024-03-10';NULL",
	"t": "'2024-02-29 00:00:00';'2024-03-10 10:30:00';'1999-12-31 23:59:59.5';NULL",

	"table":   "a;b;c;a;b;(SELECT * FROM <table> x WHERE <local> ORDER BY id DESC LIMIT 9);(SELECT id, coalesce(i, 5) i, n, f, s, d, t FROM b)",
	"local":   "i <op> <i>;s <op> <s>;d IS NOT NULL",
	"op":      "=;=;<>;<;<=;>;>=;IS DISTINCT FROM;IS NOT DISTINCT FROM",
	"int":     "@.i;@.i;@.id;@.i / 2;@.i % 3;@.id - @.i;coalesce(@.i, 1);length(@.s);CASE @.s WHEN <s> THEN 1 ELSE @.i END;(SELECT <i>::int)",
	"numeric": "@.n;@.n;@.n * @.i;@.n * (1 - @.n);@.n / 3;coalesce(@.n, 0);(SELECT 'NaN'::numeric)",
	"text":    "@.s;@.s;@.s;upper(@.s);@.s || 'a';coalesce(@.s, 'A');(SELECT <s>::text)",
	"value":   "<int>;<int>;<text>;<text>;<numeric>;@.f;@.d;@.t",
	"cond": "<int> <op> <i>;<int> <op> <int>;<text> <op> <s>;<text> <op> <text>;<numeric> <op> <n>;<numeric> <op> <int>;@.f <op> <f>;" +
		"@.d <op> <d>;@.t <op> <t>;@.d <op> @.t;@.d < (SELECT 'infinity'::date);<value> IS NULL;@.s LIKE <pattern>;@.s NOT LIKE <pattern>;" +
		"@.s ILIKE <pattern>;@.s IN (<s>, <s>);@.i NOT IN (<i>, <i>);@.i = ANY ('{}');(<cond> OR <cond>);(<cond> AND <cond>);NOT (<cond>);" +
		"(<cond>) IS NOT TRUE;<exists> (SELECT FROM c e WHERE e.id = @.i AND e.s <op> <s>);@.s IN (SELECT s FROM b WHERE <local>)",
	"exists":    "EXISTS;NOT EXISTS",
	"pattern":   "'a%';'_';'%b';'a*';'A_'",
	"join":      "JOIN;JOIN;LEFT JOIN;RIGHT JOIN;FULL JOIN",
	"on":        "x.i = y.i;x.id = y.i;x.s = y.s;x.d = y.d;x.n = y.i;x.i = y.id AND y.s <op> <s>;x.id = y.id AND x.s <op> y.s",
	"from1":     "<table> x",
	"from2":     "<table> x <join> <table> y ON <on>",
	"from3":     "<from2> <join> <table> z ON z.id = y.i;<table> z <join> (<from2>) ON z.i = x.id",
	"where":     ";WHERE <cond>;WHERE <cond>",
	"direction": ";DESC;NULLS FIRST;DESC NULLS LAST",
	"limit":     ";LIMIT 5;LIMIT 7 OFFSET 3;OFFSET 4;LIMIT (SELECT 3);LIMIT (SELECT NULL::int)",
	"aggregate": "count(*);count(<value>);count(DISTINCT <value>);min(<text>);max(<text>);max(@.t);min(@.d);min(@.n);sum(<int>);avg(<int>);" +
		"sum(<numeric>);avg(@.n);count(*) FILTER (WHERE <cond>);sum(@.i) FILTER (WHERE <cond>)",
	"update": "UPDATE a x SET i = <int>, s = <text> <where>;UPDATE a x SET i = <int> FROM <table> y WHERE <on> AND <cond>;" +
		"UPDATE a x SET s = z.s FROM b y <join> c z ON z.id = y.i WHERE x.id = y.id AND <cond>",
	"delete": "DELETE FROM a x <where>;DELETE FROM a x USING <table> y WHERE <on> AND <cond>",
	"key":    "<int>;<text>;@.n;@.f;@.d;@.t",
	"query": "SELECT <value>, <value> FROM <from> <where>;SELECT DISTINCT <key> FROM <from> <where>;" +
		"SELECT <key>, <key> FROM <from> <where> ORDER BY 1 <direction>, 2 <direction> <limit>;" +
		"SELECT <aggregate>, <aggregate> FROM <from> <where>;SELECT <key>, <aggregate> FROM <from> <where> GROUP BY 1 HAVING count(*) > 1;" +
		"SELECT <key>, <aggregate> FROM <from> <where> GROUP BY 1 ORDER BY 1 <direction> <limit>;" +
		"SELECT k, (SELECT <aggregate> FROM <from> WHERE @.i = k) FROM generate_series(0, 2) k;" +
		"SELECT k, <value> FROM <from> JOIN (VALUES (1), (7)) v (k) ON @.id = k <where>",
}

var nonterminal = regexp.MustCompile(`<\w+>|@`)

func expand(random *rand.Rand, text string, tables int) string {
	return nonterminal.ReplaceAllStringFunc(text, func(symbol string) string {
		if symbol == "@" {
			return string("xyz"[random.IntN(tables)])
		} else if symbol == "<from>" {
			symbol = fmt.Sprint("from", tables)
		}
		choices := strings.Split(pushdownGrammar[strings.Trim(symbol, "<>")], ";")
		return expand(random, choices[random.IntN(len(choices))], tables)
	})
}

// CheckPushdown compares random queries on foreign tables and on local tables with the same rows. create is called for each table.
// It makes a remote one with the columns id, i (integers), n (decimal), f (double), s (text), d (date) and t (timestamp in UTC) and
// the given VALUES, and returns what follows the columns in CREATE FOREIGN TABLE. $SEED and $QUERIES override the defaults.
// statements is the start rule of the grammar.
func (c *Conn) CheckPushdown(queries int, statements string, create func(table, values string) (server string)) {
	seed, _ := strconv.ParseUint(os.Getenv("SEED"), 10, 64)
	if n, err := strconv.Atoi(os.Getenv("QUERIES")); err == nil {
		queries = n
	}
	random := rand.New(rand.NewPCG(seed, 0))
	c.Run("CREATE SCHEMA near; CREATE SCHEMA far; SET timezone = UTC")
	for _, table := range []string{"a", "b", "c"} {
		const columns = " (id int, i int, n numeric(10,2), f float8, s text, d date, t timestamptz) "
		rows := make([]string, 30)
		for id := range rows {
			rows[id] = expand(random, fmt.Sprintf("(%d, <i>, <n>, <f>, <s>, <d>, <t>)", id), 0)
		}
		values := "VALUES " + strings.Join(rows, ", ")
		c.Run("CREATE TABLE near." + table + columns + "; INSERT INTO near." + table + " " + values)
		c.Run("CREATE FOREIGN TABLE far." + table + columns + create(table, values))
	}
	c.Run("SET timezone = 'America/Los_Angeles'; SET datestyle = German; ANALYZE far.c")
	whole := 0
	for failures, n := 0, 0; n < queries && failures < 5; n++ {
		c.Run(fmt.Sprintf("SET enable_hashjoin = %t; SET enable_hashagg = %t", random.IntN(4) > 0, random.IntN(4) > 0))
		choices, tables := strings.Split(statements, ";"), 1
		start := choices[random.IntN(len(choices))]
		if start == "<query>" {
			tables += random.IntN(3)
		}
		sql := expand(random, start, tables)
		want, got := c.answer("near", sql), c.answer("far", sql)
		plan := c.Run("EXPLAIN (VERBOSE, COSTS OFF) " + sql)
		if strings.HasPrefix(plan, "Foreign Scan") && !strings.Contains(plan, "Not Pushed Down") {
			whole++
		}
		if !slices.Equal(got, want) {
			failures++
			c.t.Errorf("seed %d: %s\n%s\ngot  %.500s\nwant %.500s", seed, sql, plan, strings.Join(got, ";"), strings.Join(want, ";"))
		}
	}
	if c.t.Logf("%d of %d queries ran remotely as a whole", whole, queries); whole < queries/20 {
		c.t.Error("too little was pushed down")
	}
}

func (c *Conn) answer(schema, sql string) []string {
	c.Run("SET search_path = " + schema)
	c.Run("BEGIN")
	defer c.Run("ROLLBACK")
	text, err := c.Try(sql)
	if err == nil && !strings.HasPrefix(sql, "SELECT") {
		text += "\n" + c.Run("TABLE a")
	}
	rows := strings.Split(text+Describe(err), "\n")
	if !strings.Contains(sql, "ORDER BY 1") {
		slices.Sort(rows)
	}
	return rows
}

// Explains checks that the verbose plan of a statement contains some texts.
func (c *Conn) Explains(sql string, parts ...string) {
	c.t.Helper()
	plan := c.Run("EXPLAIN (VERBOSE, COSTS OFF) " + sql)
	for _, part := range parts {
		if !strings.Contains(plan, part) {
			c.t.Errorf("%s: no %q in\n%s", sql, part, plan)
		}
	}
}
