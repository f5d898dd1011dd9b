package dml

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/executor/distribution"
	"datapunk/internal/optimization"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// runsBySets reports whether a referential action may run as one statement for a set of keys, which changes the order
// of events. These actions commute (op.Duty.Commutes): ON DELETE CASCADE and ON DELETE SET NULL if nothing can observe
// their order, and a check of NO ACTION or RESTRICT in a table from which no cascade deletes.
func (w *tableWriter) runsBySets(child *desc.Relation, def *desc.ForeignKey, action byte, update bool) bool {
	if def.Guard || !w.env.Uses(optimization.ForeignKeySets) || distribution.Placed(w.env.Txn, child) || distribution.Placed(w.env.Txn, w.Table.Desc) ||
		slices.ContainsFunc(def.Keys, func(n int16) bool { return arrayOf(w.Table.Types[n-1]) == nil }) {
		return false
	}
	switch action {
	case 'c':
		return !update && w.deletesUnobserved(child, map[types.OID]bool{})
	case 'n':
		return !update && w.setsNullUnobserved(child, def)
	case 'a', 'r':
		return !def.Deferrable && len(child.Children)+len(child.Parents) == 0 &&
			!slices.ContainsFunc(child.ForeignKeys, func(f desc.ForeignKey) bool { return f.OnDelete == 'c' })
	}
	return false
}

// deletesUnobserved reports whether deleting rows of a table only cascades or sets null: it fires no trigger or rule, and violates
// no constraint. seen has the tables that were already visited.
func (w *tableWriter) deletesUnobserved(r *desc.Relation, seen map[types.OID]bool) bool {
	if seen[r.OID] {
		return true
	}
	if seen[r.OID] = true; w.hasTriggerOrRule(r, desc.OnDelete) {
		return false
	}
	for _, oid := range r.Children {
		if child := w.catalog.Relation(oid); child != nil && !w.deletesUnobserved(child, seen) {
			return false
		}
	}
	for _, oid := range r.References {
		next := w.catalog.Relation(oid)
		for i := 0; next != nil && i < len(next.ForeignKeys); i++ {
			switch f := &next.ForeignKeys[i]; {
			case f.Target != r.OID:
			case f.OnDelete == 'c' && !f.Period && w.deletesUnobserved(next, seen):
			case f.OnDelete == 'n' && !f.Period && w.setsNullUnobserved(next, f):
			default:
				return false
			}
		}
	}
	return true
}

// setsNullUnobserved reports whether ON DELETE SET NULL of a table's key changes only the key's columns: it fires no
// trigger or rule, cannot violate a constraint, evaluates no expression of them, and concerns no other foreign key.
func (w *tableWriter) setsNullUnobserved(r *desc.Relation, def *desc.ForeignKey) bool {
	if len(r.Children)+len(r.Parents) > 0 || w.hasTriggerOrRule(r, desc.OnUpdate) || def.Match == 'f' && len(def.SetColumns) > 0 {
		return false
	}
	nulled := def.Columns
	if len(def.SetColumns) > 0 {
		nulled = def.SetColumns
	}
	overlaps := func(columns []int16) bool {
		return slices.ContainsFunc(columns, func(n int16) bool { return n == 0 || slices.Contains(nulled, n) })
	}
	reads := func(stored string) bool { return overlaps(token.Columns(stored)) }
	for i := range r.Columns {
		c := &r.Columns[i]
		if c.Shadow || c.Generated && reads(c.Default) ||
			slices.Contains(nulled, int16(i+1)) && (c.NotNull || w.catalog.Type(c.Type).Kind == types.Domain) {
			return false
		}
	}
	for _, oid := range r.Indexes {
		x := w.catalog.Relation(oid).Index
		if reads(x.Predicate) || slices.ContainsFunc(x.Keys, func(k desc.IndexKey) bool {
			return reads(k.Expr) || x.NullsEqual && slices.Contains(nulled, k.Column)
		}) {
			return false
		}
	}
	for _, oid := range r.References {
		if other := w.catalog.Relation(oid); other != nil &&
			slices.ContainsFunc(other.ForeignKeys, func(f desc.ForeignKey) bool { return f.Target == r.OID && overlaps(f.Keys) }) {
			return false
		}
	}
	return !slices.ContainsFunc(r.Checks, func(c desc.Check) bool { return c.NotValid || overlaps(c.Columns) }) &&
		!slices.ContainsFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return f.OID != def.OID && f.Parent != def.OID && overlaps(f.Columns) })
}

// hasTriggerOrRule reports whether a table has one for an event, which is desc.OnDelete or desc.OnUpdate.
func (w *tableWriter) hasTriggerOrRule(r *desc.Relation, event desc.Fires) bool {
	ruleEvent := byte('4')
	if event == desc.OnUpdate {
		ruleEvent = '2'
	}
	return slices.ContainsFunc(r.Rules, func(rule desc.Rule) bool { return rule.Event == ruleEvent }) ||
		slices.ContainsFunc(r.Triggers, func(oid types.OID) bool {
			return w.catalog.Get(desc.ClassTrigger, oid).(*desc.TriggerDef).Type&event != 0
		})
}

// arrayOf returns the array type in which keys of a type are passed to unnest, or nil unless that is a built-in scalar.
func arrayOf(t *types.Type) *types.Type {
	if types.Builtin(t.OID) == nil || t.Elem != nil || t.Kind != types.Base {
		return nil
	}
	return types.Builtin(t.Array)
}

// keySet returns a FROM item with a row for each key in the parameters that keyArrays returns.
func keySet(width int) string {
	calls, names := make([]string, width), make([]string, width)
	for k := range width {
		calls[k], names[k] = "pg_catalog.unnest($"+strconv.Itoa(k+1)+")", "c"+strconv.Itoa(k)
	}
	return "ROWS FROM (" + strings.Join(calls, ", ") + ") k (" + strings.Join(names, ", ") + ")"
}

// setColumn returns the name of column k of a keySet.
func setColumn(k int) string { return "k.c" + strconv.Itoa(k) }

// keyArrays returns an array for each column of the events' old keys, which are their last width values. It returns nil
// if a column has no array type.
func keyArrays(events *vector.Batch, width int) (params []*vector.Vector) {
	for _, keys := range events.Cols[len(events.Cols)-width:] {
		t := arrayOf(keys.Type)
		if t == nil {
			return nil
		}
		param := vector.New(t, 1)
		param.SetBytes(0, array.FromVector(keys.Type.OID, keys, events.N))
		param.Const, params = true, append(params, param)
	}
	return params
}
