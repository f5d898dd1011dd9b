package ddl

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/planner/rewrite"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/prune"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/vector"
)

// As in PostgreSQL, a statement does not scan a table for a condition that its valid constraints imply.

// rowFacts holds what a table's constraints guarantee about its rows: conditions, over the given columns, that are true
// or null for every row.
type rowFacts struct {
	conds   []expr.Expr
	columns []logical.Col
}

// factsOf returns the NOT NULL and valid CHECK constraints of a table.
func (x alterDDL) factsOf(r *desc.Relation) (*rowFacts, error) {
	f := &rowFacts{columns: bind.StoredColumns(r, x.Writer.Snapshot().Type)}
	for _, c := range f.columns {
		if c.Number > 0 && r.Columns[c.Number-1].NotNull {
			column := &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: c.ID, Name: c.Name}
			f.conds = append(f.conds, &expr.IsNull{Typing: expr.Bool(), Arg: column, Not: true})
		}
	}
	for _, k := range r.Checks {
		if k.NotValid || slices.ContainsFunc(k.Columns, func(n int16) bool { return n <= 0 }) {
			continue
		}
		e, err := x.bindFolded(k.Expr, f.columns)
		if err != nil {
			return nil, err
		}
		f.conds = append(f.conds, expr.Conjuncts(e)...)
	}
	return f, nil
}

func (x alterDDL) bindFolded(stored string, columns []logical.Col) (expr.Expr, error) {
	e, err := x.env.Bind("", x.Writer.Snapshot(), nil, false).Stored(stored, columns)
	if err != nil {
		return nil, err
	}
	return rewrite.Fold(x.Env, e), nil
}

// provesNotNull reports whether the constraints of a table rule out nulls in a column.
func (x alterDDL) provesNotNull(r *desc.Relation, n int16) (bool, error) {
	if notNull := r.Columns[n-1].NotNull; notNull || len(r.Checks) == 0 {
		return notNull, nil
	}
	f, err := x.factsOf(r)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(f.conds, func(e expr.Expr) bool {
		test, ok := e.(*expr.IsNull)
		if !ok || !test.Not {
			return false
		}
		column, ok := test.Arg.(*expr.Column)
		return ok && slices.ContainsFunc(f.columns, func(c logical.Col) bool { return c.ID == column.ID && c.Number == n })
	}), nil
}

// possiblePartitions returns the partitions of parent that rows of leaf could belong to, judging by the constraints of
// leaf. The list has partition.Nowhere if a row could belong to none.
func (x alterDDL) possiblePartitions(leaf, parent *desc.Relation) ([]types.OID, error) {
	f, err := x.factsOf(leaf)
	if err != nil {
		return nil, err
	}
	numbers, keys := ddlbind.MapColumns(parent, leaf), make([]expr.Expr, len(parent.Partition.Keys))
	for i, k := range parent.Partition.Keys {
		if keys[i], err = x.bindFolded(ddlbind.RemapExpr(cmp.Or(k.Expr, token.ColumnText(k.Column)), numbers), f.columns); err != nil {
			return nil, err
		}
	}
	for _, cond := range f.conds {
		modulus, remainder := hashBoundOf(cond, parent, keys)
		for i := 0; modulus != 0 && i < len(parent.Children); i++ {
			child := x.Writer.Snapshot().Relation(parent.Children[i])
			if b := child.Bound; modulus%b.Modulus == 0 && remainder%b.Modulus == b.Remainder {
				return []types.OID{child.OID}, nil
			}
		}
	}
	return prune.Admitting(x.Writer.Snapshot(), x.Env, parent, keys, f.conds)
}

// hashBoundOf returns the modulus and remainder of a call of satisfies_hash_partition, which is never null, if it hashes
// the given keys as parent does. For any other condition the modulus is 0.
func hashBoundOf(cond expr.Expr, parent *desc.Relation, keys []expr.Expr) (modulus, remainder int32) {
	const satisfiesHashPartition = 5028 // its OID
	call, ok := cond.(*expr.Call)
	if !ok || call.Func.OID != satisfiesHashPartition || call.Variadic || parent.Partition.Strategy != 'h' ||
		!slices.EqualFunc(call.Args[3:], keys, expr.Equal) {
		return 0, 0
	}
	for _, k := range parent.Partition.Keys { // only a nondeterministic collation affects the hash
		if k.Collation != 0 && k.Collation != call.InputCollation() && (collate.Loose(uint32(k.Collation)) || collate.Loose(uint32(call.InputCollation()))) {
			return 0, 0
		}
	}
	var values [3]*vector.Vector
	for i := range values {
		k, ok := call.Args[i].(*expr.Const)
		if !ok || k.Value.Null(0) {
			return 0, 0
		}
		values[i] = k.Value
	}
	if types.OID(vector.Of[int64](values[0])[0]) != parent.OID {
		return 0, 0
	}
	return vector.Of[int32](values[1])[0], vector.Of[int32](values[2])[0]
}

// provesBounds reports whether the constraints of the table leaf prove that all its rows lie within the bounds of the
// partition part and of part's ancestors, so that ATTACH PARTITION need not scan it. part is leaf itself or one of its
// ancestors.
func (x alterDDL) provesBounds(leaf, part *desc.Relation) (bool, error) {
	for part.Bound != nil {
		parent := x.Writer.Snapshot().Relation(part.Parents[0])
		possible, err := x.possiblePartitions(leaf, parent)
		if err != nil || len(without(possible, part.OID)) > 0 {
			return false, err
		}
		part = parent
	}
	return true, nil
}
