package scan

import (
	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/planner/plan"
)

// A nested loop may look up thousands of short stretches of a primary key: the sales of one item after another. One of them is not worth
// the opening of a segment. But once they have cost enough, the scan takes the next ones from the segments, whose columns stay open.

// stretches is what a scan has read since its statement began to run, and where it reads now.
type stretches struct {
	execution   uint64
	opens, rows int
	decided     bool
	table       *column.Table
	scan        *column.Scan // nil: the rows are read
}

const (
	// Segments are thought of after so many stretches of so many rows in the mean, which are this share of the table.
	manyStretches, stretchRows, stretchShare = 16, 8, 1024
	// keyBytes is about what a row's key takes in a segment.
	keyBytes = 16
)

// byStretches has the stretch at hand read from segments, if the time has come.
func (s *Table) byStretches(t *column.Table) error {
	x := &s.stretches
	if x.execution != s.env.Execution {
		*x = stretches{execution: s.env.Execution}
	}
	if x.opens++; !x.decided && x.opens > manyStretches && x.rows >= stretchRows*x.opens && x.rows >= len(t.Segments)*column.Rows/stretchShare {
		x.decided = true
		// A SERIALIZABLE transaction would answer for the whole table, since all of it is looked through for changes.
		if s.env.Txn.Options().Isolation != kv.Serializable && t.Stays(keyBytes+plan.Width(s.node.Out)) {
			var err error
			if x.scan, err = column.NewLookup(s.env.Context, t, s.view(), s.table.Prefix); err != nil {
				return err
			}
			x.table = t
		}
	}
	if x.scan == nil {
		return nil
	}
	g := &s.segments
	g.close()
	g.table, g.scan, g.needles, g.bounds, g.worst, s.bitmaps = x.table, x.scan, nil, nil, nil, nil
	return nil
}
