package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Whole-row references in checks, indexes, partition keys and trigger conditions (see token.HasWholeRow).

// storedWholeRow expands such a reference over the columns that the expression is bound to. It returns nil for any other name.
func (b *Binder) storedWholeRow(s *scope, name string) (expr.Expr, error) {
	offset, ok := token.Column.Read(name)
	if !ok || offset%desc.OldColumn != 0 || len(s.items) != 1 {
		return nil, nil
	}
	item, row := s.items[0], &expr.Row{Typing: expr.Of(types.Record), Whole: true}
	if len(item.cols) == 0 {
		return row, nil
	}
	table := b.Catalog.Relation(item.cols[0].Of)
	if table == nil {
		return nil, pgerr.Internal("whole-row reference without a table")
	}
	for i := range table.Columns {
		if !table.Columns[i].InRowType() {
			continue
		}
		at := slices.IndexFunc(item.cols, func(c logical.Col) bool { return int(c.Number) == int(offset)+i+1 })
		if at < 0 {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" does not exist", table.Columns[i].Name)
		}
		row.Fields, row.Names = append(row.Fields, b.columnExpr(s, s, item, &item.cols[at])), append(row.Names, table.Columns[i].Name)
	}
	row.Item = table.Name
	b.typeWholeRow(row, table)
	return row, nil
}

// typeWholeRow gives a row its table's row type. It stays a record while a statement creates the table or changes its columns.
func (ct *columnTable) typeWholeRow(row *expr.Row, table *desc.Relation) {
	if table == nil {
		return
	}
	t := ct.Catalog.Type(table.RowType)
	if t != nil && slices.EqualFunc(t.Fields, row.Fields, func(f types.Field, e expr.Expr) bool { return f.Type.OID == e.Type().OID }) {
		row.Typing = expr.Of(t)
	}
}

// rowByName converts a stored whole-row reference to another row type by column name. That is the type of the table from which
// the expression was inherited or copied, which need not be a parent any more.
func (co *coercer) rowByName(row *expr.Row, target *types.Type, form expr.Form) (expr.Expr, error) {
	out := &expr.Row{Typing: expr.Of(target), Form: form, Of: row}
	for _, f := range target.Fields {
		var field expr.Expr = expr.NullConst(types.Unknown)
		if at := fieldNamed(row.T.BaseType(), f.Name); at >= 0 && at < len(row.Fields) {
			field = row.Fields[at]
		}
		field, err := co.Coerce(field, f.Type, f.Mod, types.Explicit, -1)
		if err != nil {
			return nil, err
		}
		out.Fields, out.Names = append(out.Fields, field), append(out.Names, f.Name)
	}
	return out, nil
}

// HasWholeRow reports whether an expression contains a whole-row reference.
func HasWholeRow(e expr.Expr) bool {
	return expr.Contains(e, func(e expr.Expr) bool {
		r, ok := e.(*expr.Row)
		return ok && r.Whole
	})
}
