package realtime

import (
	"cmp"
	"encoding/json"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
)

// SQL broadcasts by inserting into realtime.messages.

const maxReplay = 25

var errNoMessages = api.NotPrepared("table realtime.messages")

// messagesTable returns realtime.messages, or nil.
func messagesTable(c catalog.Snapshot) *desc.Relation {
	if schema := c.Find(desc.Lookup{Class: desc.ClassSchema, Name: "realtime"}); schema != nil {
		if table := c.RelationNamed(schema.ID().OID, "messages"); table != nil && table.Kind == desc.Table {
			return table
		}
	}
	return nil
}

// isMessages reports whether a table is realtime.messages, or a partition of it.
func isMessages(c catalog.Snapshot, table *desc.Relation) bool {
	if table = c.Relation(table.OID); table == nil {
		return false
	}
	root := table.Root(c)
	return root.Name == "messages" && root == messagesTable(c)
}

// storedBroadcast is a message from the commit stream.
type storedBroadcast struct {
	addressed
	id       string
	lsn, end uint64
}

// messageRow is a row of realtime.messages.
type messageRow struct {
	id, topic, event, payload string
	binary                    []byte
	private                   bool
}

// messageRowOf returns an inserted row, and whether that is a broadcast.
func messageRowOf(s ext.Session, c *ext.Change) (messageRow, bool) {
	values, row := ext.RowOf(s.Env().Format, c.New, 0), ext.Row{}
	for _, name := range []string{"id", "topic", "event", "payload", "binary_payload", "private", "extension"} {
		if n, _ := c.Relation.Column(name); n > 0 {
			row = append(row, values[n-1])
		} else {
			row = append(row, nil)
		}
	}
	return newMessageRow(row), row.Text(6) == "broadcast"
}

func newMessageRow(row ext.Row) messageRow {
	binary, _ := row[4].([]byte)
	return messageRow{row.Text(0), row.Text(1), row.Text(2), row.Text(3), binary, row.Bool(5)}
}

func (r messageRow) message(replayed bool) (*message, error) {
	meta := object{"id": r.id}
	if replayed {
		meta["replayed"] = true
	}
	if r.binary == nil {
		payload, err := json.Marshal(object{"type": "broadcast", "event": r.event, "payload": json.RawMessage(cmp.Or(r.payload, "null")), "meta": meta})
		return &message{Topic: topicPrefix + r.topic, Event: "broadcast", Payload: payload}, err
	}
	m, err := newBroadcast(topicPrefix+r.topic, r.event, r.binary, false)
	if err == nil {
		m.binary.meta = toJSON(meta)
	}
	return m, err
}

// replay is a join's request for earlier broadcasts.
type replay struct {
	Since *int64 // Unix milliseconds
	Limit int
}

// replay returns the last stored broadcasts that the client may read, oldest first.
func (c *channel) replay(r *api.Request) (history []*message, err error) {
	p := c.config.Broadcast.Replay
	if p.Since == nil {
		return nil, errMalformed
	} else if !c.may.broadcast.read {
		return nil, errDenied("read from", c.topic)
	}
	err = c.socket.query(r, onTopic(c.topic, true), func(s ext.Session, _ catalog.Snapshot) error {
		history, c.replayed = nil, map[string]bool{}
		memory := api.Buffers(r.Host)
		defer memory.Close()
		_, err := s.Run(ext.Query{SQL: `SELECT id, topic, event, payload, binary_payload, private FROM realtime.messages
			WHERE topic = $1 AND private AND extension = 'broadcast' AND inserted_at >= to_timestamp($2 / 1000.0) AT TIME ZONE 'UTC'
			ORDER BY inserted_at DESC LIMIT $3`,
			Args: []any{c.topic[len(topicPrefix):], *p.Since, max(1, min(cmp.Or(p.Limit, maxReplay), maxReplay))},
			Each: func(row ext.Row) error {
				m, err := newMessageRow(row).message(true)
				if err != nil {
					return err
				}
				history, c.replayed[row.Text(0)] = append(history, m), true
				return memory.Charge(m.size())
			}})
		return err
	})
	slices.Reverse(history)
	return history, concealed(r, err)
}
