package schedulefuzz

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// statement is a text with integer parameters.
type statement struct {
	sql      string
	args     []int
	prepared bool
	draw     int // the value to which the session's sequence is reset
}

var parameter, placeholder = regexp.MustCompile(`\$\d+`), regexp.MustCompile(`@\w+`)

func (s statement) literal() string {
	return parameter.ReplaceAllStringFunc(s.sql, func(p string) string {
		n, _ := strconv.Atoi(p[1:])
		return strconv.Itoa(s.args[n-1])
	})
}

func (s statement) String() string {
	text := s.literal() + ";"
	if s.prepared {
		text += " -- prepared"
	}
	if strings.Contains(s.sql, "nextval") {
		text += fmt.Sprint(" -- after setval ", s.draw)
	}
	return text
}

// generator makes one schedule. It uses only a few templates (swarm testing), so that they meet each other and are repeated
// often enough for their plans to be cached.
type generator struct {
	*rand.Rand
	layout                       Layout
	sessions, steps, keys        int
	added                        int // keys beyond those that statements compete for
	templates                    []string
	prepared, repeatable, locked [3]bool // by session
	savepoints                   [3]int  // by session
}

func newGenerator(r *rand.Rand, layout Layout, fixedKeys bool) *generator {
	g := &generator{Rand: r, layout: layout, sessions: 2 + r.IntN(2), steps: 20 + r.IntN(30), keys: 2 + r.IntN(4)}
	for who := range g.sessions {
		g.prepared[who] = r.IntN(3) == 0
	}
	for range 3 + r.IntN(5) {
		template := g.expand("@statement")
		for fixedKeys && strings.Contains(template, "SET id ") {
			template = g.expand("@statement")
		}
		g.templates = append(g.templates, template)
	}
	return g
}

func (g *generator) pick(list ...string) string { return list[g.IntN(len(list))] }

// expand applies the grammar until only placeholders for values are left.
func (g *generator) expand(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(name string) string {
		if rule := grammar[name]; rule != nil {
			return g.expand(g.pick(rule...))
		}
		return name
	})
}

// setup returns the SQL that creates the tables, and what only the tested server runs after it.
func (g *generator) setup() (common, distribute string) {
	const columns = "(id int PRIMARY KEY, u int, v int)"
	sql := []string{"CREATE TABLE t " + columns}
	if g.layout == Partitioned {
		sql = []string{sql[0] + " PARTITION BY RANGE (id)",
			"CREATE TABLE low PARTITION OF t FOR VALUES FROM (MINVALUE) TO (2)", "CREATE TABLE high PARTITION OF t FOR VALUES FROM (2) TO (MAXVALUE)"}
	} else if g.IntN(2) == 0 {
		sql = append(sql, "CREATE UNIQUE INDEX ON t (u)")
		g.templates = append(g.templates, "INSERT INTO t VALUES (@unused, @key, 1) ON CONFLICT (u) DO UPDATE SET v = t.v + 1")
	}
	sql = append(sql, "CREATE TABLE other "+columns, "CREATE TABLE log (id int, v int)", "CREATE TABLE child (id int PRIMARY KEY, parent int)",
		fmt.Sprintf("INSERT INTO t SELECT g, g, g FROM generate_series(0, %d) g", g.keys-1-g.IntN(2)), "INSERT INTO other TABLE t")
	for range g.IntN(3) {
		sql = append(sql, g.expand("@definition"))
	}
	if g.layout == Distributed {
		distribute = "SELECT create_distributed_table('t', 'id')" + g.pick("", ", create_distributed_table('other', 'id')")
	} else if g.IntN(3) == 0 && !(g.uses(freesKey) && g.uses(takesKey)) {
		sql = append(sql, g.expand("ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES t @action"))
		g.templates = append(g.templates, "INSERT INTO child VALUES (@key, @key)")
	}
	return strings.Join(sql, ";\n") + ";", distribute
}

// next returns a statement for a session with a transaction status.
func (g *generator) next(who int, status byte) statement {
	savepoints := &g.savepoints[who]
	switch n := g.IntN(20); {
	case status == idle && n < 13:
		*savepoints, g.locked[who] = 0, false
		if g.repeatable[who] = g.IntN(3) == 0 && !g.uses(rewrites); g.repeatable[who] {
			return statement{sql: "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT"} // the snapshot precedes all waits for tables
		}
		return statement{sql: "BEGIN"}
	case status == idle:
	case *savepoints > 0 && (status == failed || n < 3):
		return statement{sql: "ROLLBACK TO s"}
	case *savepoints == 1 && n == 3: // after an inner RELEASE, waiters in PostgreSQL miss a rollback to the outer savepoint
		*savepoints--
		return statement{sql: "RELEASE s"}
	case status == failed, n == 4:
		return statement{sql: "ROLLBACK"}
	case n == 5 && !(g.locked[who] && g.uses(takesKey)):
		*savepoints++
		return statement{sql: "SAVEPOINT s"}
	case n > 15:
		return statement{sql: "COMMIT"}
	}
	template := g.pick(g.templates...)
	if g.differs(template, who, status != idle && g.repeatable[who]) {
		template = g.expand("@select")
	}
	g.locked[who] = g.locked[who] || locksOnly.MatchString(template)
	return g.instantiate(who, template)
}

// These patterns keep schedules clear of the known differences in docs/reference/differences.md.
var (
	rewrites  = regexp.MustCompile(`TRUNCATE|TYPE int`) // in PostgreSQL an older snapshot then sees an empty table
	onlyCalls = regexp.MustCompile(`^SELECT \w+\(`)     // its snapshot is older than its table locks
	indexes   = regexp.MustCompile(`INDEX`)             // two builds on one table wait for each other
	// At REPEATABLE READ, PostgreSQL fails a foreign key check after any update under a FOR UPDATE lock.
	references, locksKey = regexp.MustCompile(`INTO child`), regexp.MustCompile(`FOR UPDATE|SET u `)
	// A row that stays locked when its update is rolled back still counts as being written.
	locksOnly = regexp.MustCompile(`FOR (UPDATE|NO KEY|SHARE)|WHERE t.v <|INTO child`)
	// In PostgreSQL a snapshot can have two rows with one key: its own, and one that another transaction has deleted. And a foreign
	// key that has waited does not accept a new row with the key of a deleted one.
	freesKey = regexp.MustCompile(`DELETE FROM|THEN DELETE|SET (id|u) `)
	takesKey = regexp.MustCompile(`INSERT (INTO t|VALUES)|put\(|SET (id|u) `)
)

// differs reports whether a template could meet a known difference.
func (g *generator) differs(template string, who int, repeatable bool) bool {
	with := func(own, others *regexp.Regexp) bool { return own.MatchString(template) && g.uses(others) }
	return who > 0 && indexes.MatchString(template) || with(onlyCalls, rewrites) || repeatable && (with(takesKey, freesKey) || with(references, locksKey))
}

func (g *generator) uses(pattern *regexp.Regexp) bool {
	return slices.ContainsFunc(g.templates, pattern.MatchString)
}

func (g *generator) instantiate(who int, template string) statement {
	st := statement{prepared: g.prepared[who] && !strings.Contains(template, ";"), draw: 1 + g.IntN(g.keys)}
	st.sql = placeholder.ReplaceAllStringFunc(template, func(name string) string {
		switch name {
		case "@draw":
			return fmt.Sprintf("nextval('draw%d')::int %% %d", who, g.keys)
		case "@key":
			st.args = append(st.args, g.IntN(g.keys))
		case "@unused":
			g.added++
			st.args = append(st.args, g.keys+g.added)
		case "@number":
			st.args = append(st.args, g.IntN(8))
		default:
			panic("schedulefuzz: no rule for " + name)
		}
		return "$" + strconv.Itoa(len(st.args))
	})
	return st
}
