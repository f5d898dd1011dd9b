package apply

import (
	"fmt"
	"slices"

	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// rows are the content of the relation "batch" for one statement.
type rows struct {
	columns []types.Field
	count   int
	scan    func() function.Rows
}

func (r rows) names() []string {
	return sliceutil.Map(r.columns, func(c types.Field) string { return c.Name })
}

// limited returns the relation with a LIMIT that tells the planner its size, roughly enough for plans to be reused.
func (r rows) limited() safesql.SQL {
	limit := 1
	for limit < r.count {
		limit *= 8
	}
	return safesql.Format("(TABLE batch LIMIT %s)", safesql.Int(int64(limit)))
}

// spool collects rows, on disk if they are many.
type spool struct {
	columns []types.Field
	stored  *spill.Rows // nil before the first statement
}

func (s *spool) start(space *spill.Space, columns []types.Field) {
	if s.stored == nil {
		s.columns, s.stored = slices.Clone(columns), space.NewRows(spill.Kept, typesOf(columns))
	}
}

func (s *spool) close() {
	if s.stored != nil {
		s.stored.Close()
	}
	s.stored = nil
}

func (s *spool) rows() rows { return rowsOf(s.columns, s.stored) }

func typesOf(columns []types.Field) []*types.Type {
	return sliceutil.Map(columns, func(c types.Field) *types.Type { return c.Type })
}

func rowsOf(columns []types.Field, stored *spill.Rows) rows {
	return rows{columns, stored.Len(), func() function.Rows { return reader{stored.Scan()} }}
}

type reader struct{ scan *spill.Scan }

func (r reader) Next(out []*vector.Vector, limit int) (int, error) {
	b, err := r.scan.Next(limit)
	if b == nil {
		return 0, err
	}
	for k := range min(len(out), len(b.Cols)) {
		out[k].Gather(0, b.Cols[k], b.Sel)
	}
	return len(b.Sel), nil
}

// oldName is that of the ith column of the old row in a pair.
func oldName(i int) string { return fmt.Sprint("datapunk old ", i) }

// pair joins one new row with one old row, whose columns it renames.
func pair(fresh, old rows) (rows, error) {
	columns := slices.Concat(fresh.columns, old.columns)
	for i := range old.columns {
		columns[len(fresh.columns)+i].Name = oldName(i)
	}
	both := vector.NewBatch(typesOf(columns), 1)
	both.N = 1
	_, err := fresh.scan().Next(both.Cols[:len(fresh.columns)], 1)
	if err == nil {
		_, err = old.scan().Next(both.Cols[len(fresh.columns):], 1)
	}
	return rowsOf(columns, spill.RowsOf(both)), err
}

// statements are the prepared statements of a table.
type statements struct {
	prepared map[string]func() (int64, error)
	input    rows
	output   *spool
}

// run runs a statement over some rows, and adds its result to out unless that is nil.
func (t *table) run(sql safesql.SQL, in rows, out *spool) (n int64, err error) {
	const maxStatements = 64
	s, key := &t.statements, []byte(sql.String())
	for _, c := range in.columns {
		key = append(append(key, 0), c.Name...)
	}
	run := s.prepared[string(key)]
	if run == nil {
		q := t.query(sql, rows{columns: in.columns, scan: func() function.Rows { return s.input.scan() }})
		if out != nil {
			q.Columns = func(columns []types.Field) error { s.output.start(t.space, columns); return nil }
			q.Batches = func(b *vector.Batch) error {
				return s.output.stored.Add(b.Cols[:len(s.output.columns)], b.Selection(nil))
			}
		}
		if run, err = t.s.Prepare(q); err != nil {
			return 0, err
		}
		if len(s.prepared)%maxStatements == 0 {
			s.prepared = map[string]func() (int64, error){}
		}
		s.prepared[string(key)] = run
	}
	s.input, s.output = in, out
	return run()
}

func (t *table) query(sql safesql.SQL, in rows) ext.Query {
	return ext.Query{SQL: sql.String(), UserSQL: t.Loader.Transform != "", Input: &ext.Input{Name: "batch", Columns: in.columns, Scan: in.scan}}
}

// cast converts a value to the type of a column of the target, without a domain's constraints. A string that is too long stays so,
// since an assignment refuses it.
func (t *table) cast(value safesql.SQL, column string) safesql.SQL {
	_, c := t.Loader.Target.Column(column)
	base, mod := t.catalog.Type(c.Type), c.Mod
	for ; base.Kind == types.Domain; base = base.Base {
		mod = max(mod, base.BaseMod)
	}
	plain := safesql.Format("%s::%s", value, safesql.Qualified(t.catalog.Schema(base.Schema).Name, base.Name))
	if base.Schema != types.PgCatalog || mod < 0 || base == types.Varchar {
		return plain
	}
	sized := safesql.Format("%s::%s", value, safesql.Unchecked(pgformat.TypeName(base, mod)))
	if base.IsArray() {
		base = base.Elem
	}
	if base.Category != 'S' && base.Category != 'V' {
		return sized
	}
	return safesql.Format("CASE WHEN %[1]s = %[2]s THEN %[1]s ELSE %[2]s END", sized, plain)
}

// project returns a query for columns of another query in the target's types. Those that are not available are null.
func (t *table) project(query safesql.SQL, columns, available []string) safesql.SQL {
	return safesql.Format("SELECT %s FROM %s q", safesql.Join(safesql.Map(columns, func(name string) safesql.SQL {
		value := safesql.Text("NULL")
		if format.Find(available, name) >= 0 {
			value = safesql.Qualified("q", name)
		}
		return safesql.Format("%s AS %s", t.cast(value, name), safesql.Ident(name))
	}), ", "), query)
}

// equal is the condition that two relations agree in some columns.
func equal(a, b string, columns []string) safesql.SQL {
	return safesql.Join(safesql.Map(columns, func(name string) safesql.SQL {
		return safesql.Format("%s = %s", safesql.Qualified(a, name), safesql.Qualified(b, name))
	}), " AND ")
}

// image is the text of some columns of a relation, by which values of any type can be compared.
func image(relation string, columns []string) safesql.SQL {
	return safesql.Format(`ROW(%s)::pg_catalog.text COLLATE pg_catalog."C"`,
		safesql.Join(safesql.Map(columns, func(name string) safesql.SQL { return safesql.Qualified(relation, name) }), ", "))
}

// assignments set columns from the relation b.
func assignments(columns []string) safesql.SQL {
	return safesql.Join(safesql.Map(columns, func(name string) safesql.SQL {
		return safesql.Format("%s = %s", safesql.Ident(name), safesql.Qualified("b", name))
	}), ", ")
}

func without(names, removed []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(removed, name) })
}
