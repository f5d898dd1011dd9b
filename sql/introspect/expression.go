package introspect

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// expression implements pg_get_expr, for a stored expression, a list of them, or a partition bound.
func (n Inspector) expression(text string, relation types.OID, layout function.Layout) (string, bool, error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return "", false, err
	}
	d := printer{Names{n.env, snapshot}, layout&function.Pretty != 0, layout&function.Lines == 0}
	r := snapshot.Relation(relation)
	if relation != 0 && r == nil {
		return "", false, nil
	}
	kind, of, text := system.ReadExpression(text)
	var cols []logical.Col
	switch kind {
	case system.AsShown:
		return text, true, nil
	case system.BoundOf:
		part := snapshot.Relation(of)
		if part == nil || part.Bound == nil {
			return "", false, nil
		}
		return d.boundText(part), true, nil
	case system.CheckOf:
		t := snapshot.Type(of)
		if t == nil {
			return "", false, nil
		}
		out, err := d.domainCheck(t, text)
		return out, true, err
	case system.WhenOf:
		table := snapshot.Relation(of)
		if table == nil {
			return "", false, nil
		}
		cols = bind.TriggerColumns(table, snapshot.Type)
	default:
		if r != nil && slices.ContainsFunc(r.Policies, func(p desc.Policy) bool { return text == p.Using || text == p.Check }) {
			e, t, err := forPrinting(n.env.Binder("", snapshot)).PolicyText(r, text)
			if err != nil {
				return "", false, err
			}
			out, err := deparse.ShowPolicy(e, t, d.Names, d.pretty)
			return out, true, err
		}
		if r != nil {
			cols, text = bind.ShownColumns(r, snapshot.Type), withWholeRows(r, text)
		}
	}
	list, err := forPrinting(n.env.Binder("", snapshot)).StoredList(text, cols)
	if pgerr.Is(err, pgerr.UndefinedColumn) && r == nil { // without a relation there are no columns
		return "", false, pgerr.New(pgerr.InvalidParameterValue, "expression contains variables")
	} else if err != nil {
		return "", false, err
	}
	if kind == system.WhenOf {
		if err := onlyOld(list[0], cols, r != nil); err != nil {
			return "", false, err
		}
	}
	out, err := d.show(list, cols)
	return out, true, err
}

// onlyOld rejects the condition of a trigger that names columns of NEW, or any if there is no relation: pg_get_expr knows one row at
// most, and takes it for OLD.
func onlyOld(e expr.Expr, cols []logical.Col, relation bool) (err error) {
	expr.Walk(e, func(e expr.Expr) bool {
		c, ok := e.(*expr.Column)
		switch {
		case !ok:
		case !relation:
			err = pgerr.New(pgerr.InvalidParameterValue, "expression contains variables")
		case cols[c.ID-cols[0].ID].Number < desc.OldColumn:
			err = pgerr.New(pgerr.InvalidParameterValue, "expression contains variables of more than one relation")
		}
		return err == nil
	})
	return err
}

// withWholeRows restores the whole-row references of an index that an older release stored as lists of columns.
func withWholeRows(table *desc.Relation, stored string) string {
	index := desc.IndexDef{Predicate: stored}
	index.UpgradeWholeRows(table, true)
	return index.Predicate
}
