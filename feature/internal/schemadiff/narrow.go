package schemadiff

import (
	"reflect"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/maputil"
)

// Printing a table takes far longer than comparing its descriptors. So Describe first leaves out the columns, constraints and
// policies of large tables that a statement has not changed, and reads them only if that turns out not to suffice.

// manyParts is the number of unchanged parts from which a table counts as large.
const manyParts = 32

// partSet is a set of parts of tables. The zero value is empty.
type partSet struct {
	parts, tables map[desc.ID]bool
}

func (s partSet) has(part desc.ID) bool { return s.parts[part] }

// narrow returns the scope without the tables whose definitions have not changed, and the parts to omit from the others.
func narrow(c *ext.DDLCommand, scope []desc.ID) (rest []desc.ID, omitted partSet) {
	indirect := map[desc.ID]bool{} // whose comments, indexes of constraints or identity sequences have changed
	for _, id := range c.Changed {
		for _, snapshot := range []catalog.Snapshot{c.Before, c.After} {
			if of := holder(snapshot, id); of != id {
				indirect[of] = true
			}
		}
	}
	for _, id := range scope {
		old, now := c.Before.Relation(id.OID), c.After.Relation(id.OID)
		if id.Class != desc.ClassRelation || old == nil || now == nil || !now.IsTable() {
			rest = append(rest, id)
			continue
		} else if !indirect[id] && switchesKeyTriggers(old, now) {
			continue
		}
		rest = append(rest, id)
		if parts := unchangedParts(c, old, now); len(parts) >= manyParts {
			maputil.Put(&omitted.tables, id, true)
			for _, part := range parts {
				maputil.Put(&omitted.parts, part, true)
			}
		}
	}
	return rest, omitted
}

// switchesKeyTriggers reports whether two versions of a table differ in nothing but the triggers of foreign keys, which no
// definition shows.
func switchesKeyTriggers(old, now *desc.Relation) bool {
	switched := *old
	switched.NoTriggers, switched.KeyTriggers = now.NoTriggers, now.KeyTriggers
	return reflect.DeepEqual(&switched, now)
}

// unchangedParts lists the parts that two versions of a table have in common, except those whose definitions depend on the
// descriptors of parents, indexes or sequences.
func unchangedParts(c *ext.DDLCommand, old, now *desc.Relation) (parts []desc.ID) {
	add := func(id desc.ID, own bool) {
		if own && c.Before.Comment(id) == c.After.Comment(id) {
			parts = append(parts, id)
		}
	}
	for i := range min(len(old.Columns), len(now.Columns)) {
		a, b := &old.Columns[i], &now.Columns[i]
		add(columnID(now.OID, int16(i+1)), !b.Dropped && b.Inherited == 0 && b.Identity == 0 && reflect.DeepEqual(a, b))
	}
	eachCommon(old.Checks, now.Checks, func(k *desc.Check) { add(constraintID(k.OID), k.Inherited == 0) })
	eachCommon(old.ForeignKeys, now.ForeignKeys, func(f *desc.ForeignKey) { add(constraintID(f.OID), f.Parent == 0) })
	eachCommon(old.Policies, now.Policies, func(p *desc.Policy) { add(policyID(p.OID), true) })
	return parts
}

// eachCommon visits the common prefix and suffix of two lists.
func eachCommon[T any](a, b []T, visit func(*T)) {
	for ; len(a) > 0 && len(b) > 0 && reflect.DeepEqual(&a[0], &b[0]); a, b = a[1:], b[1:] {
		visit(&b[0])
	}
	for ; len(a) > 0 && len(b) > 0 && reflect.DeepEqual(&a[len(a)-1], &b[len(b)-1]); a, b = a[:len(a)-1], b[:len(b)-1] {
		visit(&b[len(b)-1])
	}
}

// suffices reports whether models without the parts describe a change. They do not if a table itself has changed, whose
// definition lists its columns, or if the plan rebuilds something on which the parts may depend.
func (s partSet) suffices(before, after *model, undo *planner) bool {
	for id := range s.tables {
		if table := after.byID[id]; table == nil || !before.hasEqual(table) {
			return false
		}
	}
	return !slices.ContainsFunc(undo.from.objects, func(o *object) bool {
		return o.id.Class != desc.ClassPolicy && o.id.Class != defaultClass && undo.rebuilt(o)
	})
}
