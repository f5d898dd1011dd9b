package exthost

import (
	"errors"
	"slices"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// OpenFunction opens a table function. columns are those that the query was bound with, or nil during binding.
func OpenFunction(f *ext.TableFunction, s ext.Session, args ext.Row, columns []types.Field) (format.Table, error) {
	table, err := f.Open(s, args)
	if err != nil || columns == nil {
		return table, err
	}
	p := projected{Table: table}
	for _, want := range columns {
		i := slices.IndexFunc(table.Columns(), func(c format.Column) bool { return c.Name == want.Name && c.Type.OID == want.Type.OID })
		if i < 0 {
			return nil, errors.Join(pgerr.Newf(pgerr.DatatypeMismatch, "function has no column \"%s\" of type %s", want.Name, want.Type.Name), table.Close())
		}
		p.positions, p.columns = append(p.positions, i), append(p.columns, table.Columns()[i])
	}
	return p, nil
}

// projected is some columns of a table.
type projected struct {
	format.Table
	positions []int
	columns   []format.Column
}

func (p projected) Columns() []format.Column { return p.columns }

func (p projected) Read(part int, columns []int, conditions []format.Condition) (format.Rows, error) {
	positions := make([]int, len(columns))
	for i, c := range columns {
		positions[i] = p.positions[c]
	}
	conditions = slices.Clone(conditions)
	for i, c := range conditions {
		conditions[i].Column = p.positions[c.Column]
	}
	return p.Table.Read(part, positions, conditions)
}
