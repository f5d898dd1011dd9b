// Package mask decides which columns a role reads through which masking rules. The binder applies them (sql/bind/mask.go), and
// feature/security/anon validates the labels.
//
// Invariants:
//
//	M1  A rule covers its column in all ancestors and descendants of its table, since those share its rows.
//	M2  A reader of an old catalog or of a branch is also bound by the present rules of the database and of its root.
package mask

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/token"
	"datapunk/types"
)

// The settings of feature/security/anon that the server reads.
const (
	EnabledSetting   = "anon.transparent_dynamic_masking"
	ByDefaultSetting = "anon.privacy_by_default"
)

// Placeholder stands for the masked column in the expression of a policy by tag.
const Placeholder = "col"

// Origin says why a column has a rule.
type Origin uint8

// The origins.
const (
	Labelled     Origin = iota
	Tagged              // by a policy for one of its tags
	ByDefault           // under ByDefaultSetting: it reads as its default
	Generated           // from a masked column: it is recomputed
	Materialized        // a stored copy of masked data (package derived): it reads as null
	Exempt              // labelled NOT MASKED
)

// Rule is the mask of a column.
type Rule struct {
	Origin Origin
	// Expression is SQL over the raw columns of Table, whose owner needs the right to call its functions.
	Expression string
	Table      *desc.Relation
	Tag        string
	// Imposed is set for a rule of another catalog (M2). If it cannot be bound in this one, the column reads as null.
	Imposed bool
}

// Rules are the masks of a relation by column number.
type Rules map[int16]Rule

// Policy has the masks of a session.
type Policy struct {
	// Catalog is the one that the session reads. Present are those of M2, of which a later one takes precedence.
	Catalog   catalog.Snapshot
	Present   []catalog.Snapshot
	ByDefault bool
}

// Masks reports whether a role is masked.
func (p Policy) Masks(role types.OID) bool {
	return p.Catalog != nil && (privilege.Masked(p.Catalog, role) || len(p.Present) > 0 && privilege.Masked(p.Present[0], role))
}

// For returns the masks through which a role reads a relation.
func (p Policy) For(role types.OID, rel *desc.Relation) Rules {
	if rel == nil || rel.OID < desc.FirstUser || !p.Masks(role) {
		return nil
	}
	return p.Of(rel)
}

// Of returns the masks through which any masked role reads a relation.
func (p Policy) Of(rel *desc.Relation) Rules {
	p.Catalog.DependOnAll() // rules pass between related tables, and from Present
	rules := Rules{}
	copies := derived.IsCopy(rel) && !p.Masks(rel.Owner) && slices.ContainsFunc(derived.Upstream(p.Catalog, rel), p.carriesMasked)
	var generated []int16
	for i := range rel.Columns {
		c, n := &rel.Columns[i], int16(i+1)
		switch r, found := p.declared(rel, n); {
		case c.Dropped || r.Origin == Exempt:
		case found:
			rules[n] = r
		case c.Generated:
			generated = append(generated, n)
		case copies && derived.HasValues(rel, c.Name):
			rules[n] = Rule{Origin: Materialized, Table: rel}
		case p.ByDefault && rel.IsTable() && rel.Persistence != desc.Temp:
			rules[n] = Rule{Origin: ByDefault, Table: rel}
		}
	}
	for _, n := range generated {
		if slices.ContainsFunc(token.Columns(rel.Columns[n-1].Default), rules.Covers) {
			rules[n] = Rule{Origin: Generated, Table: rel}
		}
	}
	p.followMigration(rel, rules)
	return rules
}

// Covers reports whether a column is masked, or with 0 whether any is.
func (r Rules) Covers(column int16) bool {
	_, found := r[column]
	return found || column == 0 && len(r) > 0
}

// declared returns the rule that a column has by a label or a tag.
func (p Policy) declared(rel *desc.Relation, number int16) (Rule, bool) {
	name := rel.Columns[number-1].Name
	rule, found := declaredIn(p.Catalog)[column{rel.OID, name}]
	for _, present := range p.Present {
		same := counterpart(rel, p.Catalog, present)
		if same == nil {
			continue
		}
		r, ok := declaredIn(present)[column{same.OID, name}]
		if !ok && same.OID == rel.OID && int(number) <= len(same.Columns) { // renamed on one side
			r, ok = declaredIn(present)[column{same.OID, same.Columns[number-1].Name}]
		}
		if ok && r.Origin != Exempt {
			r.Imposed = true
			rule, found = r, true
		}
	}
	return rule, found
}

// counterpart finds a relation of one catalog in another: by OID, or by name if it was created again.
func counterpart(rel *desc.Relation, from, in catalog.Snapshot) *desc.Relation {
	if same := in.Relation(rel.OID); same != nil {
		return same
	}
	if schema := in.Find(desc.Lookup{Class: desc.ClassSchema, Name: from.Schema(rel.Schema).Name}); schema != nil {
		return in.RelationNamed(schema.ID().OID, rel.Name)
	}
	return nil
}

// Any reports whether a column of the database may have a mask.
func (p Policy) Any() bool {
	declares := func(s catalog.Snapshot) bool {
		for _, r := range declaredIn(s) {
			if r.Origin != Exempt {
				return true
			}
		}
		return false
	}
	return p.ByDefault || declares(p.Catalog) || slices.ContainsFunc(p.Present, declares)
}

// carriesMasked reports whether the source of an edge has masks. It does not go by columns, which may be generated from masked ones.
func (p Policy) carriesMasked(e derived.Edge) bool {
	if e.From == nil {
		return p.Any()
	}
	for i := range e.From.Columns {
		if r, found := p.declared(e.From, int16(i+1)); found && r.Origin != Exempt || !found && p.ByDefault {
			return true
		}
	}
	return false
}

// followMigration extends a table's rules to the columns that a migration computes from masked ones. The new version of a column has
// the rule of the old one, as it will after the migration.
func (p Policy) followMigration(rel *desc.Relation, rules Rules) {
	for _, e := range derived.Columns(p.Catalog, rel) {
		rule, masked := rules[rel.Number(e.From)]
		to := rel.Number(e.To)
		switch _, labelled := p.declared(rel, to); {
		case masked && e.Replaces && rule.Expression != "":
			rule.Imposed = true
			rules[to] = rule
		case masked && !labelled && !rules.Covers(to):
			rules[to] = Rule{Origin: Materialized, Table: rel}
		}
	}
}
