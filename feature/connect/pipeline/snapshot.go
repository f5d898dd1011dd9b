package pipeline

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

func copies(m *member) bool { return m.state.Copy != "" }

func (x *streamSource) needsSnapshot() bool {
	return x.verification != nil || slices.ContainsFunc(x.members, copies)
}

// changeRequest has no position if all tables are copied, since the log may be lost then.
func (x *streamSource) changeRequest() fdw.ChangeRequest {
	r := x.database.request
	r.Tables = slices.Clone(r.Tables)
	for i, m := range x.members {
		if r.Tables[i].Skip = copies(m); !copies(m) && x.position != "" {
			r.Tables[i].State, r.Position, r.Log = m.state.Source, x.position, x.all[0].state.Log
		} else if m.state.Copy == resyncCopy { // it may name columns that the copy has to clear
			r.Tables[i].State = m.state.Source
		}
	}
	return r
}

// chooseCopies completes the set of tables to copy. Skipping a table's changes also skips their cascades, so those tables join it.
func (x *streamSource) chooseCopies(s ext.Session) error {
	snapshot, err := s.Catalog()
	if err != nil || x.database == nil || x.stream != nil {
		return err
	}
	copiedParent := func(r *desc.Relation) int {
		return slices.IndexFunc(x.members, func(m *member) bool {
			return r != nil && copies(m) && slices.ContainsFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return f.Target == m.target })
		})
	}
	for changed := true; changed; {
		changed = false
		for i, m := range x.members {
			if x.position == "" {
				m.state.Copy = cmp.Or(m.state.Copy, firstCopy)
			}
			if !copies(m) && len(x.described[i].Cascades) > 0 {
				if parent := copiedParent(snapshot.Relation(m.target)); parent >= 0 {
					m.state.Copy, m.state.Automatic, changed = resyncCopy, x.members[parent].state.Automatic, true
				}
			}
			if copies(m) {
				m.state.Filled, m.state.Omitted = nil, nil
			}
		}
	}
	return nil
}

// openChanges opens the stream of a database and reads its first batch.
func (x *streamSource) openChanges(t *transaction, until string, limit int) error {
	r := x.changeRequest()
	r.Until = until
	stream, err := x.database.Changes(t.s.Env(), r)
	if err == nil {
		x.stream = stream
		x.batch, err = stream.Next(t.s.Context(), limit)
	}
	return err
}

// takeSnapshot may wait for the source's open transactions. If a verification is cancelled or gets no snapshot, the pipeline goes on.
func (x *streamSource) takeSnapshot(s ext.Session, r fdw.ChangeRequest) (fdw.Snapshot, error) {
	v, env := x.verification, *s.Env()
	if v != nil {
		ctx, cancel := context.WithCancel(function.Pinned(s.Context()))
		defer cancel()
		defer context.AfterFunc(v.caller, cancel)()
		env.Context = ctx
	} else {
		r.Tables = r.Tables[:len(r.Tables)-x.missing]
	}
	snapshot, err := x.database.Snapshot(&env, r)
	answer := err
	if err != nil && env.Context.Err() == nil && x.database.migrator != nil && (pgerr.Is(err, pgerr.UndefinedTable) || x.missesTable(s)) {
		answer, err = errChanged, errTableMissing
	} else if err != nil && v != nil {
		err = errChanged
	}
	if err != nil && v != nil && env.Context.Err() == nil {
		x.verification = nil
		v.reply(answer)
	}
	return snapshot, err
}

var errTableMissing = errors.New("the source has dropped a table")

// missesTable reports whether the source lacks a table that is not suspended yet.
func (x *streamSource) missesTable(s ext.Session) bool {
	relations, _ := remoteRelations(s, x.members) // the caller has an error to report
	return slices.ContainsFunc(relations, func(r connector.Relation) bool { return r.Missing })
}

// synchronize brings all tables to the position of a new snapshot: some by their changes, and the others by copying them.
func (x *streamSource) synchronize(t *transaction, limit int) error {
	r := x.changeRequest()
	snapshot, err := x.takeSnapshot(t.s, r)
	if errors.Is(err, errTableMissing) && !x.needsSnapshot() { // the log has its last changes
		if err = x.openChanges(t, "", limit); err == nil {
			err = x.follow(t, limit)
		}
		return err
	} else if errors.Is(err, errTableMissing) {
		return errChanged
	} else if err != nil {
		return err
	}
	if x.verification != nil {
		x.verification.snapshot = snapshot
	} else {
		defer snapshot.Close()
	}
	x.snapshot = snapshot
	defer func() { x.snapshot = nil }()
	if err := t.prepareCopies(); err != nil {
		return err
	}
	if x.batch = (fdw.StreamBatch{Position: snapshot.Position()}); r.Position != "" {
		if err := x.catchUp(t, snapshot.Position(), limit); err != nil {
			return err
		}
	} else {
		x.all[0].state.Log = fdw.LogState{Origin: snapshot.Position()}
	}
	for i, m := range x.members {
		if !copies(m) {
			continue
		}
		err := t.Copy(snapshot.Table(i), func() ([]record.Record, error) {
			t.pace()
			records, err := snapshot.Read(t.s.Context(), i, limit)
			t.observe(records)
			return records, err
		}, m.state.Copy == resyncCopy)
		if err == nil {
			err = t.noteOwnRows(i)
		}
		if err != nil {
			return err
		}
		if m.state.Copy == resyncCopy {
			t.resynced = append(t.resynced, i)
		}
		x.described[i], m.state.Source, m.state.Copy, m.state.Automatic = snapshot.Table(i), snapshot.State(i), "", false
	}
	return nil
}

func (x *streamSource) catchUp(t *transaction, until string, limit int) error {
	defer x.closeStream()
	err := x.openChanges(t, until, limit)
	for err == nil {
		if _, err := t.apply(x.batch); err != nil || x.batch.End {
			return err
		}
		x.batch, err = x.stream.Next(t.s.Context(), limit)
	}
	return err
}
