package session

import (
	"cmp"
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/kv/shard"
	"datapunk/server/auth/login"
	"datapunk/server/cluster/handover"
	"datapunk/server/command/notify"
	"datapunk/server/pgwire/client"
	"datapunk/server/settings/guc"
)

func (s *Session) exportState(from *restartPoint) (*handover.Session, error) {
	snapshot, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	m := &handover.Session{Database: s.env.Database.OID, User: s.env.User.OID, Sequences: from.sequences, Libraries: s.extensions().libraries,
		Statements: map[string]handover.Statement{}, Portals: map[string]handover.Portal{}, Skip: from.index,
		Began: s.env.TxnTime, Age: int64(s.engine.Now()-s.env.TxnTime) / 1000, Block: s.block, ReadOnly: from.readOnly, Queried: from.queried, Counts: from.deltas,
		Constraints: from.checks.Modes(), Notifications: s.notify.Pending(), Listener: s.notify.Export(), Started: s.backend.Started, WeakISN: s.format.Lax.Load()}
	var marks []guc.Mark
	for _, sp := range s.savepoints {
		marks = append(marks, sp.vars)
		m.Savepoints = append(m.Savepoints, handover.Savepoint{Name: sp.name, Mark: sp.mark, ReadOnly: sp.readOnly, Counts: sp.counts,
			Notifications: sp.notify.Notes, Listens: sp.notify.Listens, Constraints: sp.checks.Modes()})
	}
	m.Settings = s.vars.Export(marks)
	for name, p := range s.statements {
		m.Statements[name] = exportStatement(snapshot, p)
	}
	for name, q := range s.portals {
		if !slices.Contains(from.unstarted, q) {
			continue
		}
		moved := handover.Portal{Statement: exportStatement(snapshot, q.prepared), ResultFormats: q.formats}
		if err := moved.SetValues(q.params, &s.format, s.env.Encoding.Encode); err != nil {
			return nil, err
		}
		m.Portals[name] = moved
	}
	return m, nil
}

func exportStatement(snapshot catalog.Snapshot, p *Prepared) handover.Statement {
	return handover.Statement{SQL: p.sql, OwnText: p.ownText, FromSQL: p.fromSQL, Made: p.made,
		Reading: p.reading.Export(snapshot), Runs: p.runs, Reruns: p.reruns}.Described(p.Params, p.Columns)
}

// Resume is NewAs for a session that a follower hands over.
func (e *Engine) Resume(ctx context.Context, pid int32, user, database string, options map[string]string, state []byte) (*Session, error) {
	var m handover.Session
	if err := m.Decode(state); err != nil {
		return nil, err
	}
	newStore, release, err := m.ResumeTxn(ctx, e.DB.(*shard.DB), e.newStoreSession)
	if err != nil {
		return nil, err
	}
	defer release()
	s, err := e.openWith(newStore, cmp.Or(m.Started, e.Now()), pid, login.ClientBackend, user, database, options)
	if err != nil {
		return nil, err
	}
	if err := s.importState(&m); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *Session) importState(m *handover.Session) error {
	s.Attach(&client.Local{})
	s.notices.Take() // the client has had the notices of the session's start
	for _, name := range m.Libraries {
		s.addLibrary(name)
	}
	s.handover.skip = m.Skip
	s.format.Lax.Store(m.WeakISN)
	s.sequences.Import(m.Sequences)
	marks := s.vars.Import(m.Settings)
	if s.vars.Invalidate(); s.env.User.OID != m.User || s.env.Database.OID != m.Database {
		return pgerr.New(pgerr.InsufficientPrivilege, "the session's role or database has been revoked, renamed or dropped")
	}
	if m.Txn != nil {
		s.begin()
		s.env.TxnTime, s.block, s.env.ReadOnly, s.env.Queried, s.counts = m.Began, m.Block, m.ReadOnly, m.Queried, m.Counts
		if limit := s.current().txnTimeout; limit > 0 {
			s.setTxnTimeout(0)
			s.setTxnTimeout(max(limit-m.Age, 1))
		}
		s.checks.RollbackTo(m.Constraints.Mark())
		for i, sp := range m.Savepoints {
			s.savepoints = append(s.savepoints, savepoint{name: sp.Name, index: i, mark: sp.Mark, readOnly: sp.ReadOnly, counts: sp.Counts,
				checks: sp.Constraints.Mark(), notify: notify.Mark{Notes: sp.Notifications, Listens: sp.Listens}, vars: marks[i]})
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
	return s.notify.Import(m.Notifications, m.Listener)
}

// importStatement leaves out a statement that cannot run any more, because one of its types has been dropped.
func (s *Session) importStatement(snapshot catalog.Snapshot, name string, m handover.Statement) error {
	params, ok := m.ResolveTypes(snapshot)
	if !ok {
		return nil
	}
	list, err := m.Parse(s.format.Level)
	if err != nil {
		return err
	}
	p := &Prepared{sql: m.SQL, ownText: m.OwnText, fromSQL: m.FromSQL, made: m.Made, Params: params, Columns: m.Columns, statement: m.Find(name, list), described: true,
		runs: m.Runs, reruns: m.Reruns}
	if p.reading, err = m.Reading.Import(&s.envs.rebind, snapshot); err != nil {
		return err
	}
	return s.keep(name, p)
}
