package alert

import (
	"encoding/json"
	"slices"
	"time"
)

// The states of alerts and events.
const (
	ok        = "ok"
	pending   = "pending"
	firing    = "firing"
	resolved  = "resolved"
	failing   = "failing"
	recovered = "recovered"
)

const maxEvents = 50

// status is the state machine of an alert. It is stored as JSON, so fields may only be added.
type status struct {
	State string          `json:"state,omitempty"` // ok, pending, firing or resolved
	Since time.Time       `json:"since,omitzero"`
	Rows  json.RawMessage `json:"rows,omitempty"`

	QueryError      string    `json:"query_error,omitempty"`
	FailingSince    time.Time `json:"failing_since,omitzero"`
	FailureReported bool      `json:"failure_reported,omitempty"`
	DeliveryError   string    `json:"delivery_error,omitempty"`

	// Events is both the history and the queue of notifications.
	Events []event `json:"events,omitempty"`

	evaluated time.Time
	unsaved   bool // new Rows alone are not worth a write
}

// event is a change of state that the recipient is told.
type event struct {
	Number    int64           `json:"event"`
	State     string          `json:"state"`
	At        time.Time       `json:"at"`
	Since     time.Time       `json:"since"` // when the alert began to fire or fail
	Rows      json.RawMessage `json:"rows,omitempty"`
	Error     string          `json:"error,omitempty"`
	Delivered time.Time       `json:"delivered,omitzero"`
}

// observe takes the result of an evaluation. rows is nil if there were none.
func (s *status) observe(rows json.RawMessage, now time.Time, forTime time.Duration) {
	if s.FailureReported {
		s.add(event{State: recovered, At: now, Since: s.FailingSince})
	}
	s.unsaved = s.unsaved || s.QueryError != ""
	s.QueryError, s.FailingSince, s.FailureReported, s.Rows, s.evaluated = "", time.Time{}, false, rows, now
	switch {
	case rows == nil && s.State == firing:
		s.add(event{State: resolved, At: now, Since: s.Since})
		s.enter(resolved, now)
	case rows == nil && (s.State == pending || s.State == ""):
		s.enter(ok, now)
	case rows != nil && s.State != pending && s.State != firing:
		s.enter(pending, now)
	}
	if s.State == pending && now.Sub(s.Since) >= forTime {
		s.add(event{State: firing, At: now, Since: now, Rows: rows})
		s.enter(firing, now)
	}
}

// observeFailure takes the error of an evaluation. That says nothing about the condition, so State stays.
func (s *status) observeFailure(message string, now time.Time, forTime time.Duration) {
	if s.QueryError == "" {
		s.FailingSince, s.unsaved = now, true
	}
	if s.QueryError, s.evaluated = message, now; !s.FailureReported && now.Sub(s.FailingSince) >= forTime {
		s.FailureReported = true
		s.add(event{State: failing, At: now, Since: s.FailingSince, Error: message})
	}
}

func (s *status) enter(state string, now time.Time) { s.State, s.Since, s.unsaved = state, now, true }

func (s *status) add(e event) {
	if e.Number = 1; len(s.Events) > 0 {
		e.Number += s.Events[len(s.Events)-1].Number
	}
	s.Events, s.unsaved = append(s.Events[max(len(s.Events)+1-maxEvents, 0):], e), true
}

// undelivered returns the part of Events that is still to be sent.
func (s *status) undelivered() []event {
	if first := slices.IndexFunc(s.Events, func(e event) bool { return e.Delivered.IsZero() }); first >= 0 {
		return s.Events[first:]
	}
	return nil
}

// active returns events for what is wrong now.
func (s *status) active() (events []event) {
	if s.State == firing {
		events = append(events, event{State: firing, Since: s.Since, Rows: s.Rows})
	}
	if s.FailureReported {
		events = append(events, event{State: failing, Since: s.FailingSince, Error: s.QueryError})
	}
	return events
}

// settled reports whether the alert is inactive and its recipient knows that.
func (s *status) settled() bool {
	return s.State != pending && s.active() == nil && s.undelivered() == nil
}
