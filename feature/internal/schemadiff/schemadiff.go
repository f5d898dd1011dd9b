// Package schemadiff prints catalog objects as DDL, and computes the DDL that turns one catalog into another
// (docs/guide/schema-history.md). It registers nothing, and checks no privileges except those on secrets.
//
// A diff has four stages:
//
//  1. Both snapshots become models: flat lists of objects with their statements and dependencies (model.go).
//  2. Renames are found by OID and applied to a copy of the first snapshot, so that they change no other definition (rename.go).
//  3. Objects are paired by name. What cannot be altered is dropped and created again, with its dependents (plan.go).
//  4. The resulting actions are sorted topologically (order.go).
package schemadiff

import (
	"fmt"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

// Step is one statement. Object identifies what it changes, by kind and qualified name in `from` (in `to` if it is created), such as
// "column public.t.a" or "index public.t_a". It is empty for a SET LOCAL that later steps need.
type Step struct {
	Object, SQL string
	// Destructive steps may lose stored data.
	Destructive bool
	// Partition is set if the object is a partition's counterpart of a column, constraint or index of its parent.
	Partition types.OID
}

// Diff returns the statements that turn one catalog into another. The snapshots may be of any databases of the node, also past ones.
// The statements are fully qualified, and run under search_path = pg_catalog in one transaction.
//
// Temporary objects, members of extensions, subscriptions and shared objects are ignored, as are the options of user mappings
// that the session's role may not read.
func Diff(s ext.Session, from, to catalog.Snapshot) ([]Step, error) {
	return diff(s, from, to, false)
}

// Since is Diff for a catalog that descends from base. It also recognizes a column that was both renamed and retyped.
func Since(s ext.Session, base, to catalog.Snapshot) ([]Step, error) {
	return diff(s, base, to, true)
}

func diff(s ext.Session, from, to catalog.Snapshot, related bool) ([]Step, error) {
	source := reader{session: s}
	before, err := source.read(from, ownObjects(from))
	if err != nil {
		return nil, err
	}
	after, err := source.read(to, ownObjects(to))
	if err != nil {
		return nil, err
	}
	p, err := compare(before, after, related)
	if err != nil {
		return nil, err
	}
	return p.steps(), nil
}

// Definition describes an Object.
type Definition struct {
	// ID stays the same when the object is renamed.
	ID desc.ID
	// Text is equal exactly if the object is. It includes the owner, privileges and comment, and the names that the object refers to.
	Text string
	// FromParent is set for a partition's counterpart of a constraint or index of its parent.
	FromParent bool
	// Shape describes a column that a table defines itself, without the expressions, which may print differently once bound again.
	Shape string
}

// Definitions describes each Object of a snapshot. Columns and constraints are objects of their own.
func Definitions(s ext.Session, of catalog.Snapshot) (map[string]Definition, error) {
	m, err := reader{session: s}.read(of, ownObjects(of))
	if err != nil {
		return nil, err
	}
	definitions := make(map[string]Definition, len(m.objects))
	for _, o := range m.objects {
		d := definitions[o.label]
		if d.Text += o.fingerprint(); o.key == o.label {
			d.ID, d.FromParent = o.id, o.column == nil && o.lineage != nil && o.lineage.partition
		}
		if c := o.column; c != nil && o.rank == columnRank && o.lineage == nil {
			d.Shape = fmt.Sprint(c.Mod, c.NotNull, c.Identity, c.Generated, c.Default != "")
		}
		definitions[o.label] = d
	}
	return definitions, nil
}

// Script returns the statements that create an object with its parts: a table's constraints, indexes, triggers, policies, rules,
// statistics objects and sequences. For a part that has no descriptor of its own, id is its holder and label names it.
func Script(s ext.Session, of catalog.Snapshot, id desc.ID, label string) (string, error) {
	m, err := reader{session: s}.read(of, withParts(of, holder(of, id)))
	if err != nil {
		return "", err
	}
	if label == "" && holder(of, id) != id && m.byID[id] != nil {
		label = m.byID[id].label
	}
	return m.script(label), nil
}

// Find returns the descriptor that holds the first of some Objects that exists, and the label to pass to Script.
func Find(s ext.Session, of catalog.Snapshot, names []string) (id desc.ID, label string, found bool, err error) {
	scope := ownObjects(of)
	for _, class := range unmergedClasses {
		for o := range of.All(class) {
			scope = append(scope, o.ID())
		}
	}
	m, err := reader{session: s, namesOnly: true}.read(of, scope)
	if err != nil {
		return id, "", false, err
	}
	for _, name := range names {
		if o := m.byKey[name]; o != nil && o.label == name {
			if o.id != o.source.ID() {
				label = name
			}
			return o.source.ID(), label, true, nil
		}
	}
	return id, "", false, nil
}

// Join returns steps as a script.
func Join(steps []Step) string {
	return textutil.Join(steps, "\n", func(step Step) string { return step.SQL + ";" })
}

// script returns the statements that create a model's objects, or only those of a label.
func (m *model) script(label string) string {
	return newPlanner(m.filtered(func(o *object) bool { return label != "" && o.label != label }), m).plan().script()
}

// script returns the steps that change objects. It may be called once.
func (p *planner) script() string {
	return Join(sliceutil.Filter(p.steps(), func(step Step) bool { return step.Object != "" }))
}
