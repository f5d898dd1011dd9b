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
	for _, o := range left {
		l.Describe(o.batch.Columns)
		if err := l.rejectRow(&o.batch, 0, o.cause); err != nil {
			return err
		}
	}
	return l.Flush()
}

func (o *orphans) take() (list []orphan) {
	list, o.list, o.bytes = o.list, nil, 0
	return list
}
