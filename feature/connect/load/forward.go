package load

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// maxPasses bounds how often an orphan is tried.
const maxPasses = 64

// orphan is a row that refers to another one of the target, which may still follow.
type orphan struct {
	batch Batch // a copy of the row alone
	cause *pgerr.Error
}

// orphans wait for the end of a file or COPY, or otherwise of their batch.
type orphans struct {
	list      []orphan
	bytes     int
	untilDone bool // the caller of write calls Settle
}

// awaitsParent reports whether a row has failed as an orphan, and may be written out of order.
func (l *Loader) awaitsParent(b *Batch, e *pgerr.Error) bool {
	if e.Code != pgerr.ForeignKeyViolation || b.Op != record.Insert || l.Write != nil {
		return false
	}
	for _, k := range l.Target.ForeignKeys {
		if k.Name == e.Constraint {
			return k.Target == l.Target.OID
		}
	}
	return false
}

func (o *orphans) add(b *Batch, row int32, cause *pgerr.Error) {
	origin := b.Origin(int(row))
	origin.Text = strings.Clone(origin.Text)
	one := Batch{Op: b.Op, Columns: b.Columns, Rows: []int32{0}, Origin: func(int) format.Origin { return origin }, optional: b.optional}
	for i, v := range b.Values {
		one.Values = append(one.Values, vector.New(v.Type, 1))
		one.Values[i].Gather(0, v, []int32{row})
	}
	o.list, o.bytes = append(o.list, orphan{one, cause}), o.bytes+700+200*len(b.Values)+2*len(origin.Text)
}

// Unsettled reports whether some rows wait for later ones to which they refer.
func (l *Loader) Unsettled() bool { return l.orphans.list != nil }

// Settle loads or rejects those rows, and calls Flush.
func (l *Loader) Settle() error {
	if l.Unsettled() && (l.Errors != nil || l.dryRun) {
		defer l.node.enter(l.s, l.Target.OID)()
	}
	return l.settleOrphans()
}

func (l *Loader) settleOrphans() error {
	for pass, before := 0, 0; pass < maxPasses && len(l.orphans.list) != before; pass++ {
		before = len(l.orphans.list)
		for _, o := range slices.Backward(l.orphans.take()) {
			l.Describe(o.batch.Columns)
			run, err := l.writer(&o.batch)
			if err == nil {
				err = l.bisect(run, &o.batch, o.batch.Rows)
			}
			if err != nil {
				return err
			}
		}
	}
	left := l.orphans.take()
	slices.SortFunc(left, func(a, b orphan) int { return cmp.Compare(a.batch.Origin(0).Line, b.batch.Origin(0).Line) })
	left, err := l.loadCycles(left)
	if err != nil {
		return err
	}
	for _, o := range left {
		l.Describe(o.batch.Columns)
		if err := l.rejectRow(&o.batch, 0, o.cause); err != nil {
			return err
		}
	}
	return l.Flush()
}

// loadCycles writes the orphans that refer to each other in one statement, and returns the rest. Each attempt that fails names a
// missing key, whose rows the next one leaves out.
func (l *Loader) loadCycles(list []orphan) (rest []orphan, _ error) {
	if len(list) < 2 {
		return list, nil
	}
	b := mergeOrphans(list)
	l.Describe(b.Columns)
	run, err := l.writer(&b)
	if err != nil {
		return nil, err
	}
	for pass, before := 0, 0; pass < maxPasses && len(b.Rows) > 1 && len(b.Rows) != before; pass++ {
		written, err := l.attempt(run, &b, b.Rows)
		if err == nil {
			for i, o := range list {
				if _, loaded := slices.BinarySearch(b.Rows, int32(i)); !loaded {
					rest = append(rest, o)
				}
			}
			return rest, l.account(&b, b.Rows, written)
		}
		e := pgerr.Of(err)
		if before = len(b.Rows); !causedByRow(e) {
			return nil, err
		}
		b.Rows = slices.DeleteFunc(b.Rows, func(row int32) bool { return list[row].cause.Detail == e.Detail })
	}
	return list, nil
}

// mergeOrphans returns a batch of those with the same columns as the first. Its rows are their indexes.
func mergeOrphans(list []orphan) Batch {
	b := list[0].batch
	b.Values, b.Rows, b.Origin = nil, nil, func(row int) format.Origin { return list[row].batch.Origin(0) }
	for _, v := range list[0].batch.Values {
		b.Values = append(b.Values, vector.New(v.Type, len(list)))
	}
	for i, o := range list {
		if slices.Equal(o.batch.Columns, b.Columns) && slices.Equal(o.batch.optional, b.optional) {
			b.Rows = append(b.Rows, int32(i))
			for k, v := range o.batch.Values {
				b.Values[k].Gather(i, v, o.batch.Rows)
			}
		}
	}
	return b
}

func (o *orphans) take() (list []orphan) {
	list, o.list, o.bytes = o.list, nil, 0
	return list
}
