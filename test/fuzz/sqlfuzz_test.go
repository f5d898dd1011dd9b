package fuzz

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/optimization"
	"datapunk/internal/sqlfuzz"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

var fuzzCount = flag.Int("statements", 400, "how many random statements TestSQLFuzz asks")

// schemaStatements is how many statements are asked of the tables of one seed; the next ones
// are those of the next seed.
const schemaStatements = 400

// TestSQLFuzz asks a node and a PostgreSQL the same random statements and reports every
// difference without a reason.
func TestSQLFuzz(t *testing.T) {
	testsize.Slow(t)
	theirs, nodes := fuzzSides(t)
	counts := map[string]int{}
	for done := 0; done < *fuzzCount; done += schemaStatements {
		seed := *servertest.Seed + uint64(done/schemaStatements)
		g := sqlfuzz.New(seed)
		d := duel{t: t, tables: g.Schema(), contents: strings.Join(g.Contents(), ";")}
		d.sides = [2]*side{{url: nodes(seed), schema: "sqlfuzz"}, {url: theirs, schema: "sqlfuzz"}}
		d.begin()
		switches := servertest.RandomSwitches(seed)
		for range min(schemaStatements, *fuzzCount-done) {
			statement, change := g.Statement()
			set := switches()
			d.hindered = set != optimization.Switches{}
			d.sides[0].exec(t, set.SQL())
			d.compare(fmt.Sprintf("seed %d, %s", seed, set.SQL()), statement, change, counts)
		}
		d.end()
	}
	logCounts(t, counts)
}

// fuzzNodes gives the node for a seed. Every second one is asked of a node that goes the ways of large tables with small ones too,
// and every fourth of one that has room for few rows besides.
func fuzzNodes(t *testing.T) func(seed uint64) string {
	started := map[uint64]string{}
	return func(seed uint64) string {
		kind := seed % 4 * (seed % 2)
		if started[kind] == "" {
			o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0"}
			if kind > 0 {
				o.Segments, o.ScanParts = true, 3
			}
			if kind == 3 {
				o.SpillRows = 150
			}
			if *servertest.UseResultCache {
				started[kind] = servertest.URL(servertest.StartCaching(t, o))
			} else {
				started[kind] = servertest.StartWith(t, o)
			}
		}
		return started[kind]
	}
}

func logCounts(t *testing.T, counts map[string]int) {
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d %s", counts[kind], kind)
	}
}

// compare asks both sides a statement and counts the kind of difference. One without a reason is reported, the statement shortened.
func (d *duel) compare(where string, statement *sqlfuzz.Part, change bool, counts map[string]int) (alike bool) {
	_, theirs, kind := d.ask(statement.String(), change)
	counts[kind]++
	if kind == "" || reasons[kind] != "" {
		if code, message := servertest.ErrorOf(theirs); code != "" {
			counts["both fail: "+code+" "+message]++
		}
		return kind == ""
	}
	enough := time.Now().Add(shortening)
	statement.Shorten(200, func() bool {
		if time.Now().After(enough) {
			return false
		}
		_, _, now := d.ask(statement.String(), change)
		return now == kind
	})
	here, there, _ := d.ask(statement.String(), change)
	d.t.Errorf("%s: %s:\n%s\n%s", where, kind, statement, servertest.Truncate(servertest.Diff(strings.Join(here, "\n"), strings.Join(there, "\n")), 300))
	return false
}

// shortening is how long a statement is made shorter.
const shortening = 5 * time.Second

// duel asks both sides the same.
type duel struct {
	t        *testing.T
	tables   []string
	contents string
	sides    [2]*side      // ours, theirs
	limit    time.Duration // of a statement, if not patience
	hindered bool          // the node's settings may keep it from good plans
}

type side struct {
	url     string
	schema  string
	conn    *pgconn.PgConn
	notices []string
	took    time.Duration // the last answer
}

// begin makes the tables on both sides.
func (d *duel) begin() {
	d.t.Helper()
	for _, s := range d.sides {
		s.connect(d.t)
		for _, sql := range slices.Concat([]string{"SET statement_timeout = 0", "DROP SCHEMA IF EXISTS sqlfuzz CASCADE", "CREATE SCHEMA sqlfuzz"}, d.tables, []string{"RESET statement_timeout"}) {
			if _, err := s.conn.Exec(context.Background(), sql).ReadAll(); err != nil {
				d.t.Fatalf("%s: %v", sql, err)
			}
		}
	}
	if *servertest.Sharded {
		d.sides[0].exec(d.t, "SET statement_timeout = 0;"+distributeAll+"; RESET statement_timeout")
	}
}

func (d *duel) end() {
	for _, s := range d.sides {
		s.conn.Exec(context.Background(), "DROP SCHEMA "+s.schema+" CASCADE").ReadAll()
		s.conn.Close(context.Background())
	}
}

func (s *side) connect(t *testing.T) {
	t.Helper()
	config, err := pgconn.ParseConfig(s.url)
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(config.RuntimeParams, map[string]string{"search_path": s.schema, "TimeZone": nodetest.TimeZone,
		"statement_timeout": strconv.FormatInt(patience.Milliseconds(), 10), "client_min_messages": "warning"})
	if s.conn, err = pgconn.ConnectConfig(context.Background(), config); err != nil {
		t.Fatal(err)
	}
}

// ask gives what both say, and what kind of difference that is: none, or one of the reasons,
// or another.
func (d *duel) ask(sql string, change bool) (ours, theirs []string, kind string) {
	limit := cmp.Or(d.limit, patience)
	ours, theirs, kind = d.askWithin(limit, sql, change)
	switch code, _ := servertest.ErrorOf(ours); {
	case kind == "" || reasons[kind] != "":
	case code == "57014" && d.hindered:
		kind = "a bad plan was asked for"
	case code == "57014" && testing.Short():
		kind = "too slow to compare"
	case code == "57014" || code == "LOST": // perhaps the machine had other work: only what takes long again does
		return d.askWithin(10*limit, sql, change)
	}
	return ours, theirs, kind
}

func (d *duel) askWithin(limit time.Duration, sql string, change bool) (ours, theirs []string, kind string) {
	ours, theirs = d.both(func(s *side) []string {
		if *servertest.UseResultCache && s == d.sides[0] && !change && servertest.IsSingleQuery(sql) {
			s.answer(limit, sql, change, d.contents) // fills the cache
		}
		return s.answer(limit, sql, change, d.contents)
	})
	return ours, theirs, kindOf(sql, ours, theirs)
}

// patience is how long a statement may take, and half as long again who ignores its statement_timeout.
const patience = 2 * time.Second

// totalOrder ends a query whose rows come in one order only.
var totalOrder = regexp.MustCompile(` ORDER BY 1[A-Z0-9, ]*$|` + sqlfuzz.InOrder)

// answer runs a statement; one that changes tables with their contents behind it, and undone.
func (s *side) answer(limit time.Duration, sql string, change bool, contents string) []string {
	b := servertest.Block{Head: "statement", SQL: sql, Unordered: !totalOrder.MatchString(sql)}
	if change {
		b.SQL += "\n;" + contents
	}
	var begin, undo []string
	switch {
	case s.conn.TxStatus() == 'T': // no error may end the transaction, so the limit is set within the savepoint
		begin, undo = []string{"SAVEPOINT asked"}, []string{"ROLLBACK TO asked", "RELEASE asked"}
	case change:
		begin, undo = []string{"BEGIN"}, []string{"ROLLBACK"}
	}
	if limit != patience {
		begin, undo = append(begin, fmt.Sprintf("SET statement_timeout = %d", limit.Milliseconds())), append(undo, "RESET statement_timeout")
	}
	if err := s.insist(begin); err != nil { // else the change would stay
		return []string{"LOST " + err.Error()}
	}
	defer s.insist(undo)
	grace := patience / 2
	if testing.Short() { // other tests run at the same time
		grace *= 20
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit+grace)
	defer cancel()
	began := time.Now()
	lines := b.Run(ctx, s.conn, &s.notices)
	s.took = time.Since(began)
	return rounded(lines, b.Unordered)
}

// insist runs short statements, and repeats those that time out on a busy machine.
func (s *side) insist(statements []string) error {
	for len(statements) > 0 {
		if err := s.conn.Exec(context.Background(), statements[0]).Close(); err == nil {
			statements = statements[1:]
		} else if servertest.SQLState(err) != "57014" {
			return err
		}
	}
	return nil
}

// rounded leaves the digits of floats that do not depend on the order of a sum.
func rounded(lines []string, unordered bool) []string {
	const digits = 12
	var floats []int
	for i, line := range lines {
		fields := strings.Split(line, "|")
		if len(fields) == 1 && strings.Contains(line, ":float8") || strings.HasPrefix(line, "x1:") {
			floats = nil
			for j, column := range strings.Split(line, " ") {
				if strings.HasSuffix(column, ":float8") {
					floats = append(floats, j)
				}
			}
			continue
		}
		for _, j := range floats {
			if j < len(fields) {
				if f, err := strconv.ParseFloat(fields[j], 64); err == nil {
					fields[j] = strconv.FormatFloat(f, 'g', digits, 64)
				}
			}
		}
		lines[i] = strings.Join(fields, "|")
	}
	if unordered && len(lines) > 0 {
		slices.Sort(lines[1:])
	}
	return lines
}

// reasons are the differences that are right, by kind.
var reasons = map[string]string{
	"PostgreSQL takes too long": "there is nothing to compare with",
	"too slow to compare":       "make test may share the machine, so only full runs judge speed",
	"a bad plan was asked for":  "settings have switched the good ones off",
	"ties of a least value":     "PostgreSQL hands WITH TIES down to the subquery by which it finds min or max, and fails",
	"nearly equal floats":       "sums in another order differ in their last digits, which are not compared but tell rows apart",
	"another of equal numerics": "of 1.0 and 1.00 either may stand for both where equal rows become one, and be the least or greatest",
}

// oneOfEqual finds what keeps one of equal values.
var oneOfEqual = regexp.MustCompile(`DISTINCT|GROUP BY|UNION|INTERSECT|EXCEPT|LIMIT|min\(|max\(`)

var endZeros = regexp.MustCompile(`(\.\d*?)0+\b`)

// unscaled leaves out the zeros at the end of numbers.
func unscaled(lines []string) []string {
	out := make([]string, len(lines))
	for i, l := range lines {
		out[i] = strings.ReplaceAll(endZeros.ReplaceAllString(l, "$1")+"|", ".|", "|")
	}
	return servertest.Sorted(out)
}

// once leaves each row once, and out how many there are.
func once(lines []string) []string {
	return slices.Compact(slices.DeleteFunc(servertest.Sorted(lines), func(l string) bool { return strings.HasPrefix(l, "SELECT ") }))
}

// kindOf names what is different between two answers.
func kindOf(sql string, ours, theirs []string) string {
	our, message := servertest.ErrorOf(ours)
	their, wanted := servertest.ErrorOf(theirs)
	switch {
	case their == "57014" || their == "LOST":
		return "PostgreSQL takes too long"
	case our == "" && their == "21000" && strings.Contains(sql, "WITH TIES"):
		return "ties of a least value"
	case our != their && our == "":
		return fmt.Sprintf("no error, want %s: %s", their, wanted)
	case our != their && their == "":
		return fmt.Sprintf("error %s: %s", our, message)
	case our != their:
		return fmt.Sprintf("error %s: %s, want %s: %s", our, message, their, wanted)
	case our != "" || slices.Equal(ours, theirs):
		return ""
	case len(ours) > 0 && len(theirs) > 0 && ours[0] != theirs[0]:
		return "columns"
	case oneOfEqual.MatchString(sql) && slices.Equal(unscaled(ours), unscaled(theirs)):
		return "another of equal numerics"
	case oneOfEqual.MatchString(sql) && strings.Contains(ours[0], ":float8") && slices.Equal(once(ours), once(theirs)):
		return "nearly equal floats"
	}
	return "rows"
}
