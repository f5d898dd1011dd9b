package schemadiff

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// Change describes the effect of one statement. Its texts hide all that may be a secret.
type Change struct {
	// Object is the main object that has changed, and Owner its owner, or 0.
	Object string
	Owner  types.OID
	// Before and After are the scripts of the changed objects.
	Before, After string
	// Undo restores the definitions. It is empty if that takes a secret.
	Undo string
}

// Affected lists the tracked descriptors that a statement has changed. permanent reports whether it has changed any that is not
// temporary, which may also be built in or an extension's.
func Affected(c *ext.DDLCommand) (scope []desc.ID, permanent bool) {
	seen := map[desc.ID]bool{}
	for _, changed := range c.Changed {
		for _, snapshot := range []catalog.Snapshot{c.After, c.Before} {
			id := holder(snapshot, changed)
			if seen[id] || !slices.Contains(ownClasses, id.Class) && !slices.Contains(unmergedClasses, id.Class) {
				continue
			}
			if Tracked(snapshot, id) {
				seen[id], scope = true, append(scope, id)
			}
			o := snapshot.Get(id.Class, id.OID)
			permanent = permanent || id.OID < desc.FirstUser || o != nil && !isTemporary(snapshot, o)
		}
	}
	return scope, permanent
}

// Describe compares some descriptors before and after a statement. Its cost depends on them and their dependents, not on the catalog.
func Describe(s ext.Session, c *ext.DDLCommand, scope []desc.ID, cache *PartCache) (change Change, err error) {
	scope, omitted := narrow(c, scope)
	if len(scope) == 0 {
		return change, nil
	}
	source, inScope := reader{session: s, redact: true, omitted: omitted}, map[desc.ID]bool{}
	for _, id := range scope {
		inScope[id] = true
	}
	for first := true; ; {
		before, err := source.read(c.Before, scope)
		if err != nil {
			return change, err
		}
		after, err := source.read(c.After, scope)
		if err != nil {
			return change, err
		}
		var summary Change
		if first { // before the plan, which adjusts some attributes
			if summary, err = summarize(before, after, cache); err != nil {
				return change, err
			}
		}
		undo, err := compare(after, before, true)
		if err != nil {
			return change, err
		}
		if source.omitted.tables != nil && !source.omitted.suffices(before, after, undo) {
			source.omitted = partSet{}
			continue
		}
		if first {
			change, first = summary, false
		}
		size := len(scope)
		for _, id := range undo.dependentsOfRebuilt() {
			if id = holder(c.After, id); !inScope[id] && Tracked(c.After, id) {
				inScope[id], scope = true, append(scope, id)
			}
		}
		if len(scope) == size {
			if change.Undo = mask(Join(undo.steps())); strings.Contains(change.Undo, hidden) {
				change.Undo = ""
			}
			return change, nil
		}
	}
}

// dependentsOfRebuilt lists the descriptors that may be in the way of the plan's drops and changes of type.
func (p *planner) dependentsOfRebuilt() (ids []desc.ID) {
	c := p.from.catalog
	for _, o := range p.from.objects {
		if !p.rebuilt(o) {
			continue
		}
		ids = append(ids, c.Dependents(o.source.ID())...)
		switch d := o.source.(type) {
		case *desc.Type:
			ids = append(ids, c.Dependents(desc.ID{Class: desc.ClassType, OID: d.Array})...)
		case *desc.Relation:
			ids = append(ids, c.Dependents(desc.ID{Class: desc.ClassType, OID: d.RowType})...)
		}
	}
	return ids
}

// rebuilt reports whether the plan changes the type of an old object, or drops it and creates it again.
func (p *planner) rebuilt(o *object) bool {
	return p.retyped[o] || p.dropped[o] && p.to.byKey[p.originalLabel(o)] != nil
}

// summarize finds the descriptors whose objects differ, and the main one among them.
func summarize(before, after *model, cache *PartCache) (change Change, err error) {
	differs := map[desc.ID]bool{}
	var main *object
	best := 0
	for _, pair := range [][2]*model{{after, before}, {before, after}} {
		for _, o := range pair[0].objects {
			if pair[1].hasEqual(o) {
				continue
			}
			id := o.source.ID()
			differs[id] = true
			if whole := pair[0].byID[id]; whole != nil && (main == nil || prominence(whole) > best) {
				main, best = whole, prominence(whole)
			}
		}
	}
	if main != nil {
		change.Object, change.Owner = main.label, main.owner
	}
	if change.Before, err = before.scriptOf(differs, cache); err == nil {
		change.After, err = after.scriptOf(differs, cache)
	}
	return change, err
}

// prominence ranks objects by how likely a statement that changes several of them has named them.
func prominence(o *object) int {
	switch o.rank {
	case schemaRank, extensionRank, sharedRank:
		return 3
	case tableRank:
		return 2
	case sequenceRank, indexRank, triggerRank:
		return 0
	}
	return 1
}

// hasEqual reports whether the model has an object of another model, unchanged.
func (m *model) hasEqual(o *object) bool {
	own := m.byID[o.id]
	return own != nil && own.key == o.key && own.fingerprint() == o.fingerprint()
}

// scriptOf returns the whole script of some descriptors, including the parts that the model omits, with secrets masked.
func (m *model) scriptOf(descriptors map[desc.ID]bool, cache *PartCache) (string, error) {
	scope := sliceutil.Filter(m.scope, func(id desc.ID) bool { return descriptors[id] })
	if large := sliceutil.Filter(scope, func(id desc.ID) bool { return m.omitted.tables[id] }); len(large) > 0 {
		script, err := cache.script(m, scope, large)
		return mask(script), err
	}
	return mask(m.filtered(func(o *object) bool { return descriptors[o.source.ID()] }).script("")), nil
}
