package bind

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
)

// Retyped rebinds a stored expression after its table's columns have changed types. Like PostgreSQL's ALTER COLUMN TYPE, it
// prints the expression with names and binds that text again. If condition is set, the result must be boolean. column is
// nonzero if the result is just a column. before has the old catalog.
func (b *Binder) Retyped(before *Binder, stored string, from, to *desc.Relation, condition bool) (text string, e expr.Expr, column int16, err error) {
	cols := StoredColumns(from, before.Catalog.Type)
	old, err := before.Stored(stored, cols)
	if err != nil {
		return "", nil, 0, err
	}
	text, err = deparse.Show([]expr.Expr{old}, func(id expr.ColumnID) string { return cols[id-cols[0].ID].Name }, plainNames{before}, 0)
	if err != nil {
		return "", nil, 0, err
	}
	node, err := parser.ParseExpr(text)
	if err != nil {
		return "", nil, 0, err
	}
	inner := b.fork()
	if level := levelOf(old); level != nil { // an index may be kept
		inner.fixedLevel, inner.Origin.Routine = level, nil
	}
	inner.SearchPath, inner.shownPath = []types.OID{types.PgCatalog}, b.SearchPath
	s := inner.columnScope(to.Schema, to.Name, to.Columns)
	s.q.clause = InCheck
	e, err = inner.expr(s, node)
	if err == nil {
		if condition {
			e, err = inner.toBool(e, "WHERE", -1)
		} else {
			e, err = inner.ResolveUnknown(e)
		}
	}
	b.nextID = inner.nextID
	if err != nil {
		placeless := *pgerr.Of(err) // the position refers to a text that the user did not write
		placeless.Position = 0
		return "", nil, 0, &placeless
	}
	text, _, err = inner.store(s, e)
	return text, e, s.number(e), err
}

// plainNames names the objects of an expression so that they resolve with only pg_catalog in the search path.
type plainNames struct{ b *Binder }

func (n plainNames) Relation(r *desc.Relation) string {
	if s := n.b.Catalog.Schema(r.Schema); s != nil {
		return format.QuoteIdent(s.Name) + "." + format.QuoteIdent(r.Name)
	}
	return format.QuoteIdent(r.Name)
}

func (n plainNames) Type(t *types.Type, mod int32) string {
	elem := t
	if t.IsArray() {
		elem = t.Elem
	}
	if s := n.b.Catalog.Schema(elem.Schema); s != nil && elem.Schema != types.PgCatalog {
		return format.QuoteIdent(s.Name) + "." + format.TypeName(t, mod)
	}
	return format.TypeName(t, mod)
}

func (n plainNames) Operator(oid types.OID) string {
	if op := n.b.Functions.Operator(oid); op != nil && op.Schema != types.PgCatalog {
		return "OPERATOR(" + format.QuoteIdent(n.b.Catalog.Schema(op.Schema).Name) + "." + op.Name + ")"
	} else if op != nil {
		return op.Name
	}
	return "?"
}

func (n plainNames) Collation(oid types.OID) string { return format.QuoteIdent(n.b.CollationName(oid)) }

func (n plainNames) Function(f *function.Func) string {
	if f.Schema == types.PgCatalog && !f.HiddenBy(n.b.LookupFunctions(f.Name)) {
		return format.QuoteIdent(f.Name)
	}
	return format.QuoteIdent(n.b.Catalog.Schema(f.Schema).Name) + "." + format.QuoteIdent(f.Name)
}

func (n plainNames) Format() *format.Context { return nil }

// DefaultAs returns a column's default cast to its new type, after removing the implicit casts to the old one.
func (b *Binder) DefaultAs(col *desc.Column, to *types.Type, mod int32) (stored string, err error) {
	if col.Default == "" || col.Generated {
		return col.Default, nil
	}
	old, err := b.Stored(col.Default, nil)
	if err != nil {
		return "", err
	}
	for under := expr.ImplicitCastArg(old); under != nil; under = expr.ImplicitCastArg(old) {
		old = under
	}
	if !b.CanCoerce(old.Type(), to, types.Assignment) {
		return "", pgerr.Newf(pgerr.DatatypeMismatch, "default for column \"%s\" cannot be cast automatically to type %s", col.Name, b.FormatType(to))
	}
	if old, err = b.Coerce(old, to, mod, types.Assignment, -1); err != nil {
		return "", err
	}
	return deparse.Stored(old, func(expr.ColumnID) (int16, bool) { return 0, false })
}
