package exthost

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// ViewOf returns the built-in view whose rows a table function such as "datapunk.nodes" yields, or nil.
func ViewOf(function string) *ext.View {
	if name, ok := strings.CutPrefix(function, catalog.BuiltinName+"."); ok {
		return ext.FindView(name)
	}
	return nil
}

// OpenView returns a built-in view as a table of one part.
func OpenView(view *ext.View, s ext.Session, style *pgformat.Context) format.Table {
	return viewTable{view, s, style}
}

type viewTable struct {
	view  *ext.View
	s     ext.Session
	style *pgformat.Context
}

func (t viewTable) Columns() []format.Column {
	return sliceutil.Map(t.view.Columns, func(c ext.Column) format.Column { return format.Column{Name: c.Name, Type: c.Type, Mod: -1} })
}

func (viewTable) Rows() float64 { return 0 }
func (viewTable) Parts() int    { return 1 }
func (viewTable) Close() error  { return nil }

func (t viewTable) Read(_ int, columns []int, _ []format.Condition) (format.Rows, error) {
	rows, err := t.view.Rows(t.s, func(name string) bool {
		return slices.ContainsFunc(columns, func(c int) bool { return t.view.Columns[c].Name == name })
	})
	return &viewRows{t, columns, rows}, err
}

type viewRows struct {
	table   viewTable
	columns []int
	rest    []ext.Row
}

func (r *viewRows) Next(out []*vector.Vector, limit int) (int, error) {
	n, view := min(limit, len(r.rest)), r.table.view
	for i, row := range r.rest[:n] {
		if len(row) != len(view.Columns) {
			return 0, pgerr.Newf(pgerr.DatatypeMismatch, "view %s returned %d values for %d columns", view.Name, len(row), len(view.Columns))
		}
		for k, c := range r.columns {
			if err := ext.SetValue(r.table.style, out[k], i, row[c]); err != nil {
				return 0, err
			}
		}
	}
	r.rest = r.rest[n:]
	return n, nil
}

func (*viewRows) Close() {}
