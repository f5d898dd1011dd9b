// Package lifecycle is the conformance suite of object kinds (ext.ObjectKind).
//
// A kind supplies a Fixture. The suite creates its object as a role that is no superuser, puts it through each event in a database's
// life, and checks that it still works, or that the event was refused as the fixture declares.
package lifecycle

import (
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/internal/sliceutil"
	"datapunk/server/nodetest"
)

// Fixture creates and checks an object. Its SQL can use these placeholders, which follow renames:
//
//	{schema} {name} {table}  the fixture's schema, and its table without and with the schema
//	{column}                 the column that the object uses
//	{n}                      a number that is new for each check
//	{directory}              a directory for files
//
// The table is (id bigint, {column} timestamptz DEFAULT now(), spare int). All owners are members of the role team.
type Fixture struct {
	Kind string
	// Owner is a query for the owner of an object that datapunk.objects does not list.
	Owner string
	// Install runs as a superuser, once in a new database, and again if privileges were lost.
	Install string
	// Create makes one object. Resume starts it in a copy of the database, and Refill gives it data after a dump of the schema.
	Create, Resume, Refill string
	// Table and Column are set if Create makes the table.
	Table, Column string
	// Exercise gives the object work. Works is a query that returns true once it is done. An empty line ends a transaction.
	Exercise, Works string
	// Breach is a transaction that the object has to refuse.
	Breach string
	// Background objects need a job, and jobs do not run in a branch.
	Background bool
	// Superuser is for a kind that only superusers have.
	Superuser bool
	// Refuses names the events that have to fail. Recreate names those that by design do not carry the object along.
	Refuses, Recreate []string
	// Unattached objects outlive their table.
	Unattached bool
}

// Suite is a server and the fixtures of its kinds.
type Suite struct {
	// Binary is a command like datapunk. Settings are written name=value.
	Binary   string
	Settings []string
	Fixtures []Fixture

	unlisted bool // the binary may be too old to have datapunk.objects
}

// Run puts all fixtures through each event.
func (s Suite) Run(t *testing.T) {
	for _, e := range events {
		t.Run(e.name, func(t *testing.T) {
			t.Parallel()
			together := s.Fixtures
			if e.all != nil { // one refusal would hide what the event does to the others
				together = slices.DeleteFunc(slices.Clone(together), e.refusedBy)
				for _, f := range s.Fixtures {
					if e.refusedBy(f) {
						t.Run(f.Kind, func(t *testing.T) { s.start(t, []Fixture{f}, e).undergo(e, true) })
					}
				}
			}
			s.start(t, together, e).undergo(e, true)
		})
	}
}

// RunRandom puts a few fixtures through a random sequence of five events, any of which may be refused.
func (s Suite) RunRandom(t *testing.T, seed uint64) {
	nodetest.Need(t, "psql", "pg_dump", "pg_restore")
	random := rand.New(rand.NewPCG(seed, 0))
	fixtures := sliceutil.Map(random.Perm(len(s.Fixtures))[:min(len(s.Fixtures), 6)], func(i int) Fixture { return s.Fixtures[i] })
	var w *world
	for left, order := 5, random.Perm(len(events)); left > 0 && !t.Failed(); order = order[1:] {
		e := events[order[0]]
		if w == nil {
			w = s.start(t, fixtures, e)
		} else if e.first {
			continue
		}
		t.Log(e.name)
		w.undergo(e, false)
		left--
	}
}
