package search

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/catalog/token"
	"datapunk/planner/estimate"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// substitute is an expression of which something is known, as of a column: what ANALYZE found of the keys of indexes and of
// what CREATE STATISTICS names, or that a unique index has it. In estimates a column stands for it.
type substitute struct {
	expr.Expr
	column *expr.Column
}

// storedKey names an expression of a table's over a reference to it.
type storedKey struct {
	text  string
	table types.OID
	first expr.ColumnID
}

// describeComputed notes what is known of expressions over a table's columns.
func (s *Search) describeComputed(f *logical.TableRef, known estimate.Column) {
	note := func(text string, stats *stat.Column, number int16, unique bool) {
		if slices.ContainsFunc(token.Columns(text), func(n int16) bool { c := columnOf(f.Cols, n); return c != nil && !s.needed[c.ID] }) {
			return // the query cannot have it
		}
		e, err := s.storedOf(f, text)
		if err != nil {
			return
		}
		k := known
		k.Stats, k.Number, k.Unique = stats, number, unique
		for _, c := range s.substitutes {
			if expr.Equal(c.Expr, e) { // of the table that f is a part of
				s.columns[c.column.ID] = k
				return
			}
		}
		c := substitute{e, &expr.Column{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}, ID: s.newID()}}
		s.substitutes, s.columns[c.column.ID] = append(s.substitutes, c), k
	}
	if known.Table != nil {
		for _, e := range known.Table.Computed {
			note(e.Text, e.Column, e.Number, s.uniquely(f.Relation, e.Text))
		}
		return
	}
	for _, oid := range f.Relation.Indexes {
		if x := s.catalog.Relation(oid); x != nil && len(x.Index.Keys) == 1 && x.Index.Keys[0].Column == 0 {
			note(x.Index.Keys[0].Expr, nil, 0, s.uniquely(f.Relation, x.Index.Keys[0].Expr))
		}
	}
}

// uniquely tells whether an index allows each value of an expression once.
func (s *Search) uniquely(r *desc.Relation, text string) bool {
	for _, oid := range r.Indexes {
		x := s.catalog.Relation(oid)
		if x != nil && x.Index.Unique && !x.Index.Invalid && x.Index.Predicate == "" && len(x.Index.Keys) == 1 && x.Index.Keys[0].Expr == text {
			return true
		}
	}
	return false
}

// storedOf binds a stored expression of a table over a reference to it, once.
func (s *Search) storedOf(f *logical.TableRef, text string) (expr.Expr, error) {
	key := storedKey{text: text, table: f.Relation.OID}
	if len(f.Cols) > 0 {
		key.first = f.Cols[0].ID
	}
	if e := s.bindings[key]; e != nil {
		return e, nil
	}
	e, err := s.stored(text, logical.ColumnsFor(text, f.Relation, s.allColumns(f)))
	if s.bindings == nil {
		s.bindings = map[storedKey]expr.Expr{}
	}
	if err == nil {
		s.bindings[key] = e
	}
	return e, err
}

// allColumns are the columns of a reference, and for one of several tables that are read as one also those that it alone has: its
// indexes may be about them.
func (s *Search) allColumns(f *logical.TableRef) []logical.Col {
	if f.Of == nil {
		return f.Cols
	}
	all := slices.Clone(f.Cols)
	for i := range f.Relation.Columns {
		c, number := &f.Relation.Columns[i], int16(i+1)
		if t := s.catalog.Type(c.Type); !c.Dropped && t != nil && columnOf(f.Cols, number) == nil {
			all = append(all, logical.Col{ID: s.newID(), Name: c.Name, Type: t, Mod: c.Mod, Collation: c.Collation, Number: number})
		}
	}
	return all
}

// known puts columns in the places of expressions of which something is known.
func (s *Search) known(list []expr.Expr) []expr.Expr {
	if len(s.substitutes) == 0 {
		return list
	}
	out := make([]expr.Expr, len(list))
	for i, e := range list {
		out[i] = expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			switch e.(type) {
			case *expr.Column, *expr.Const, *expr.Param:
				return e
			}
			for _, c := range s.substitutes {
				if expr.Equal(c.Expr, e) {
					return c.column
				}
			}
			return nil
		})
	}
	return out
}
