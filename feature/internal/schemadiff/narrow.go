package schemadiff

import (
	"iter"
	"maps"
	"reflect"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/maputil"
)

// Printing a table takes far longer than comparing its descriptors. So Describe first leaves out the columns, constraints and
// policies of large tables that a statement has not changed, and reads them only if that turns out not to suffice. The scripts
// of such tables come from a PartCache.

// manyParts is the number of unchanged parts from which a table counts as large.
const manyParts = 32

// partSet is a set of parts of tables. The zero value is empty.
type partSet struct {
	tables map[desc.ID]bool
	parts  map[desc.ID]*printedPart // nil values in a model that is only compared
}

// omits reports whether a part of a table is not to be read. If it was printed before, the model gets its statements.
func (m *model) omits(table *desc.Relation, id desc.ID) bool {
	part, omitted := m.omitted.parts[id]
	if part != nil {
		m.addPrinted(table, part)
	}
	return omitted
}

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
		} else if !indirect[id] && hasSameDefinition(old, now) {
			continue
		}
		rest = append(rest, id)
		if parts := unchangedParts(c, old, now); len(parts) >= manyParts {
			maputil.Put(&omitted.tables, id, true)
			for _, part := range parts {
				maputil.Put(&omitted.parts, part, nil)
			}
		}
	}
	return rest, omitted
}

// hasSameDefinition reports whether two versions of a table differ only in what its definition does not show: the triggers of foreign
// keys, and the lists of its indexes and of the tables that refer to it.
func hasSameDefinition(old, now *desc.Relation) bool {
	changed := *old
	changed.NoTriggers, changed.KeyTriggers = now.NoTriggers, now.KeyTriggers
	if now.Bound == nil && now.Partition == nil { // the indexes and keys of partitions come and go with those of the parent
		changed.Indexes, changed.References = now.Indexes, now.References
	}
	return reflect.DeepEqual(&changed, now)
}

// independentParts iterates over the columns, constraints and policies of a table, each with a pointer to its descriptor, except
// those whose definitions depend on the descriptors of parents, indexes or sequences.
func independentParts(r *desc.Relation) iter.Seq2[desc.ID, any] {
	return func(yield func(desc.ID, any) bool) {
		for i := range r.Columns {
			if c := &r.Columns[i]; !c.Dropped && c.Inherited == 0 && c.Identity == 0 && !yield(columnID(r.OID, int16(i+1)), c) {
				return
			}
		}
		for i := range r.Checks {
			if k := &r.Checks[i]; k.Inherited == 0 && !yield(constraintID(k.OID), k) {
				return
			}
		}
		for i := range r.ForeignKeys {
			if f := &r.ForeignKeys[i]; f.Parent == 0 && !f.Guard && !yield(constraintID(f.OID), f) {
				return
			}
		}
		for i := range r.Policies {
			if p := &r.Policies[i]; !yield(policyID(p.OID), p) {
				return
			}
		}
	}
}

// unchangedParts lists the independent parts that two versions of a table have in common.
func unchangedParts(c *ext.DDLCommand, old, now *desc.Relation) (parts []desc.ID) {
	before := maps.Collect(independentParts(old))
	for id, part := range independentParts(now) {
		if reflect.DeepEqual(before[id], part) && c.Before.Comment(id) == c.After.Comment(id) {
			parts = append(parts, id)
		}
	}
	return parts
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
