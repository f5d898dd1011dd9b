// Package mergehook lets features take part in merges of branches.
package mergehook

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/sliceutil"
)

// Hook applies in the databases that have an extension. Its functions may be nil.
type Hook struct {
	Extension string
	// Finish is called at the end of a merge that has run DDL. Its error refuses the merge.
	Finish func(s ext.Session, before, after catalog.Snapshot) error
	// Dangling lists the rows of a schema that refer to missing ones without a foreign key. A merge that adds to them is refused.
	// It is called for the schemas that have a relation named Anchor, as the owner of that.
	Dangling func(s ext.Session, schema string) ([]string, error)
	Anchor   string
	// Invalidates selects triggers that queue rows for a job. They fire in a merge into main, where jobs run.
	Invalidates func(*desc.TriggerDef) bool
	// Indivisible lists the OIDs of tables whose rows only one side may change.
	Indivisible func(ext.Session) ([]ext.Row, error)
	// Credentials has the tables that decide who can sign in, by their qualified names.
	Credentials map[string]*Credentials
}

// Credentials is the part of a table that never passes from a branch to its parent.
type Credentials struct {
	// AllRows excludes the whole table.
	AllRows bool
	// Secret and Fixed columns keep their values in the parent's rows. Secret ones are also null in added rows.
	Secret, Fixed []string
}

var hooks []Hook

// Register adds a hook during initialization.
func Register(h Hook) { hooks = append(hooks, h) }

// In returns the hooks of a database.
func In(c catalog.Snapshot) []Hook {
	return sliceutil.Filter(hooks, func(h Hook) bool { return c.Find(desc.Lookup{Class: desc.ClassExtension, Name: h.Extension}) != nil })
}
