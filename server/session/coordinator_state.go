package session

import (
	"context"
	"encoding/json"
	"slices"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/admission"
	"datapunk/server/client"
	"datapunk/server/deferred"
	"datapunk/server/guc"
	"datapunk/server/notify"
	"datapunk/server/sequence"
	"datapunk/server/tablestats"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
)

// movedSession is the state that a follower sends to the meta leader in a handover.
type movedSession struct {
	Database, User types.OID
	Settings       guc.Handover
	Sequences      sequence.Handover
	Libraries      []string
	Statements     map[string]movedStatement
	Portals        map[string]movedPortal
	Skip           int

	Txn                      *shard.Handover // nil outside a transaction
	Began                    datetime.Timestamp
	Block, ReadOnly, Queried bool
	Counts                   []tablestats.Delta
	Constraints              deferred.Modes
	Notifications            []client.Notification
	Savepoints               []movedSavepoint
}

type movedSavepoint struct {
	Name                  string
	Mark                  kv.Savepoint
	ReadOnly              bool
	Counts, Notifications int
	Constraints           deferred.Modes
}

// movedStatement is not analyzed again: the client relies on its description, even if a table has changed since.
type movedStatement struct {
	SQL, OwnText        string
	FromSQL             bool
	Made                datetime.Timestamp
	Params, ColumnTypes []types.OID
	Columns             []client.Column // without types
}

type movedPortal struct {
	Statement                   movedStatement
	Values                      [][]byte
	ValueFormats, ResultFormats []int16
}

func (s *Session) exportState(from *restartPoint) (*movedSession, error) {
	m := &movedSession{Database: s.database.OID, User: s.user.OID, Sequences: s.sequences.Export(), Libraries: s.extensions().libraries,
		Statements: map[string]movedStatement{}, Portals: map[string]movedPortal{}, Skip: from.index,
		Began: s.txnTime, Block: s.block, ReadOnly: from.readOnly, Queried: from.queried, Counts: from.deltas,
		Constraints: from.checks.Modes(), Notifications: s.notify.Pending()}
	var marks []guc.Mark
	for _, sp := range s.savepoints {
		marks = append(marks, sp.vars)
		m.Savepoints = append(m.Savepoints, movedSavepoint{sp.name, sp.mark, sp.readOnly, sp.counts, sp.notify.Notifications(), sp.checks.Modes()})
	}
	m.Settings = s.vars.Export(marks)
	for name, p := range s.statements {
		m.Statements[name] = exportStatement(p)
	}
	for name, q := range s.portals {
		if !slices.Contains(from.unstarted, q) {
			continue
		}
		moved := movedPortal{Statement: exportStatement(q.prepared), ResultFormats: q.formats,
			Values: make([][]byte, len(q.params)), ValueFormats: make([]int16, len(q.params))}
		for i, v := range q.params {
			if v.Null(0) {
				continue
			}
			var err error
			if moved.Values[i], err = format.AppendBinary([]byte{}, &s.format, v, 0); err == nil {
				moved.ValueFormats[i] = 1
			} else if moved.Values[i], err = s.encoding.Encode(format.AppendText([]byte{}, &s.format, v, 0)); err != nil {
				return nil, err
			}
		}
		m.Portals[name] = moved
	}
	return m, nil
}

func exportStatement(p *Prepared) movedStatement {
	m := movedStatement{SQL: p.sql, OwnText: p.ownText, FromSQL: p.fromSQL, Made: p.made, Columns: slices.Clone(p.Columns)}
	for _, t := range p.Params {
		m.Params = append(m.Params, t.OID)
	}
	for i, c := range m.Columns {
		m.ColumnTypes, m.Columns[i].Type = append(m.ColumnTypes, c.Type.OID), nil
	}
	return m
}

// Resume is NewAs for a session that a follower hands over.
func (e *Engine) Resume(ctx context.Context, pid int32, user, database string, options map[string]string, state []byte) (*Session, error) {
	var m movedSession
	if err := json.Unmarshal(state, &m); err != nil {
		return nil, err
	}
	newStore := e.newStoreSession
	if m.Txn != nil {
		var marks []*kv.Savepoint
		for i := range m.Savepoints {
			marks = append(marks, &m.Savepoints[i].Mark)
		}
		store, err := e.DB.(*shard.DB).Resume(ctx, m.Txn, marks)
		if err != nil {
			return nil, err
		}
		taken := false
		newStore = func(database types.OID) kv.Session {
			store.Database, taken = uint32(database), true
			return store
		}
		defer func() {
			if !taken {
				store.Close()
			}
		}()
	}
	s, err := e.openWith(newStore, pid, admission.ClientBackend, user, database, options)
	if err != nil {
		return nil, err
	}
	if err := s.importState(&m); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Session) importState(m *movedSession) error {
	s.Attach(&client.Local{})
	s.heard.Take() // the client has had the notices of the session's start
	s.extensions().libraries, s.handover.skip = m.Libraries, m.Skip
	s.sequences.Import(m.Sequences)
	marks := s.vars.Import(m.Settings)
	if s.vars.Invalidate(); s.user.OID != m.User || s.database.OID != m.Database {
		return pgerr.New(pgerr.InsufficientPrivilege, "the session's role or database has been revoked, renamed or dropped")
	}
	if m.Txn != nil {
		s.begin()
		s.txnTime, s.block, s.readOnly, s.queried, s.counts = m.Began, m.Block, m.ReadOnly, m.Queried, m.Counts
		s.checks.RollbackTo(m.Constraints.Mark())
		for i, sp := range m.Savepoints {
			s.savepoints = append(s.savepoints, savepoint{name: sp.Name, index: i, mark: sp.Mark, readOnly: sp.ReadOnly, counts: sp.Counts,
				checks: sp.Constraints.Mark(), notify: notify.MarkAfter(sp.Notifications), vars: marks[i]})
		}
		for _, n := range m.Notifications {
			if err := s.notify.Notify(n.Channel, n.Payload); err != nil {
				return err
			}
		}
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	for name, q := range m.Portals {
		if err := s.importStatement(snapshot, "", q.Statement); err != nil {
			return err
		}
		if err := s.Bind(s.engine.Context, name, "", q.ValueFormats, q.Values); err != nil {
			return err
		}
		s.portals[name].formats = q.ResultFormats
		s.CloseStatement("")
	}
	for name, p := range m.Statements {
		if err := s.importStatement(snapshot, name, p); err != nil {
			return err
		}
	}
	return nil
}

// importStatement leaves out a statement that cannot run any more, because one of its types has been dropped.
func (s *Session) importStatement(snapshot catalog.Snapshot, name string, m movedStatement) error {
	p := &Prepared{sql: m.SQL, ownText: m.OwnText, fromSQL: m.FromSQL, made: m.Made, Columns: m.Columns, told: true}
	for i, oid := range slices.Concat(m.ColumnTypes, m.Params) {
		if t := snapshot.Type(oid); t == nil {
			return nil
		} else if i < len(p.Columns) {
			p.Columns[i].Type = t
		} else {
			p.Params = append(p.Params, t)
		}
	}
	list, err := s.parse(m.SQL)
	if err != nil {
		return err
	}
	for i, st := range list {
		if !m.FromSQL {
			p.statement = &list[i]
		} else if n := st.Node.GetPrepareStmt(); n != nil && (st.Text == m.OwnText || len(list) == 1) {
			p.statement = &parser.Statement{Node: stmt.SelectInto(n.Query)}
		}
	}
	return s.keep(name, p)
}
