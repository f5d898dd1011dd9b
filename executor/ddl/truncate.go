package ddl

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/privilege"
	"datapunk/executor/distribution"
	"datapunk/executor/dml"
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
)

// truncate runs TRUNCATE, by giving the tables new, empty storage.
func (x storageDDL) truncate(u *logical.Truncate) error {
	var list []*desc.Relation
	var foreign foreignTruncations
	chosen := map[types.OID]bool{}
	add := func(oid types.OID, named bool) error {
		if chosen[oid] {
			return nil
		}
		chosen[oid] = true
		if rel := x.Writer.Snapshot().Relation(oid); named && rel != nil {
			if err := privilege.Relation(rel).Allows(x.Writer.Snapshot(), x.User, desc.Truncate); err != nil {
				// check before waiting for the lock
				return err
			}
		}
		if err := x.lock(oid, kv.AccessExclusive); err != nil {
			return err
		}
		rel := x.Writer.Snapshot().Relation(oid)
		if rel == nil {
			return pgerr.Newf(pgerr.UndefinedTable, "relation with OID %d does not exist", oid)
		}
		if err := foreign.add(x.Writer.Snapshot(), rel); err != nil {
			return err
		}
		list = append(list, rel)
		if named {
			return privilege.Relation(rel).Allows(x.Writer.Snapshot(), x.User, desc.Truncate)
		}
		return nil
	}
	for _, oid := range u.Tables {
		first := len(list)
		if err := add(oid, true); err != nil {
			return err
		}
		for i := first; i < len(list) && !u.Only[oid]; i++ {
			for _, child := range list[i].Children {
				if r := x.Writer.Snapshot().Relation(child); r != nil && r.IsOtherSessionsTemp(u.Temp) {
					continue
				}
				if err := add(child, false); err != nil {
					return err
				}
			}
		}
	}
	for asked := 0; asked < len(list); { // breadth first, the order of PostgreSQL's notices
		var round []types.OID
		for ; asked < len(list); asked++ {
			for _, oid := range list[asked].References {
				child := x.Writer.Snapshot().Relation(oid)
				if child == nil || chosen[oid] {
					continue
				}
				enforced := func(f desc.ForeignKey) bool { return f.Target == list[asked].OID && !f.NotEnforced }
				if !u.Cascade && !slices.ContainsFunc(child.ForeignKeys, enforced) {
					continue
				} else if !u.Cascade {
					return pgerr.New(pgerr.FeatureNotSupported, "cannot truncate a table referenced in a foreign key constraint").
						WithDetail("Table \"%s\" references \"%s\".", child.Name, list[asked].Name).
						WithHint("Truncate table \"%s\" at the same time, or use TRUNCATE ... CASCADE.", child.Name)
				}
				round = append(round, oid)
				if child.Partition != nil { // its rows are in its partitions
					for _, part := range child.InheritanceTree(x.Writer.Snapshot())[1:] {
						if !chosen[part.OID] {
							round = append(round, part.OID)
						}
					}
				}
			}
		}
		slices.Sort(round)
		for _, oid := range slices.Compact(round) {
			x.notice(pgerr.SuccessfulCompletion, "truncate cascades to table \"%s\"", x.Writer.Snapshot().Relation(oid).Name)
			if err := add(oid, true); err != nil {
				return err
			}
		}
	}
	if err := x.fireTruncateTriggers(list, desc.Before); err != nil {
		return err
	}
	told := note.Truncation{Database: x.Writer.Snapshot().Database(), Cascade: u.Cascade, Restart: u.Restart}
	for _, rel := range list {
		if rel.Source != nil {
			continue
		}
		if rel.Persistence == desc.Permanent {
			told.Tables = append(told.Tables, rel.OID)
		}
		if err := x.truncateStorage(rel.OID); err != nil {
			return err
		}
		x.Tally.Truncated(rel.OID)
		if u.Restart {
			if err := x.restartSequences(rel.OID); err != nil {
				return err
			}
		}
	}
	for _, f := range foreign {
		if err := f.wrapper.Truncate(x.Env, f.tables, x.User, u.Cascade, u.Restart); err != nil {
			return err
		}
	}
	if told.Tables != nil {
		if err := x.Txn.Note(told.Note(), false); err != nil {
			return err
		}
	}
	return x.fireTruncateTriggers(list, 0)
}

// fireTruncateTriggers fires the BEFORE TRUNCATE triggers if kind is desc.Before, and otherwise queues the AFTER
// TRUNCATE triggers.
func (x storageDDL) fireTruncateTriggers(list []*desc.Relation, kind desc.Fires) error {
	for _, r := range list {
		for _, id := range r.Triggers {
			t := x.Writer.Snapshot().Get(desc.ClassTrigger, id).(*desc.TriggerDef)
			if !t.On(kind|desc.OnTruncate) || !dml.FiresUnder(t.Enabled, x.Session.Replica()) {
				continue
			}
			fire := func([]byte) error {
				_, err := x.Session.Fire(&op.Firing{Trigger: t, Table: r, Event: desc.OnTruncate})
				return err
			}
			var err error
			if kind == 0 {
				err = x.Session.Deferred(&op.Duty{Env: &op.Env{Env: &eval.Env{Env: x.Env}}, Run: fire}, nil)
			} else {
				err = fire(nil)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// TruncateStorage replaces the storage of a table and its indexes by empty storage.
func (x *Executor) TruncateStorage(oid types.OID) error {
	return x.authorizer().storage().truncateStorage(oid)
}

func (x storageDDL) truncateStorage(oid types.OID) error {
	if x.Emptying != nil {
		if err := x.Emptying(x.Writer.Snapshot(), x.Writer.Snapshot().Relation(oid)); err != nil {
			return err
		}
	}
	rel := x.Writer.Snapshot().Relation(oid).Clone()
	placed := distribution.Placed(x.Txn, rel)
	swap := func(r *desc.Relation) error {
		x.Txn.DropStorage(kv.StorageID(r.Storage))
		storage, err := x.Txn.CreateStorage(x.Context)
		if err != nil {
			return err
		}
		r.Storage, r.Since, r.Before, r.OpaqueKeys = uint32(storage), 0, nil, false
		return x.Writer.Put(x.Context, r)
	}
	if err := swap(rel); err != nil {
		return err
	}
	if stored, _ := x.Writer.Snapshot().Get(desc.ClassStatistics, oid).(*desc.Statistics); stored.Counted() {
		emptied := *stored
		emptied.Emptied = true
		if err := x.Writer.Put(x.Context, &emptied); err != nil {
			return err
		}
	}
	x.Session.RowCount(rel.Storage, 0, 0, 0) // so that the row count is not estimated from old statistics
	for _, i := range rel.Indexes {
		index := x.Writer.Snapshot().Relation(i).Clone()
		if i == rel.Primary {
			index.Storage = rel.Storage
			if err := x.Writer.Put(x.Context, index); err != nil {
				return err
			}
			continue
		}
		index.Index.BareKeys = false
		if err := swap(index); err != nil {
			return err
		}
	}
	return x.backfill().Placer().Table(rel, placed)
}

// restartSequences restarts the sequences that a table owns, for RESTART IDENTITY.
func (x storageDDL) restartSequences(oid types.OID) error {
	sequences, err := x.lockSequences(oid)
	if err != nil {
		return err
	}
	for _, sequence := range sequences {
		c := x.Writer.Snapshot().Relation(sequence).Clone()
		storage, err := x.Txn.CreateStorage(x.Context)
		if err != nil {
			return err
		}
		x.Txn.DropStorage(kv.StorageID(c.Storage))
		c.Storage = uint32(storage)
		if err := x.Writer.Put(x.Context, c); err != nil {
			return err
		}
	}
	return nil
}
