package binlog

import (
	"context"
	"slices"

	"datapunk/ingest/mysqllex"
)

// TraceRenames returns the definitions at request.From with the names that their columns have at request.Until, and without the
// dropped ones. It ignores all other changes, so the result is only fit for Table.Succeeding.
func TraceRenames(ctx context.Context, config Config, request Request, tables []*Table) ([]*Table, error) {
	r, err := Open(ctx, config, Request{From: request.From, Until: request.Until, Consumer: request.Consumer})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	tables = slices.Clone(tables)
	r.onAlter = func(name mysqllex.Name, actions []mysqllex.Tokens) {
		for i, t := range tables {
			if fold := r.control.settings.fold; fold(t.Name) == fold(name) {
				tables[i] = t.withNames(actions)
			}
		}
	}
	for err == nil && !r.atEnd() {
		_, err = r.Next(ctx, 1)
	}
	return tables, err
}

// withNames renames and drops columns. All actions of a statement refer to the names before it.
func (t *Table) withNames(actions []mysqllex.Tokens) *Table {
	u := t.editable()
	for _, action := range actions {
		operand := columnOperand(action)
		i := t.Column(operand.Value(0))
		switch {
		case i < 0:
			continue
		case action.Is(0, "CHANGE"):
			u.Columns[i].Name = operand.Value(1)
		case action.Is(0, "RENAME") && action.Is(1, "COLUMN"):
			u.Columns[i].Name = operand.Value(2)
		case action.Is(0, "DROP") && len(operand.From(1).Skip("CASCADE", "RESTRICT")) == 0:
			u.Columns[i].Name = ""
		}
		if k := slices.Index(t.Key, t.Columns[i].Name); k >= 0 {
			u.Key[k] = u.Columns[i].Name
		}
	}
	u.Columns = slices.DeleteFunc(u.Columns, func(c Column) bool { return c.Name == "" })
	return u
}
