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

// transformer evaluates the transform for each record by itself, and inserts the result. So no record can influence the rows of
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
	query, err := l.numberedQuery(columns)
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

// numberedQuery returns the query for the transform's rows, each preceded by the number of its record.
func (l *Loader) numberedQuery(columns []format.Column) (ext.Query, error) {
	results, err := l.resultList(columns)
	if err != nil {
		return ext.Query{}, err
	}
	q, text := ext.Query{UserSQL: true, Input: l.input(columns)}, strings.TrimRight(l.Transform, "; \t\r\n")
	q.Input.Columns = slices.Insert(q.Input.Columns, 0, types.Field{Name: "#record", Type: types.Int4, Mod: -1})
	q.Input.Scan = func() function.Rows { return &numbered{l.window} }
	if rowwise(text) {
		q.SQL = safesql.Format("SELECT \"#number\"%s FROM (SELECT \"#record\" AS \"#number\", %s\n) q",
			results, safesql.Unchecked(selectKeyword.ReplaceAllString(text, ""))).String()
		l.window = window{}
		if err := l.s.Try(func() error { _, err := l.s.Run(q); return err }); err == nil || pgerr.Of(err).Code[:2] != "42" {
			return q, err
		}
	}
	var fields []safesql.SQL
	for i, c := range columns {
		hidden := "#" + strconv.Itoa(i)
		q.Input.Columns[i+1].Name, fields = hidden, append(fields, safesql.Format("%s AS %s", safesql.Ident(hidden), safesql.Ident(c.Name)))
	}
	q.Input.Name = "#records"
	q.SQL = safesql.Format("SELECT \"#record\"%s FROM \"#records\", LATERAL (WITH batch AS NOT MATERIALIZED (SELECT %s) SELECT * FROM (%s\n) q) q",
		results, safesql.Join(fields, ", "), safesql.Unchecked(text)).String()
	return q, nil
}

// resultList returns the rest of a select list with the columns of the transform, as a subquery q.
func (l *Loader) resultList(columns []format.Column) (list safesql.SQL, err error) {
	_, names, err := l.source(columns)
	if err != nil {
		return list, err
	}
	snapshot, err := l.s.Catalog()
	if err != nil {
		return list, err
	}
	literals := literalColumns(l.Transform)
	return safesql.Join(safesql.Map(names, func(name string) safesql.SQL {
		if _, c := l.Target.Column(name); slices.Contains(literals, name) {
			return safesql.Format(", q.%s::%s", safesql.Ident(name), l.typeName(snapshot.Type(c.Type).BaseType()))
		}
		return safesql.Format(", q.%s", safesql.Ident(name))
	}), ""), nil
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
