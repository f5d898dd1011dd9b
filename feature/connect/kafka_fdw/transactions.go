package kafka_fdw

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
)

// maxFinished limits the transactions that are remembered, so that a connector's repetitions need not wait.
const maxFinished = 50_000

// transactions holds events back until Debezium's transaction topic says that it is their turn. A nil one holds nothing back.
type transactions struct {
	topic  *feed
	values deserializer
	tables []*feed

	id          string          // of the END message at the head of the topic, or empty
	want, taken map[*feed]int64 // its events in the tables that have more, and those that were returned
	ready       bool            // each of those tables has its next event at hand

	finished, older map[string]bool
	highest         logPosition // of the events that were returned
}

// boundary is a message of the transaction topic.
type boundary struct {
	Status, ID  string
	Collections []struct {
		Name  string `json:"data_collection"`
		Count int64  `json:"event_count"`
	} `json:"data_collections"`
}

func (f *feed) carries(collection string) bool { return strings.HasSuffix(f.name, "."+collection) }

// partial reports whether only some events of a transaction have been returned.
func (t *transactions) partial() bool { return t != nil && len(t.taken) > 0 }

func (t *transactions) isFinished(id string) bool { return t.finished[id] || t.older[id] }

// advance finds the next transaction that concerns the tables.
func (t *transactions) advance(ctx context.Context) error {
	if len(t.topic.cursors) != 1 {
		return connector.Invalid("transaction topic \"%s\" must have one partition", t.topic.name)
	}
	for c := t.topic.cursors[0]; t.id == ""; {
		e, err := c.peek(ctx, 0)
		if e == nil {
			return err
		}
		value, err := t.values.read(ctx, e.message.Value)
		if err != nil {
			return err
		}
		var b boundary
		if json.Unmarshal([]byte(value.Text), &b) != nil || b.Status == "" || b.ID == "" {
			return pgerr.Newf(pgerr.DataException, "offset %d of %s is not transaction metadata of Debezium", e.Line, e.Source)
		}
		t.want, t.taken = map[*feed]int64{}, map[*feed]int64{}
		for _, collection := range b.Collections {
			if i := slices.IndexFunc(t.tables, func(f *feed) bool { return f.carries(collection.Name) }); i >= 0 && collection.Count > 0 {
				t.want[t.tables[i]] = collection.Count
			}
		}
		if id := transactionID(b.ID); len(t.want) > 0 && !t.isFinished(id) {
			t.id = id
		} else {
			c.pop()
		}
	}
	return nil
}

// prepare has to precede allows whenever the heads have changed.
func (t *transactions) prepare(ctx context.Context, heads []*cursor) error {
	if t == nil {
		return nil
	}
	for _, c := range heads {
		if e := c.queue[0]; e.transaction != "" && !c.feed.carries(e.collection) {
			return connector.Invalid("with option \"transaction_topic\", the name of topic \"%s\" must end in %q", c.feed.name, "."+e.collection)
		}
	}
	err := t.advance(ctx)
	t.ready = true
	for f := range t.want {
		t.ready = t.ready && slices.ContainsFunc(heads, func(c *cursor) bool { return c.feed == f && t.isNext(c) })
	}
	return err
}

func (t *transactions) isNext(c *cursor) bool {
	return c.queue[0].transaction == t.id && c.queue[0].tableOrder == t.taken[c.feed]+1
}

// allows reports whether a cursor's event may be returned. Snapshots, repetitions and the backlog of an added table always may.
func (t *transactions) allows(c *cursor) bool {
	switch e := c.queue[0]; {
	case t == nil || e.transaction == "":
		return true
	case e.transaction == t.id:
		return e.tableOrder <= t.taken[c.feed] || t.ready && t.isNext(c)
	default:
		return t.isFinished(e.transaction) || e.position.known() && e.position.compare(t.highest) <= 0
	}
}

// count notes a returned event.
func (t *transactions) count(f *feed, e *event) {
	if t == nil || e.transaction == "" || t.isFinished(e.transaction) {
		return
	} else if e.transaction != t.id { // a repetition, whose END must not wait for it again
		t.finish(e.transaction)
		return
	}
	t.topic.cursors[0].queue[0].blocked, t.highest = time.Time{}, e.position
	if t.taken[f] = max(t.taken[f], e.tableOrder); t.taken[f] >= t.want[f] {
		delete(t.want, f)
	}
	if len(t.want) == 0 {
		t.finish(t.id)
	}
}

func (t *transactions) finish(id string) {
	if len(t.finished)%maxFinished == 0 {
		t.older, t.finished = t.finished, map[string]bool{}
	}
	if t.finished[strings.Clone(id)] = true; id == t.id {
		t.topic.cursors[0].pop()
		t.id, t.want, t.taken = "", nil, nil
	}
}

// overdue returns the transaction that has waited too long, or "": an earlier one whose END is missing, or else the current one.
func (t *transactions) overdue(heads []*cursor, now time.Time) string {
	if t == nil || t.id == "" {
		return ""
	}
	switch end := t.topic.cursors[0].queue[0]; {
	case !end.overdue(now):
		return ""
	case len(heads) > 0 && heads[0].queue[0].message.Timestamp.Before(end.message.Timestamp):
		return heads[0].queue[0].transaction
	}
	return t.id
}
