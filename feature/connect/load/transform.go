package load

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// transformer evaluates the transform for each record by a lateral join, and inserts the result. So no record can influence the rows of
// another, and each row is known by its record.
type transformer struct {
	output window
	insert func() (int64, error)

	fruitful          []bool // by row of the batch: the transform has returned a row for it
	records           int64  // how many are
	produced, written int64
}

// errAmbiguous has a batch bisected, because triggers have skipped rows whose records may have others.
var errAmbiguous = pgerr.New(pgerr.CardinalityViolation, "the filtered records of a batch are not known")

// numbered is a window whose first column is the number of the row.
type numbered struct{ window }

func (w *numbered) Next(out []*vector.Vector, limit int) (int, error) {
	copy(vector.Of[int32](out[0]), w.rows[:min(limit, len(w.rows))])
	return w.window.Next(out[1:], limit)
}

func (l *Loader) prepareTransform(op record.Op, columns []format.Column) (writer, error) {
	query, err := l.lateralQuery(columns)
	if err != nil {
		return nil, err
	}
	t := &transformer{}
	query.Batches = t.write
	query.Columns = func(fields []types.Field) (err error) {
		if t.insert == nil {
			t.insert, err = l.prepareInsert(op, &ext.Input{Name: "batch", Columns: fields[1:], Scan: func() function.Rows { return new(t.output) }}, nil)
		}
		return err
	}
	run, err := l.s.Prepare(query)
	return func() (Written, error) { return t.run(run, l.window.rows) }, err
}

func (t *transformer) run(query func() (int64, error), rows []int32) (Written, error) {
	t.fruitful, t.records, t.produced, t.written = make([]bool, slices.Max(rows)+1), 0, 0, 0
	if _, err := query(); err != nil {
		return Written{}, err
	}
	if 1 < t.written && t.written < t.produced && 1 < t.records && t.records < t.produced {
		return Written{}, errAmbiguous
	}
	return Written{Rows: t.written, Filtered: int64(len(rows)) - min(t.records, t.written)}, nil
}

func (t *transformer) write(b *vector.Batch) error {
	t.output = window{b.Cols[1:], b.Selection(nil)}
	for _, row := range t.output.rows {
		if number := vector.Of[int32](b.Cols[0])[b.Cols[0].Index(int(row))]; !t.fruitful[number] {
			t.fruitful[number] = true
			t.records++
		}
	}
	n, err := t.insert()
	t.produced, t.written = t.produced+int64(b.Rows()), t.written+n
	return err
}

// lateralQuery returns the query for the transform's rows, each preceded by the number of its record.
func (l *Loader) lateralQuery(columns []format.Column) (ext.Query, error) {
	_, names, err := l.source(columns)
	if err != nil {
		return ext.Query{}, err
	}
	snapshot, err := l.s.Catalog()
	if err != nil {
		return ext.Query{}, err
	}
	in := &ext.Input{Name: "#records", Columns: []types.Field{{Name: "#", Type: types.Int4, Mod: -1}},
		Scan: func() function.Rows { return &numbered{l.window} }}
	var fields []safesql.SQL
	for i, c := range columns {
		hidden := "#" + strconv.Itoa(i)
		in.Columns = append(in.Columns, types.Field{Name: hidden, Type: c.Type, Mod: c.Mod})
		fields = append(fields, safesql.Format("%s AS %s", safesql.Ident(hidden), safesql.Ident(c.Name)))
	}
	results, literals := []safesql.SQL{safesql.Ident("#")}, literalColumns(l.Transform)
	for _, name := range names {
		value := safesql.Qualified("q", name)
		if _, c := l.Target.Column(name); slices.Contains(literals, name) {
			value = safesql.Format("%s::%s", value, l.typeName(snapshot.Type(c.Type).Undomained()))
		}
		results = append(results, value)
	}
	return ext.Query{UserSQL: true, Input: in, SQL: safesql.Format(
		"SELECT %s FROM \"#records\", LATERAL (WITH batch AS NOT MATERIALIZED (SELECT %s) SELECT * FROM (%s\n) q) q",
		safesql.Join(results, ", "), safesql.Join(fields, ", "), safesql.Unchecked(strings.TrimRight(l.Transform, "; \t\r\n"))).String()}, nil
}

// literalColumns returns the columns of a query that are untyped literals. As in INSERT, they take the target's types.
func literalColumns(query string) (names []string) {
	statements, _ := parser.Parse(query) // it has been checked
	for _, s := range statements {
		for _, target := range s.Node.GetSelectStmt().GetTargetList() {
			if c := target.GetResTarget().GetVal().GetAConst(); c.GetIsnull() || c.GetSval() != nil {
				names = append(names, target.GetResTarget().GetName())
			}
		}
	}
	return names
}
