package load

import (
	"encoding/binary"
	"fmt"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// window is the rows that the relation "batch" has for the next statement. It implements function.Rows.
type window struct {
	values []*vector.Vector
	rows   []int32
}

func (w *window) Next(out []*vector.Vector, limit int) (int, error) {
	n := min(limit, len(w.rows))
	for k := 0; n > 0 && k < min(len(out), len(w.values)); k++ {
		out[k].Gather(0, w.values[k], w.rows[:n])
	}
	w.rows = w.rows[n:]
	return n, nil
}

func (l *Loader) input(columns []format.Column) *ext.Input {
	in := &ext.Input{Name: "batch", Scan: func() function.Rows { return new(l.window) }}
	in.Columns = sliceutil.Map(columns, func(c format.Column) types.Field { return types.Field{Name: c.Name, Type: c.Type, Mod: c.Mod} })
	return in
}

// statement returns the prepared statement for batches like b.
func (l *Loader) statement(b *Batch) (run writer, err error) {
	const maxStatements = 64
	key := fmt.Append(nil, b.Op, b.optional)
	for _, c := range b.Columns {
		key = binary.BigEndian.AppendUint64(append(append(key, c.Name...), 0), uint64(c.Type.OID)<<32|uint64(uint32(c.Mod)))
	}
	switch run = l.statements[string(key)]; {
	case run != nil:
		return run, nil
	case l.Transform != "":
		run, err = l.prepareTransform(b.Op, b.Columns)
	default:
		run, err = l.prepareDirect(b)
	}
	if err != nil {
		return nil, err
	}
	if len(l.statements) == maxStatements {
		clear(l.statements)
	}
	l.statements[string(key)] = run
	return run, nil
}

// Store is for Options.Write. It inserts or upserts the rows of that call, through the transform.
func (l *Loader) Store(b *Batch, op record.Op) (Written, error) {
	changed, current := *b, l.window
	changed.Op = op
	run, err := l.statement(&changed)
	if err != nil {
		return Written{}, err
	}
	l.window = current
	return run()
}

// Skip accounts for postponed records that later ones have replaced.
func (l *Loader) Skip(records int64) { l.Add(Ledger{Read: records, Filtered: records}) }

// Source returns the query over "batch" for the rows to write, and the names of its columns.
func (l *Loader) Source(columns []format.Column) (safesql.SQL, []string, error) {
	query, names, err := l.source(columns)
	if l.Transform != "" && !rowwise(strings.TrimRight(l.Transform, "; \t\r\n")) { // it sees one record at a time, as in Store
		return safesql.Format(`(SELECT q.* FROM batch "#record", LATERAL (WITH batch AS NOT MATERIALIZED (SELECT "#record".*) SELECT * FROM %s q) q)`,
			safesql.Unchecked(query)), names, err
	}
	return safesql.Unchecked(query), names, err
}

// upsertKey returns the columns by which a row replaces another.
func (l *Loader) upsertKey() []string {
	if l.Key != nil {
		return l.Key
	}
	return PrimaryKey(l.Target)
}

// Check reports the errors that the transform has for any batch with the given columns.
func (l *Loader) Check(columns []format.Column) error {
	_, _, err := l.source(columns)
	return err
}

// source returns the query for the rows to write, and the names of its columns.
func (l *Loader) source(columns []format.Column) (query string, names []string, err error) {
	if l.Transform == "" {
		return "(TABLE batch)", format.Names(columns), nil
	}
	query, l.window = "("+safesql.Unchecked(strings.TrimRight(l.Transform, "; \t\r\n")).String()+"\n)", window{}
	_, err = l.s.Run(ext.Query{SQL: "SELECT * FROM " + query + " q LIMIT 0", Input: l.input(columns), Columns: func(fields []types.Field) error {
		for _, f := range fields {
			if n, _ := l.Target.Column(f.Name); n == 0 {
				return pgerr.Newf(pgerr.UndefinedColumn, "the transform returns a column \"%s\", which \"%s\" does not have", f.Name, l.Target.Name).
					WithHint("Columns are matched by name. Use AS.")
			}
			names = append(names, f.Name)
		}
		return nil
	}})
	return query, names, err
}

// PrimaryKey returns the names of the columns of a table's primary key, or nil.
func PrimaryKey(table *desc.Relation) (names []string) {
	for _, u := range table.Uniques {
		for i := 0; u.Primary && i < len(u.Columns); i++ {
			names = append(names, table.Columns[u.Columns[i]-1].Name)
		}
	}
	return names
}
