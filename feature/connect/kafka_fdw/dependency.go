package kafka_fdw

import (
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
)

// moment is when a change happened. A snapshot's rows, and the messages of some connectors, have only a timestamp.
type moment struct {
	position logPosition
	millis   int64
}

func (e *event) moment() moment { return moment{e.position, e.message.Timestamp.UnixMilli()} }

func (a moment) before(b moment) bool {
	if a.position.known() && b.position.known() {
		return a.position.compare(b.position) < 0
	}
	return a.millis < b.millis
}

// advance keeps the later position and the later timestamp.
func (a *moment) advance(b moment) {
	if a.millis = max(a.millis, b.millis); b.position.compare(a.position) > 0 {
		a.position = b.position
	}
}

// history has the latest of some changes of a table, and the latest of those whose effects on other tables the source's log omits.
type history struct{ change, deletion, keyUpdate moment }

func (h *history) add(e *event) {
	switch h.change.advance(e.moment()); {
	case e.Err != nil || e.Unchecked:
	case e.Op == record.Delete:
		h.deletion.advance(e.moment())
	case e.Old != nil:
		h.keyUpdate.advance(e.moment())
	}
}

// moments returns the parts that are stored with a position.
func (h *history) moments() []*moment { return []*moment{&h.change, &h.deletion, &h.keyUpdate} }

// checkDependencies refuses an event that is older than what has been returned of a related table, if a referential action lies between
// them. Such events are the backlog of an added table, and the repetitions of a restarted connector.
func (m *merged) checkDependencies(f *feed, e *event) error {
	if t := m.transactions; e.Err != nil || e.Unchecked || t != nil && t.id != "" && e.transaction == t.id {
		return nil
	}
	for _, d := range m.dependencies {
		parent, child := m.tables[d.Parent], m.tables[d.Child]
		// Without transactions the pipeline itself refuses each change that runs an action.
		onAnyUpdate := d.OnAnyUpdate && m.transactions != nil
		acts := d.OnKeyUpdate && e.Old != nil || onAnyUpdate
		if e.Op == record.Delete {
			acts = d.OnDelete
		}
		at, h := e.moment(), &parent.history
		lateParent := f == parent && m.transactions != nil && acts && at.before(child.history.change)
		lateChild := f == child && e.Op != record.Delete &&
			(d.OnDelete && at.before(h.deletion) || d.OnKeyUpdate && at.before(h.keyUpdate) || onAnyUpdate && at.before(h.change))
		if lateParent || lateChild {
			return pgerr.Newf(pgerr.FeatureNotSupported, "cannot apply offset %d of %s out of order, because of the action of foreign key \"%s\"", e.Line, e.Source, d.Name).
				WithDetail("Later changes of the other table have been applied.").
				WithHint("After adding a table, empty the targets and call datapunk.replay_pipeline. " +
					"If keys are never used again, set the option on_cascade of the parent's foreign table to 'continue'.")
		}
	}
	return nil
}
