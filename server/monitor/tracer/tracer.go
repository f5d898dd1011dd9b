// Package tracer records the spans of a session's statements for an ext.TraceHook.
// The methods of a nil *Trace or *Span do nothing, so an untraced statement pays only for nil checks.
package tracer

import (
	"encoding/binary"
	"math/rand/v2"
	"sync"

	"datapunk/ext"
	"datapunk/internal/wait"
	"datapunk/types/datetime"
)

// A statement has up to maxRepeated spans for nested queries and waits. The rest is reserved for its own operators and its commit.
const (
	maxRepeated = 500
	maxSpans    = 1000
)

// Trace holds the spans of one statement.
type Trace struct {
	now   func() datetime.Timestamp
	waits *wait.Tracker
	root  *Span

	mu      sync.Mutex // parallel workers report waits too
	ids     *rand.PCG
	current *Span // the parent of new spans
	spans   []ext.Span
	omitted int64
	done    bool
}

// Span is a span that has not ended.
type Span struct {
	data  ext.Span
	trace *Trace
	outer *Span // was current before Enter
}

// New starts a trace, and observes waits until Finish. Without a valid parent it gets a new trace ID.
func New(parent ext.Traceparent, start datetime.Timestamp, now func() datetime.Timestamp, random *rand.Rand, waits *wait.Tracker) *Trace {
	t := &Trace{now: now, waits: waits, ids: rand.NewPCG(random.Uint64(), random.Uint64())}
	if !parent.Valid() {
		binary.BigEndian.PutUint64(parent.Trace[:], t.ids.Uint64()|1)
		binary.BigEndian.PutUint64(parent.Trace[8:], t.ids.Uint64())
	}
	t.root = &Span{trace: t, data: ext.Span{Trace: parent.Trace, Parent: parent.Span, ID: t.newID(), Start: start.GoTime(), Statement: true}}
	t.current = t.root
	waits.Observer.Store(new(wait.Observer(t.observe)))
	return t
}

func (t *Trace) newID() (id [8]byte) {
	binary.BigEndian.PutUint64(id[:], t.ids.Uint64()|1)
	return id
}

// Start starts a child of the current span.
func (t *Trace) Start(name string) *Span {
	if t == nil {
		return nil
	}
	return t.startAt(name, t.now())
}

// StartRepeated is Start for what a statement may do any number of times. It returns nil if there are too many spans.
func (t *Trace) StartRepeated(name string) *Span {
	if t == nil || !t.admit(maxRepeated) {
		return nil
	}
	return t.Start(name)
}

// Full reports whether StartRepeated would return nil.
func (t *Trace) Full() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.spans) >= maxRepeated
}

// Add records a child of the current span that has already ended.
func (t *Trace) Add(name string, start, end datetime.Timestamp) {
	if t != nil {
		t.startAt(name, start).endAt(end)
	}
}

func (t *Trace) startAt(name string, at datetime.Timestamp) *Span {
	t.mu.Lock()
	defer t.mu.Unlock()
	return &Span{trace: t, data: ext.Span{Trace: t.root.data.Trace, Parent: t.current.data.ID, ID: t.newID(), Name: name, Start: at.GoTime()}}
}

// admit reports whether there are fewer spans than limit, and otherwise counts one as omitted.
func (t *Trace) admit(limit int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.spans) >= limit {
		t.omitted++
	}
	return len(t.spans) < limit
}

var lockTypes = map[wait.Event]string{wait.RowLock: "tuple", wait.RelationLock: "relation", wait.AdvisoryLock: "advisory",
	wait.TransactionLock: "virtualxid"}

// observe implements wait.Observer. Waits that recur for each batch of rows get no span.
func (t *Trace) observe(e wait.Event) (end func()) {
	switch {
	case lockTypes[e] != "":
		return t.StartRepeated("lock wait").Set("datapunk.lock.type", lockTypes[e]).End
	case e == wait.SafeSnapshot:
		return t.StartRepeated("safe snapshot").End
	case e == wait.WALSync && t.admit(maxSpans):
		return t.Start("WAL sync").End
	case e == wait.Raft && t.admit(maxSpans):
		return t.Start("Raft").End
	}
	return nil
}

// Set adds an attribute and returns s.
func (s *Span) Set(key string, value any) *Span {
	if s != nil {
		s.data.Attributes = append(s.data.Attributes, ext.Attribute{Key: key, Value: value})
	}
	return s
}

// Enter makes s the current span until Leave or End, and returns it.
func (s *Span) Enter() *Span {
	if s != nil {
		s.trace.mu.Lock()
		defer s.trace.mu.Unlock()
		s.outer, s.trace.current = s.trace.current, s
	}
	return s
}

// Leave undoes Enter.
func (s *Span) Leave() {
	if s != nil && s.outer != nil {
		s.trace.mu.Lock()
		defer s.trace.mu.Unlock()
		s.trace.current, s.outer = s.outer, nil
	}
}

// End records the span.
func (s *Span) End() {
	if s != nil {
		s.Leave()
		s.endAt(s.trace.now())
	}
}

func (s *Span) endAt(at datetime.Timestamp) {
	t := s.trace
	t.mu.Lock()
	defer t.mu.Unlock()
	if s.data.End = at.GoTime(); !t.done {
		t.spans = append(t.spans, s.data)
	}
}
