package kafka_fdw

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
)

const (
	// A message waits for a related one for at most arrivalWait, and not at all once it is settledAge old.
	arrivalWait = 30 * time.Second
	settledAge  = 5 * time.Minute
	// mergeBytes is divided among the partitions, each of which buffers a fetch.
	mergeBytes = 32 << 20
)

// merged is a k-way merge of the partitions of some topics. It returns a record for each message, and keeps each partition's order.
type merged struct {
	*Client
	feeds        []*feed       // that of the transactions is the first
	tables       []*feed       // the others
	transactions *transactions // or nil
	active       []*cursor     // those that may have events
	refreshed    time.Time

	dependencies      []connector.Dependency
	acceptsIncomplete bool // an overdue wait ends without an error

	out   []record.Record
	bytes int
}

func (m *merged) refresh(ctx context.Context) error {
	m.active = m.active[:0]
	for _, f := range m.feeds {
		if err := f.refreshCursors(ctx); err != nil {
			return err
		}
		if f.table != nil {
			m.active = append(m.active, f.cursors...)
		}
	}
	for _, f := range m.feeds {
		f.partitionBytes = int32(min(fetchBytes, mergeBytes/(len(m.active)+1)))
	}
	m.refreshed = m.Remote.Host.Now()
	return nil
}

func (m *merged) Next(ctx context.Context, limit int) (b fdw.StreamBatch, err error) {
	host := m.Remote.Host
	m.out, m.bytes = nil, 0
	for range connector.IdleWait / pollInterval {
		if host.Now().Sub(m.refreshed).Abs() >= pollInterval*time.Duration(1+len(m.feeds)/20) {
			if err := m.refresh(ctx); err != nil {
				return b, err
			}
		}
		if err := m.fill(ctx, limit); err != nil {
			return b, err
		} else if m.out != nil {
			break
		}
		if !host.Sleep(ctx, pollInterval) {
			return b, context.Cause(ctx)
		}
	}
	var positions []string
	for _, f := range m.feeds {
		position, lag := f.progress()
		positions, b.Lag = append(positions, position), b.Lag+lag
	}
	if b.Records, b.LagUnit = m.out, "records"; !m.transactions.partial() {
		b.Position = strings.Join(positions, ";")
	}
	return b, nil
}

// fill collects a batch. One that begins within a transaction ends with it, so that the pipeline can commit.
func (m *merged) fill(ctx context.Context, limit int) error {
	within := m.transactions.partial()
	for len(m.out) < limit && m.bytes < connector.BatchBytes && (!within || m.transactions.partial()) {
		if progress, err := m.step(ctx); !progress || err != nil {
			return err
		}
	}
	return nil
}

// compareHeads orders cursors by their next events.
func compareHeads(x, y *cursor) int {
	switch a, b := x.queue[0], y.queue[0]; {
	case a.tombstone != b.tombstone && (a.Err == connector.ErrRedundant || b.Err == connector.ErrRedundant):
		if a.tombstone { // it has no position, and hides an event that has one
			return -1
		}
		return 1
	case a.transaction != "" && a.transaction == b.transaction:
		return cmp.Compare(a.totalOrder, b.totalOrder)
	case a.position.known() && b.position.known():
		return cmp.Or(a.position.compare(b.position), cmp.Compare(b.Op, a.Op)) // a truncation precedes its snapshot
	default:
		return a.message.Timestamp.Compare(b.message.Timestamp)
	}
}

// step takes the earliest event that need not wait, and reports whether it has made progress.
func (m *merged) step(ctx context.Context) (bool, error) {
	for _, c := range m.active {
		if _, err := c.peek(ctx, 0); err != nil {
			return false, err
		}
	}
	m.active = slices.DeleteFunc(m.active, func(c *cursor) bool { return len(c.queue) == 0 })
	slices.SortStableFunc(m.active, compareHeads)
	if err := m.transactions.prepare(ctx, m.active); err != nil {
		return false, err
	}
	var unpaired, truncating *cursor
	for _, c := range m.active {
		switch e := c.queue[0]; {
		case !m.transactions.allows(c) || truncating != nil && truncating.feed == c.feed:
		case e.Op == record.Truncate && e.blocked.IsZero(): // earlier changes may lie beyond the known ends
			e.blocked = m.Remote.Host.Now()
			return true, m.refresh(ctx)
		case e.Op == record.Truncate && unpaired != nil:
			truncating = c
		case e.otherKey == nil:
			return true, m.take(c)
		default:
			if paired, err := m.takeKeyUpdate(ctx, c); paired || err != nil {
				return true, err
			}
			unpaired = cmp.Or(unpaired, c)
		}
	}
	return m.giveUp(unpaired)
}

// giveUp ends an overdue wait for half of a key update, or else for a transaction. It reports whether it has made progress.
func (m *merged) giveUp(unpaired *cursor) (bool, error) {
	if unpaired != nil {
		if e := unpaired.queue[0]; !e.overdue(m.refreshed) {
			return false, nil
		} else if !m.acceptsIncomplete {
			return false, m.incomplete("the key update at offset %d of %s lacks its other half", e.Line, e.Source)
		}
		return true, m.take(unpaired)
	}
	switch id := m.transactions.overdue(m.active, m.refreshed); {
	case id == "":
		return false, nil
	case m.acceptsIncomplete:
		m.transactions.finish(id)
		return true, nil
	case id == m.transactions.id:
		return false, m.incomplete("source transaction %s lacks events that its END counts", id)
	default:
		return false, m.incomplete("source transaction %s lacks its END in topic \"%s\"", id, m.transactions.topic.name)
	}
}

// incomplete returns the error for missing messages, once those before them have been returned.
func (m *merged) incomplete(format string, args ...any) error {
	if m.out != nil {
		return nil
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, format, args...).
		WithHint("If the missing messages have expired or were compacted, set the foreign table's option on_incomplete to 'continue'.")
}

// overdue reports whether a blocked event has waited long enough, given when the end offsets were read.
func (e *event) overdue(now time.Time) bool {
	if e.blocked.IsZero() {
		e.blocked = now
	}
	return now.Sub(e.blocked) > arrivalWait || now.Sub(e.message.Timestamp) > settledAge
}

func (m *merged) take(c *cursor) error {
	if err := m.checkDependencies(c.feed, c.queue[0]); err != nil {
		return err
	}
	e := c.pop()
	if e.undeclared != "" && e.Err == nil {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "field \"%s\" at offset %d of %s has neither a schema nor a column", e.undeclared, e.Line, e.Source).
			WithHint("Add it to the foreign table with its real type.")
	}
	err := c.feed.admit(e)
	m.out, m.bytes = append(m.out, e.Record), m.bytes+len(e.Text)+len(e.message.Key)
	m.transactions.count(c.feed, e)
	return err
}

// takeKeyUpdate joins a deletion with its insertion once both partitions have reached them.
func (m *merged) takeKeyUpdate(ctx context.Context, from *cursor) (bool, error) {
	deletion := from.queue[0]
	if deletion.Op != record.Delete {
		return false, nil
	}
	for _, to := range from.feed.cursors {
		ahead := 0
		if to == from {
			ahead++
		}
		insertion, err := to.peek(ctx, ahead)
		if insertion != nil && insertion.Err == connector.ErrRedundant {
			ahead++
			insertion, err = to.peek(ctx, ahead)
		}
		if err != nil {
			return false, err
		} else if !insertion.completes(deletion) {
			continue
		}
		if deletion.Err == nil {
			insertion.Old, deletion.Err = deletion.key, connector.ErrRedundant
		}
		if to != from {
			err = m.take(from)
		}
		for ; err == nil && ahead >= 0; ahead-- {
			err = m.take(to)
		}
		return true, err
	}
	return false, nil
}
