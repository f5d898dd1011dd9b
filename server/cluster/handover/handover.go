// Package handover has the state with which a session moves from a follower to the meta leader (decision 081).
package handover

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"datapunk/catalog"
	"datapunk/internal/compat"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/command/notify"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/pgwire/client"
	"datapunk/server/runtime/deferred"
	"datapunk/server/runtime/sequence"
	"datapunk/server/session/rebind"
	"datapunk/server/settings/guc"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Session is the state that a follower sends to the meta leader in a handover.
type Session struct {
	Database, User types.OID
	Settings       guc.Handover
	Sequences      sequence.Handover
	Libraries      []string
	Statements     map[string]Statement
	Portals        map[string]Portal
	Skip           int
	Started        datetime.Timestamp
	WeakISN        bool
	Listener       *notify.Listener `json:"-"`

	Txn                      *shard.Handover // nil outside a transaction
	Began                    datetime.Timestamp
	Age                      int64 // in ms, for transaction_timeout
	Block, ReadOnly, Queried bool
	Counts                   []tablestats.Delta
	Constraints              deferred.Modes
	Notifications            []client.Notification
	Savepoints               []Savepoint
}

// Savepoint is one of its transaction.
type Savepoint struct {
	Name                           string
	Mark                           kv.Savepoint
	ReadOnly                       bool
	Counts, Notifications, Listens int
	Constraints                    deferred.Modes
}

// Statement is not analyzed again: the client relies on its description, even if a table has changed since.
type Statement struct {
	SQL, OwnText        string
	FromSQL             bool
	Made                datetime.Timestamp
	Params, ColumnTypes []types.OID
	Columns             []client.Column // without types
	Reading             *rebind.Handover
	Runs, Reruns        int64
}

// Portal is one that has not begun to run.
type Portal struct {
	Statement                   Statement
	Values                      [][]byte
	ValueFormats, ResultFormats []int16
}

// Encode appends a Listener as a second JSON value, so that a leader of an earlier version refuses the session and does not ignore it.
func (m *Session) Encode() ([]byte, error) {
	//lint:ignore SA1026 Statement.Described replaces the columns' types by their OIDs
	data, err := json.Marshal(m)
	if err != nil || m.Listener == nil {
		return data, err
	}
	listener, err := json.Marshal(m.Listener)
	return append(data, listener...), err
}

// Decode is the inverse of Encode.
func (m *Session) Decode(data []byte) error {
	d := json.NewDecoder(bytes.NewReader(data))
	if err := d.Decode(m); err != nil || !d.More() {
		return err
	}
	return d.Decode(&m.Listener)
}

// StoreOpener opens a session of the store.
type StoreOpener = func(database types.OID) kv.Session

// ResumeTxn returns an opener whose session continues the transaction at its first Begin, or usual if there is none. release rolls
// back unless the opener has been called.
func (m *Session) ResumeTxn(ctx context.Context, db *shard.DB, usual StoreOpener) (open StoreOpener, release func(), err error) {
	if m.Txn == nil {
		return usual, func() {}, nil
	}
	var marks []*kv.Savepoint
	for i := range m.Savepoints {
		marks = append(marks, &m.Savepoints[i].Mark)
	}
	store, err := db.Resume(ctx, m.Txn, marks)
	taken := false
	open = func(database types.OID) kv.Session {
		store.Database, taken = uint32(database), true
		return store
	}
	return open, func() {
		if !taken {
			store.Close()
		}
	}, err
}

// Described returns the statement with the types of its parameters and columns.
func (m Statement) Described(params []*types.Type, columns []client.Column) Statement {
	for _, t := range params {
		m.Params = append(m.Params, t.OID)
	}
	m.Columns = slices.Clone(columns)
	for i, c := range columns {
		m.ColumnTypes, m.Columns[i].Type = append(m.ColumnTypes, c.Type.OID), nil
	}
	return m
}

// ResolveTypes sets those of the columns, and returns those of the parameters. It fails if one has been dropped.
func (m Statement) ResolveTypes(snapshot catalog.Snapshot) (params []*types.Type, ok bool) {
	for i, oid := range slices.Concat(m.ColumnTypes, m.Params) {
		if t := snapshot.Type(oid); t == nil {
			return nil, false
		} else if i < len(m.Columns) {
			m.Columns[i].Type = t
		} else {
			params = append(params, t)
		}
	}
	return params, true
}

// Parse parses the text at the level at which it was prepared, if that is known.
func (m Statement) Parse(level compat.Level) ([]parser.Statement, error) {
	if m.Reading != nil {
		level = m.Reading.Input.Level
	}
	return parser.ParseAt(m.SQL, level)
}

// Find returns the statement among those of its text, or nil if that is empty. One from a routine's EXECUTE has no text of its own.
func (m Statement) Find(name string, list []parser.Statement) (found *parser.Statement) {
	for i, st := range list {
		if !m.FromSQL {
			found = &list[i]
		} else if n := st.Node.GetPrepareStmt(); n != nil && (st.Text == m.OwnText || len(list) == 1 || found == nil && n.Name == name) {
			found = &parser.Statement{Node: stmt.SelectInto(n.Query)}
		}
	}
	return found
}

// SetValues encodes the parameters as a Bind message would, in binary where their types have that form.
func (m *Portal) SetValues(params []*vector.Vector, f *format.Context, encode func([]byte) ([]byte, error)) (err error) {
	m.Values, m.ValueFormats = make([][]byte, len(params)), make([]int16, len(params))
	for i, v := range params {
		if v.Null(0) {
			continue
		}
		if m.Values[i], err = format.AppendBinary([]byte{}, f, v, 0); err == nil {
			m.ValueFormats[i] = 1
		} else if m.Values[i], err = encode(format.AppendText([]byte{}, f, v, 0)); err != nil {
			return err
		}
	}
	return nil
}
