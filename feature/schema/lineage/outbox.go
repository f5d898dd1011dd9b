package lineage

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/httpsend"
	"datapunk/internal/retry"
	"datapunk/types"
)

const (
	maxEvents     = 1000
	maxEventBytes = 16 << 20 // of all
	sendTimeout   = 10 * time.Second
)

// The states of an event.
const (
	unsent  = "unsent" // there was no URL
	pending = "pending"
	sent    = "sent"
	failed  = "failed"
)

// event is an OpenLineage event. state.mu guards its delivery.
type event struct {
	id                  int64
	at                  time.Time
	database, role, job string
	body                []byte

	key                 []byte // of its stored copy; nil if there was no URL
	delivery, lastError string
	attempts            int
}

// outbox is the latest events. It is both the queue of the sender and the content of lineage_events.
type outbox struct {
	events  []*event
	bytes   int
	lastID  int64
	sending bool

	finished [][]byte // the keys of stored events that are no longer pending
	failure  string   // of the last attempt, if that will be repeated
	lastLoss string
	lostAt   time.Time
}

func (n *state) enqueue(e *event) {
	if e.delivery = unsent; e.key != nil {
		e.delivery = pending
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if e.key != nil && slices.ContainsFunc(n.events, func(queued *event) bool { return bytes.Equal(queued.key, e.key) }) {
		return
	}
	n.lastID++
	e.id, n.events, n.bytes = n.lastID, append(n.events, e), n.bytes+len(e.body)
	for len(n.events) > maxEvents || n.bytes > maxEventBytes {
		if n.events[0].delivery == pending {
			n.droppedEvents.Add(1)
			n.lose(n.events[0], "the queue is full")
			n.finished = append(n.finished, n.events[0].key)
		}
		n.bytes -= len(n.events[0].body)
		n.events = slices.Delete(n.events, 0, 1)
	}
	if e.delivery == pending {
		n.ensure(&n.sending, n.send)
	}
}

// send delivers the pending events in order, until there are none.
func (n *state) send() {
	for n.ctx.Err() == nil {
		n.deleteFinished()
		n.mu.Lock()
		i := slices.IndexFunc(n.events, func(e *event) bool { return e.delivery == pending })
		if n.sending = i >= 0; i < 0 {
			n.mu.Unlock()
			return
		}
		e := n.events[i]
		n.mu.Unlock()
		temporary, err := n.post(e.body)
		if wait := n.attempted(e, temporary, err); wait > 0 {
			n.host.Sleep(n.ctx, wait)
		}
	}
}

// attempted notes the outcome of an attempt, and returns how long to wait for the next.
func (n *state) attempted(e *event, temporary bool, err error) (wait time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if e.attempts, n.failure = e.attempts+1, ""; err == nil {
		e.delivery = sent
		n.sentEvents.Add(1)
	} else if e.lastError = ext.ErrorText(err); temporary {
		n.failure = e.lastError
		return retry.Default.Delay(e.attempts)
	} else {
		e.delivery = failed
		n.failedEvents.Add(1)
		n.lose(e, e.lastError)
	}
	n.finished = append(n.finished, e.key)
	return 0
}

// post sends one event, and reports whether a failure may be temporary.
func (n *state) post(body []byte) (temporary bool, err error) {
	hook := httpsend.Webhook{URL: n.host.Setting(urlSetting), Token: n.host.Setting(tokenSetting), Role: desc.Superuser, Timeout: sendTimeout}
	if hook.URL == "" {
		return false, errors.New(urlSetting + " is empty")
	}
	err = hook.Post(n.ctx, n.host, json.RawMessage(body))
	if status, refused := errors.AsType[httpsend.Refusal](err); refused {
		return retry.Status(int(status)), fmt.Errorf("HTTP %d %s", int(status), http.StatusText(int(status)))
	}
	return true, err
}

// lose reports an event that will not be delivered. The caller holds mu.
func (n *state) lose(e *event, reason string) {
	n.lastLoss, n.lostAt = fmt.Sprintf("the OpenLineage event of %s was lost: %s", e.job, reason), n.host.Now()
	n.host.Logf("%s", n.lastLoss)
}

// problems reports a receiver that fails, and the last event that was lost within a day.
func problems(s ext.Session) (list []ext.Problem, _ error) {
	n := stateOf(s.Host())
	n.mu.Lock()
	defer n.mu.Unlock()
	add := func(detail string) {
		list = append(list, ext.Problem{Kind: "lineage", Name: "OpenLineage", Owner: desc.Superuser, Detail: detail,
			Hint: "Check the receiver at " + urlSetting + ". datapunk.lineage_events lists the events."})
	}
	if n.failure != "" {
		add("events wait for delivery: " + n.failure)
	}
	if s.Host().Now().Sub(n.lostAt) < 24*time.Hour {
		add(n.lastLoss)
	}
	return list, nil
}

var eventsView = ext.View{OID: 15884, Name: "lineage_events", Comment: "The last 1,000 OpenLineage events of this node, as far as they are of the current database.",
	Columns: []ext.Column{
		{Name: "id", Type: types.Int8, Comment: "From 1 at each start."},
		{Name: "event_time", Type: types.Timestamptz, Comment: "When the transaction committed."},
		{Name: "role", Type: types.Text, Comment: "Who ran the statement."},
		{Name: "job", Type: types.Text, Comment: "The target and the command."},
		{Name: "delivery", Type: types.Text, Comment: "pending, sent, failed, or unsent without a URL."},
		{Name: "attempts", Type: types.Int4, Comment: "To deliver it."},
		{Name: "last_error", Type: types.Text, Comment: "Of the last attempt that failed."},
		{Name: "event", Type: types.JSONB, Comment: "The RunEvent."},
	},
	Rows: func(s ext.Session, wanted func(string) bool) (rows []ext.Row, err error) {
		n := stateOf(s.Host())
		n.mu.Lock()
		defer n.mu.Unlock()
		for _, e := range n.events {
			if e.database == s.Database().Name {
				row := ext.Row{e.id, e.at, e.role, e.job, e.delivery, e.attempts, ext.NullIf(e.lastError, ""), nil}
				if wanted("event") {
					row[7] = string(e.body)
				}
				rows = append(rows, row)
			}
		}
		return rows, nil
	}}
