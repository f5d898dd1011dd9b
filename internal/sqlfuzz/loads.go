package sqlfuzz

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"datapunk/internal/sliceutil"
)

// Action is one statement of a Step.
type Action struct {
	SQL    string
	Target Target
	// Input is a COPY TO STDOUT whose output is the input of SQL. PostgreSQL runs it, unless only Datapunk is the target.
	Input string
	// Generates says that SQL is a query for PostgreSQL, each row of which is a statement.
	Generates bool
}

// Target names the servers that run an Action.
type Target int

const (
	Both Target = iota
	OnlyDatapunk
	OnlyPostgreSQL
)

// Step changes tables, which must afterwards have the same contents in both servers, and give the same answers.
type Step struct {
	Name    string
	Actions []Action
	Restart bool // Datapunk restarts after the actions
	Check   bool // CALL datapunk.check() follows, since the tables are about to be dropped
	Tables  []string
	Queries []Query
}

// Query is a query whose rows are determined.
type Query struct {
	SQL      string
	Ordered  bool   // their order is determined too
	Settings string // for Datapunk alone
}

// Loads returns the steps of a seed. They build six tables in turn, among which they deal all types, all ways of loading
// and all kinds of bulk change. A table has between 70 and 300 times unit rows, and each step so many queries.
func Loads(seed uint64, unit, queries int) []Step {
	const tables = 6
	rng := rand.New(rand.NewPCG(seed, 0x10ad5))
	types, loaders, changes := deal(rng, loadTypes, tables), deal(rng, loadWays, tables), deal(rng, loadChanges, tables)
	var steps []Step
	for i := range tables {
		l := &loads{rng: rng, unit: unit, queries: queries, next: 1, shift: 1 << 20}
		if i == 0 {
			l.run(loadPrelude...)
		}
		rows := 70*unit + rng.IntN(10*unit)
		if i == int(seed%tables) {
			rows += rng.IntN(180 * unit)
		}
		l.create(append(types[i], loadNumeric))
		l.load(loaders[i][0], rows)
		later := changes[i]
		for _, way := range loaders[i][1:] {
			later = append(later, loadChange{way.name, func(l *loads) { l.fill(way, 1+rng.IntN(8*unit)) }, true})
		}
		rng.Shuffle(len(later), func(a, b int) { later[a], later[b] = later[b], later[a] })
		for _, c := range later {
			l.change(c)
		}
		l.steps[len(l.steps)-1].Check = true
		l.dropDependents()
		l.run("DROP TABLE t")
		steps = append(append(steps, l.steps...), Step{Name: "drop", Actions: l.actions})
	}
	return steps
}

// deal shuffles a list and divides it into n hands.
func deal[T any](rng *rand.Rand, list []T, n int) [][]T {
	hands := make([][]T, n)
	for i, k := range rng.Perm(len(list)) {
		hands[i%n] = append(hands[i%n], list[k])
	}
	return hands
}

// loads generates the steps for one table, named t.
type loads struct {
	rng     *rand.Rand
	unit    int
	queries int

	columns    []*loadColumn
	named      int      // the columns and indexes named so far
	stores     []string // t, or its partitions
	keyed      bool     // id has a unique index
	dependents []loadDependent
	next       int // the id of the next new row
	shift      int // a number above all ids

	steps   []Step
	actions []Action // of the step being generated
	restart bool
}

type loadColumn struct {
	loadType
	column  string
	indexed bool     // an index begins with it
	values  []string // the expressions of id that have filled it
}

// loadDependent is a table or view that follows the changes of t.
type loadDependent struct {
	name string
	drop []Action
}

func choose[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }

func (l *loads) pick(list ...string) string { return choose(l.rng, list...) }

func (l *loads) oneIn(n int) bool { return l.rng.IntN(n) == 0 }

func (l *loads) run(statements ...string) { l.runOn(Both, statements...) }

func (l *loads) runOn(target Target, statements ...string) {
	for _, sql := range statements {
		l.actions = append(l.actions, Action{SQL: sql, Target: target})
	}
}

// end completes a step.
func (l *loads) end(name string) {
	s := Step{Name: name, Actions: l.actions, Restart: l.restart, Tables: []string{"t"}}
	for _, d := range l.dependents {
		s.Tables = append(s.Tables, d.name)
	}
	for range l.queries {
		s.Queries = append(s.Queries, l.query())
	}
	l.steps, l.actions, l.restart = append(l.steps, s), nil, false
}

func (l *loads) newName(prefix string) string {
	l.named++
	return fmt.Sprint(prefix, l.named)
}

func (l *loads) addColumn(t loadType) *loadColumn {
	c := &loadColumn{loadType: t, column: l.newName("c")}
	l.columns = append(l.columns, c)
	return c
}

// column returns a random column that satisfies a condition. The numeric one satisfies all that are asked.
func (l *loads) column(ok func(*loadColumn) bool) *loadColumn {
	return choose(l.rng, slices.DeleteFunc(slices.Clone(l.columns), func(c *loadColumn) bool { return !ok(c) })...)
}

func anyColumn(*loadColumn) bool { return true }

func sortable(c *loadColumn) bool { return c.traits&unordered == 0 }

// list formats each column, and joins the results with commas.
func (l *loads) list(format func(*loadColumn) string) string {
	return strings.Join(sliceutil.Map(l.columns, format), ", ")
}

// create creates the table. It leaves a transaction open, which the first load may share.
func (l *loads) create(types []loadType) {
	for _, i := range l.rng.Perm(len(types)) {
		l.addColumn(types[i])
	}
	key := l.pick(", PRIMARY KEY (id)", ", PRIMARY KEY (id)", ", UNIQUE (id)", "", "")
	l.keyed, l.stores = key != "", []string{"t1", "t2"}
	if !l.keyed && l.oneIn(2) {
		c := l.addColumn(loadKeyPrefix)
		c.indexed, key = true, ", PRIMARY KEY ("+c.column+", id)"
	}
	create := "CREATE TABLE t (id int8, " + l.list(func(c *loadColumn) string { return c.column + " " + c.name }) + key + ")"
	l.run("BEGIN")
	switch l.rng.IntN(8) {
	case 0:
		l.run(create+" PARTITION BY HASH (id)", "CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0)",
			"CREATE TABLE t2 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1)")
	case 1:
		l.run(create+" PARTITION BY RANGE (id)", fmt.Sprintf("CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (1) TO (%d)", 67*l.unit),
			"CREATE TABLE t2 PARTITION OF t DEFAULT")
	default:
		l.run(create)
		l.stores = []string{"t"}
	}
	if option := l.pick("", "", "columnar", "compressed"); option != "" {
		l.setOption(option, "on")
	}
	if l.oneIn(3) {
		l.addIndex("")
	}
}

// load fills the new table, in the transaction that created it or after it.
func (l *loads) load(way loadWay, rows int) {
	if l.oneIn(2) {
		l.fill(way, rows)
		l.run("COMMIT")
	} else {
		l.run("COMMIT")
		l.fill(way, rows)
	}
	l.end(way.name)
}

func (l *loads) setOption(name, value string) {
	for _, table := range l.stores {
		l.runOn(OnlyDatapunk, fmt.Sprintf("ALTER TABLE %s SET (datapunk.%s = %s)", table, name, value))
	}
}

// sparse returns a condition on id that few rows meet, at least among the batches and segments of an ordinary build.
func (l *loads) sparse() string {
	period := choose(l.rng, 13, 3*l.unit+1, 7*l.unit+9, 66*l.unit+1)
	return fmt.Sprintf("id %% %d = %d", period, l.rng.IntN(period))
}

// values returns an expression of id for a column. Its distribution may change between from and to.
func (l *loads) values(c *loadColumn, from, to int, specials bool) string {
	cast := func(e string) string { return "(" + e + ")::" + c.name }
	shape := func() string {
		return cast(strings.ReplaceAll(l.pick(c.shapes...), "#", "("+l.pick(loadDistributions...)+")"))
	}
	var arms string
	when := func(condition, result string) { arms += " WHEN " + condition + " THEN " + result }
	nulls := l.rng.IntN(8)
	if c.traits&inKey != 0 {
		nulls = -1
	}
	switch start := from + l.rng.IntN(to-from+1); nulls {
	case 0, 1:
		when(l.sparse(), "NULL")
	case 2:
		when(fmt.Sprintf("id / %d %% 3 = 1", choose(l.rng, 1, 2+l.unit/15, 3*l.unit)), "NULL")
	case 3:
		when(fmt.Sprintf("id BETWEEN %d AND %d", start, start+l.rng.IntN(70*l.unit)), "NULL")
	case 4:
		when(fmt.Sprintf("id < %d AND NOT %s", start, l.sparse()), "NULL")
	}
	for specials && len(c.specials) > 0 && l.oneIn(2) {
		when(fmt.Sprintf("%s AND id / %d %% 64 = %d", l.sparse(), l.unit, l.rng.IntN(64)), cast(l.pick(c.specials...)))
	}
	if specials && len(c.specials) > 0 && l.oneIn(3) {
		when(fmt.Sprintf("id %% %d = 5", 9*l.unit+1), cast(l.pick(c.specials...)))
	}
	for l.oneIn(3) {
		when(fmt.Sprintf("id > %d", from+l.rng.IntN(to-from+1)), shape())
	}
	e := shape()
	if arms != "" {
		e = cast("CASE" + arms + " ELSE " + e + " END")
	}
	c.values = append(c.values, e)
	return e
}

// source returns a query for the rows with the ids from one number to another. forFiles leaves out what Parquet cannot hold.
func (l *loads) source(from, to int, forFiles bool) string {
	columns := l.list(func(c *loadColumn) string {
		return l.values(c, from, to, !forFiles || c.traits&notInParquet == 0) + " AS " + c.column
	})
	return fmt.Sprintf("SELECT id, %s FROM generate_series(%d::int8, %d) id", columns, from, to)
}
