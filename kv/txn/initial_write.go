package txn

import (
	"bytes"
	"cmp"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
)

var _ kv.InitialWriter = (*txn)(nil)

// BeginInitialWrite implements kv.InitialWriter. The separating timestamp is the last provisional one of the
// transaction's runs. Another transaction's version can be stored below it only if it was committed since the storage
// was found empty, or belongs to a run that is still in progress.
func (t *txn) BeginInitialWrite(id kv.StorageID) func() (kv.Timestamp, error) {
	pipeline, span := t.db().pipeline, id.Span()
	version, _ := pipeline.Validity(id)
	if t.awaitSpill() != nil || !t.findEmpty(&bulkStorage{prefix: span.Start}) {
		return nil
	}
	return func() (kv.Timestamp, error) {
		if !t.db().store.RoomForRun() {
			return 0, nil
		}
		if err := cmp.Or(t.spill(), t.awaitSpill()); err != nil || len(t.runs) == 0 {
			return 0, err
		}
		since := t.runs[len(t.runs)-1].entry.Last
		overlaps := func(s kv.Span) bool {
			return bytes.Compare(s.Start, span.End) < 0 && bytes.Compare(span.Start, s.End) < 0
		}
		if slices.ContainsFunc(pipeline.Runs.List(), func(e mvcc.RunEntry) bool { // a run has no spans until it is written
			return e.State == mvcc.InProgress && e.Owner != t.owner() && e.First <= since && (e.Spans == nil || slices.ContainsFunc(e.Spans, overlaps))
		}) {
			return 0, nil
		}
		if now, _ := pipeline.Validity(id); now != version { // this also catches a run that committed before the check above
			return 0, nil
		}
		return since, nil
	}
}
