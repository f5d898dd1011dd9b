package desc

import (
	"slices"

	"datapunk/catalog/token"
	"datapunk/types"
)

// Older catalogs store a whole-row reference as the list of the columns that the table had at the time. Where the list has the
// table's row type, it is turned back into a reference when the descriptor is read. An untyped list, as in to_jsonb(t.*) of a
// check, cannot be told from ROW(a, b) and stays as it is.

// UpgradeWholeRows rewrites such lists in a descriptor that was just decoded. relation finds the table of an index or trigger.
func UpgradeWholeRows(o Object, relation func(types.OID) *Relation) {
	switch o := o.(type) {
	case *TriggerDef:
		if table := relation(o.Table); table != nil && o.When != "" {
			o.upgradeWholeRows(table, relation)
		}
	case *Relation:
		for i := range o.Checks {
			c := &o.Checks[i]
			if text := o.wholeRowsIn(c.Expr, true); text != c.Expr {
				named := token.Columns(text)
				c.Expr = text
				c.Columns = append(slices.DeleteFunc(c.Columns, func(n int16) bool { return n > 0 && !slices.Contains(named, n) }), 0)
			}
		}
		if o.Index != nil {
			if table := relation(o.Index.Table); table != nil {
				o.Index.UpgradeWholeRows(table, false)
			}
		}
	}
}

// UpgradeWholeRows rewrites the lists in an index. One that lacks columns added later was computed with nulls for them, so it
// is rewritten only if the caller rebuilds the index.
func (x *IndexDef) UpgradeWholeRows(table *Relation, rebuilds bool) {
	x.Predicate, x.Keys = table.wholeRowsIn(x.Predicate, rebuilds), slices.Clone(x.Keys)
	for i := range x.Keys {
		x.Keys[i].Expr = table.wholeRowsIn(x.Keys[i].Expr, rebuilds)
	}
}

// HasWholeRow reports whether a key or the predicate has a whole-row reference.
func (x *IndexDef) HasWholeRow() bool {
	return token.HasWholeRow(x.Predicate) || slices.ContainsFunc(x.Keys, func(k IndexKey) bool { return token.HasWholeRow(k.Expr) })
}

// wholeRowsIn rewrites the lists in one expression. With outdated, a list may lack columns.
func (r *Relation) wholeRowsIn(stored string, outdated bool) string {
	return token.ReplaceRows(stored, func(row token.RowOfColumns) string {
		if row.Type != r.RowType || !row.Implied || !slices.Equal(row.Fields, row.Columns) {
			return ""
		}
		for i := range r.Columns {
			if !outdated && !r.Columns[i].Dropped && !slices.Contains(row.Columns, int16(i+1)) {
				return ""
			}
		}
		return token.ColumnText(0)
	})
}

func (t *TriggerDef) upgradeWholeRows(table *Relation, relation func(types.OID) *Relation) {
	when := token.ReplaceRows(t.When, func(row token.RowOfColumns) string {
		declared := table // the trigger of a partition has the row type of the table that it was created on
		for declared != nil && declared.RowType != row.Type {
			if declared.Bound == nil {
				return ""
			}
			declared = relation(declared.Parents[0])
		}
		whole := row.Columns[0] / OldColumn * OldColumn
		for i, field := range row.Fields {
			if declared == nil || !sameColumn(declared, field, table, row.Columns[i]-whole) {
				return ""
			}
		}
		if declared != table {
			return token.RowAs(whole, row.Type)
		}
		return token.ColumnText(whole)
	})
	if when == t.When {
		return
	}
	named := append(token.Columns(when), t.Columns...)
	t.When = when
	t.Depends = slices.DeleteFunc(t.Depends, func(n Need) bool {
		return n.On.OID == t.Table && n.On.Sub > 0 && !slices.Contains(named, n.On.Sub) && !slices.Contains(named, n.On.Sub+OldColumn)
	})
}

// sameColumn reports whether column m of a is column n of b, or both are dropped.
func sameColumn(a *Relation, m int16, b *Relation, n int16) bool {
	if m < 1 || int(m) > len(a.Columns) || n < 1 || int(n) > len(b.Columns) {
		return false
	}
	x, y := &a.Columns[m-1], &b.Columns[n-1]
	return x.Name == y.Name || x.Dropped && y.Dropped
}
