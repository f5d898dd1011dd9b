package session

import (
	"context"
	"slices"

	"datapunk/ingest/format"
	"datapunk/types/vector"
)

// ownViews tell of what PostgreSQL does not have. They are in no catalog, so that dumps and tools find there what they expect: the
// binder takes their names as it does those of functions that read files, unless the user has such a relation.
var ownViews map[string]*ownView

func init() {
	ownViews = map[string]*ownView{"datapunk.segments": &segmentsView, "datapunk.corruption": &corruptionView,
		"datapunk.nodes": nodesView(), "datapunk.quorum_status": quorumView()}
	ownViews["datapunk.health"], ownViews["datapunk.archive_status"] = healthView(), archiveView()
}

type ownView struct {
	columns []format.Column
	// rows adds the rows: int32, int64, string and nil as the columns lie. Columns that are not wanted may have any value.
	rows func(s *Session, ctx context.Context, wanted func(column string) bool, add func(row ...any)) error
}

// viewed is an own view as a format.Table of one part.
type viewed struct {
	*ownView
	s   *Session
	ctx context.Context
}

func (v viewed) Columns() []format.Column {
	list := slices.Clone(v.columns)
	for i := range list {
		list[i].Mod = -1
	}
	return list
}

func (viewed) Rows() float64 { return 0 }
func (viewed) Parts() int    { return 1 }
func (viewed) Close() error  { return nil }

func (v viewed) Read(_ int, columns []int, _ []format.Condition) (format.Rows, error) {
	out := &viewedRows{columns: columns}
	wanted := func(name string) bool {
		return slices.ContainsFunc(columns, func(c int) bool { return v.columns[c].Name == name })
	}
	return out, v.rows(v.s, v.ctx, wanted, func(row ...any) { out.rows = append(out.rows, row) })
}

type viewedRows struct {
	columns []int
	rows    [][]any
}

func (r *viewedRows) Next(out []*vector.Vector, max int) (int, error) {
	n := min(max, len(r.rows))
	for i, row := range r.rows[:n] {
		for k, c := range r.columns {
			switch x := row[c].(type) {
			case nil:
				out[k].SetNull(i)
			case int32:
				vector.Of[int32](out[k])[i] = x
			case int64:
				vector.Of[int64](out[k])[i] = x
			case string:
				out[k].SetString(i, x)
			}
		}
	}
	r.rows = r.rows[n:]
	return n, nil
}

func (*viewedRows) Close() {}
