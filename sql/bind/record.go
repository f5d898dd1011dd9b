package bind

import (
	"strconv"

	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// recordColumns returns the columns of an expression of type record, if they are known: for a call of a function with OUT
// parameters, or a subquery's column that is such a call.
func (b *Binder) recordColumns(e expr.Expr) []logical.Col {
	switch n := e.(type) {
	case *expr.Column:
		return b.records[n.ID]
	case *expr.Row:
		out := make([]logical.Col, len(n.Fields))
		for i, f := range n.Fields {
			out[i] = logical.Col{Name: "f" + strconv.Itoa(i+1), Type: f.Type(), Mod: f.Mod(), Collation: f.Collation()}
			if i < len(n.Names) {
				out[i].Name = n.Names[i]
			}
		}
		return out
	case *expr.Call:
		out := outColumns(n.Func)
		args := sliceutil.Map(n.Args, expr.Expr.Type)
		for i := range out {
			if out[i].Type.Polymorphic() {
				if _, r, err := b.unify(n.Func.Args, args, out[i].Type); err == nil {
					out[i].Type = r
				}
			}
			out[i].Collation = out[i].Type.Collation
		}
		return out
	}
	return nil
}

// ResultCollation returns the collation of an OUT parameter: that of the arguments if it is polymorphic, or else 0 for its type's.
func ResultCollation(declared *types.Type, arguments types.OID) types.OID {
	if declared.Polymorphic() {
		return arguments
	}
	return 0
}

// resultColumns is recordColumns with ResultCollation, which PostgreSQL applies everywhere but in (f(x)).field.
func (b *Binder) resultColumns(e expr.Expr) []logical.Col {
	cols := b.recordColumns(e)
	if call, ok := e.(*expr.Call); ok {
		for i, f := range call.Func.Results() {
			cols[i].Collation = types.Field{Type: cols[i].Type, Under: ResultCollation(f.Type, call.C)}.Collation()
		}
	}
	return cols
}

// noteRecord remembers the columns of a subquery's output of type record.
func (b *Binder) noteRecord(id expr.ColumnID, e expr.Expr) {
	if e.Type() == types.Record {
		if cols := b.resultColumns(e); cols != nil {
			b.records[id] = cols
		}
	}
}

// recordField finds a field of such an expression, nil if it has none of the name.
func (b *Binder) recordField(e expr.Expr, name string) expr.Expr {
	for i, c := range b.recordColumns(e) {
		if c.Name == name {
			return &expr.Field{Typing: expr.Typing{T: c.Type, M: -1, C: c.Collation}, Arg: e, Index: i, Name: name}
		}
	}
	return nil
}
