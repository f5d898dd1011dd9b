package apply

import (
	"slices"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/types/safesql"
)

// rangeRows is about how many rows of both sides a range has, and maxRanges how many differences are listed.
const rangeRows, maxRanges = 2000, 100

// Comparison is the result of Compare.
type Comparison struct {
	SourceRows, TargetRows int64
	// Unfit counts the source's rows whose values do not fit the target's types.
	Unfit       int64
	Differences []Range
}

// Equal reports whether the target has exactly the source's rows.
func (c Comparison) Equal() bool { return c.Unfit == 0 && c.Differences == nil }

// Range is a range of keys, including both ends. They are empty if the table has no key.
type Range struct {
	From       string `json:"from,omitempty"`
	To         string `json:"to,omitempty"`
	SourceRows int64  `json:"source_rows"`
	TargetRows int64  `json:"target_rows"`
	checksum   int64  // the sum of the source's row hashes, less that of the target's
}

// Compare transforms the rows of a table and compares them with its target, by checksums over key ranges. It writes nothing, and the
// table cannot be used afterwards.
func (a *Applier) Compare(source *record.Table, next Rows) (c Comparison, err error) {
	t := a.tables[source.Index]
	if err := t.describe(source); err != nil {
		return c, err
	}
	scope, err := t.scope()
	if err != nil {
		return c, err
	}
	var hashes spool
	defer hashes.close()
	var columns []string
	l := t.Loader
	l.Tolerant, l.Errors, l.NewColumns = true, nil, load.Ignore
	l.Write = func(b *load.Batch, selected []int32, input *ext.Input) (w load.Written, err error) {
		var some spool // a statement that fails may have returned rows
		defer some.close()
		in := changesOf(b, selected, input).rows
		if _, err = t.run(t.hashes(t.project(t.mapping.query, columns, t.written(in)), columns), in, &some); err == nil {
			w.Rows, err = t.run(safesql.Text("SELECT * FROM batch"), some.rows(), &hashes)
		}
		return w, err
	}
	err = next.each(func(records []record.Record) error {
		if columns == nil {
			columns = t.compared(records[0].Fields)
		}
		return l.Records(t.Declared, records)
	})
	if err != nil {
		return c, err
	} else if columns == nil {
		columns = t.compared(nil)
	}
	c.Unfit = l.Rejected
	return c, t.sumRanges(&c, &hashes, t.hashes(safesql.Format("SELECT %s FROM %s t WHERE %s", safesql.Idents(columns), t.name, scope), columns))
}

// compared returns the target's columns that the source fills, given one of its rows.
func (t *table) compared(fields []record.Field) (names []string) {
	for _, c := range t.Loader.Target.Columns {
		filled := format.Find(t.mapping.written, c.Name) >= 0 || slices.Contains(t.rangeKey(), c.Name) || t.Loader.Transform == "" && field(fields, c.Name) != nil
		if filled && !c.Dropped && !c.Generated {
			names = append(names, c.Name)
		}
	}
	return names
}

func (t *table) rangeKey() []string {
	if t.mapping.method == insertOnly || t.generatesKey() {
		return nil
	}
	return t.mapping.key
}

// hashes returns a query for the hashes and keys of another query's rows.
func (t *table) hashes(query safesql.SQL, columns []string) safesql.SQL {
	list := []safesql.SQL{safesql.Format(`pg_catalog.hashtextextended(%s, 0) AS "row hash"`, image("q", columns))}
	return safesql.Format("SELECT %s FROM (%s) q", safesql.Join(append(list, safesql.Map(t.rangeKey(), safesql.Ident)...), ", "), query)
}

// sumRanges reads the hashes of both sides in key order.
func (t *table) sumRanges(c *Comparison, source *spool, target safesql.SQL) error {
	var in rows
	both := safesql.Format(`SELECT false AS "in source", * FROM (%s) q`, target)
	if source.stored != nil {
		in, both = source.rows(), safesql.Format("%s UNION ALL SELECT true, * FROM batch", both)
	}
	sql := safesql.Format(`SELECT '', "row hash", "in source" FROM (%s) q`, both)
	if key := t.rangeKey(); key != nil {
		sql = safesql.Format(`SELECT %s AS "row key", "row hash", "in source" FROM (%s) q ORDER BY %s`, image("q", key), both, safesql.Idents(key))
	}
	var r Range
	q := t.query(sql, in)
	q.Each = func(row ext.Row) error {
		if n := r.SourceRows + r.TargetRows; n == 0 || n >= rangeRows && row.Text(0) != r.To {
			c.add(r)
			r = Range{From: row.Text(0)}
		}
		if r.To = row.Text(0); row.Bool(2) {
			r.SourceRows, r.checksum = r.SourceRows+1, r.checksum+row.Int(1)
		} else {
			r.TargetRows, r.checksum = r.TargetRows+1, r.checksum-row.Int(1)
		}
		return nil
	}
	_, err := t.s.Run(q)
	c.add(r)
	return err
}

func (c *Comparison) add(r Range) {
	c.SourceRows, c.TargetRows = c.SourceRows+r.SourceRows, c.TargetRows+r.TargetRows
	if (r.checksum != 0 || r.SourceRows != r.TargetRows) && len(c.Differences) < maxRanges {
		c.Differences = append(c.Differences, r)
	}
}
