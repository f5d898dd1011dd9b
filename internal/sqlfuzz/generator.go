// Package sqlfuzz writes random SQL that is valid and has one answer, so that two servers can be
// asked the same and any difference is a fault of one. Tests written by hand reach what their
// author thought of; this reaches how features meet.
//
// Everything is typed: an expression of a type is built from forms that give it, over the columns in
// reach. What SQL leaves open is not written, or is pinned: LIMIT comes with an order of all columns,
// numbering windows are ordered by keys, UPDATE … FROM joins a key. The same seed gives the same text.
package sqlfuzz

import "math/rand/v2"

// Generator writes statements over the tables of one schema.
type Generator struct {
	r      *rand.Rand
	tables []*table
	names  int // aliases given in this statement
	nested int // subqueries that the text being written lies in
}

// New makes a generator with tables of its own; Schema makes them.
func New(seed uint64) *Generator {
	g := &Generator{r: rand.New(rand.NewPCG(seed, 0))}
	for i := range 6 {
		g.tables = append(g.tables, g.table(i))
	}
	return g
}

// Statement writes the next statement. Change says that it changes tables.
func (g *Generator) Statement() (statement *Part, change bool) {
	g.names, g.nested = 0, 0
	if g.chance(20) {
		return g.change(), true
	}
	query, _ := g.query(nil, nil)
	if g.chance(15) {
		query = reopened(query)
	}
	return query, false
}

// reopened runs a query three times within one statement: up to its second row, and twice to its end. What is left of one run must not
// show in the next.
func reopened(query *Part) *Part {
	return part("SELECT * FROM (SELECT q.*, run FROM (VALUES (1, 2), (2, NULL), (3, 1000000)) AS runs (run, most), LATERAL (SELECT * FROM (", query,
		") AS q LIMIT most) AS q OFFSET 0) AS all_runs WHERE run > 1").or(query)
}

func (g *Generator) chance(percent int) bool { return g.r.IntN(100) < percent }

func pick[T any](g *Generator, list []T) T { return list[g.r.IntN(len(list))] }
