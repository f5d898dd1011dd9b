package lineage

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

const (
	maxEvents     = 1000
	maxEventBytes = 16 << 20 // of all
	maxAttempts   = 5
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

	delivery, lastError string
	attempts            int
}

// outbox is the latest events. It is both the queue of the sender and the content of lineage_events.
type outbox struct {
	events  []*event
	bytes   int
	lastID  int64
	sending bool
}

func (n *state) enqueue(e *event) {
	if e.delivery = unsent; n.host.Setting(urlSetting) != "" {
		e.delivery = pending
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastID++
	e.id, n.events, n.bytes = n.lastID, append(n.events, e), n.bytes+len(e.body)
	for len(n.events) > maxEvents || n.bytes > maxEventBytes {
		if n.events[0].delivery == pending {
			n.droppedEvents.Add(1)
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
		n.mu.Lock()
		i := slices.IndexFunc(n.events, func(e *event) bool { return e.delivery == pending })
		if n.sending = i >= 0; i < 0 {
			n.mu.Unlock()
			return
		}
		e := n.events[i]
		n.mu.Unlock()
		retry, err := n.post(e.body)
		if wait := n.attempted(e, retry, err); wait > 0 {
			n.host.Sleep(n.ctx, wait)
		}
	}
}

// attempted notes the outcome of an attempt, and returns how long to wait for the next.
func (n *state) attempted(e *event, retry bool, err error) (wait time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if e.attempts++; err == nil {
		e.delivery = sent
		n.sentEvents.Add(1)
		return 0
	}
	if e.lastError = ext.ErrorText(err); retry && e.attempts < maxAttempts {
		return time.Second / 2 << (e.attempts - 1)
	}
	e.delivery = failed
	n.failedEvents.Add(1)
	return 0
}

// post sends one event, and reports whether a failure may be temporary.
func (n *state) post(body []byte) (retry bool, err error) {
	address := n.host.Setting(urlSetting)
	if address == "" {
		return false, errors.New(urlSetting + " is empty")
	}
	shared, err := n.host.HTTPClient(desc.Superuser)
	if err != nil {
		return false, err
	}
	client := *shared
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // which would get the token
	ctx, cancel := context.WithTimeout(n.ctx, sendTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return false, withoutURL(err)
	}
	request.Header.Set("Content-Type", "application/json")
	if token := n.host.Setting(tokenSetting); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	if err != nil {
		return true, withoutURL(err)
	}
	defer response.Body.Close()
	_, _ = io.CopyN(io.Discard, response.Body, 64<<10) // lets the connection be reused
	if code := response.StatusCode; code/100 != 2 {
		return code/100 == 5 || code == http.StatusTooManyRequests || code == http.StatusRequestTimeout, errors.New("HTTP " + response.Status)
	}
	return false, nil
}

// withoutURL removes the URL, which may hold a secret, from an error.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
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
