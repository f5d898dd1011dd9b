// Package handover has the state with which a session moves from a follower to the meta leader (decision 081).
package handover

import (
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/client"
	"datapunk/server/deferred"
	"datapunk/server/guc"
	"datapunk/server/sequence"
	"datapunk/server/tablestats"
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

	Txn                      *shard.Handover // nil outside a transaction
	Began                    datetime.Timestamp
	Block, ReadOnly, Queried bool
	Counts                   []tablestats.Delta
	Constraints              deferred.Modes
	Notifications            []client.Notification
	Savepoints               []Savepoint
}

// Savepoint is one of its transaction.
type Savepoint struct {
	Name                  string
	Mark                  kv.Savepoint
	ReadOnly              bool
	Counts, Notifications int
	Constraints           deferred.Modes
}

// Statement is not analyzed again: the client relies on its description, even if a table has changed since.
type Statement struct {
	SQL, OwnText        string
	FromSQL             bool
	Made                datetime.Timestamp
	Params, ColumnTypes []types.OID
	Columns             []client.Column // without types
}

// Portal is one that has not begun to run.
type Portal struct {
	Statement                   Statement
	Values                      [][]byte
	ValueFormats, ResultFormats []int16
}

// ResumeTxn returns a session of the store whose first Begin continues the transaction, or nil if there is none.
func (m *Session) ResumeTxn(ctx context.Context, db *shard.DB) (*shard.Session, error) {
	if m.Txn == nil {
		return nil, nil
	}
	var marks []*kv.Savepoint
	for i := range m.Savepoints {
		marks = append(marks, &m.Savepoints[i].Mark)
	}
	return db.Resume(ctx, m.Txn, marks)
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
