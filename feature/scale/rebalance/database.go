package rebalance

import (
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/types"
)

// A placed database has a colocation with one shard. Its tables join and leave that while it is in the meta group, one at a time
// and without a rewrite. Every state between is valid, so an interrupted call can be repeated.

// tableLockTimeout, in ms, limits how long queries queue behind a table's change.
const tableLockTimeout = 500

func moveDatabase(s ext.Session, args ext.Row) (any, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	d := catalog.DatabaseNamed(c, args.Text(0))
	switch {
	case d == nil:
		return nil, pgerr.Newf(pgerr.UndefinedDatabase, "database \"%s\" does not exist", args.Text(0))
	case args.Int(1) == int64(kv.MetaGroup):
	case d.Root != 0 || len(catalog.Branches(c, d)) > 0:
		return nil, pgerr.Unsupported("placing a branch, or a database that has branches,")
	}
	return nil, Control(s, func(ctx context.Context, r *Rebalancer) error {
		for _, o := range shard.Of(s.Store()).LockedRelations() {
			if t := c.Relation(types.OID(o.Object)); o.Database == uint32(d.OID) && t != nil && t.OID >= desc.FirstUser && distribution.Obstacle(t) == "" {
				return errOwnLocks()
			}
		}
		to, err := r.Group(ctx, args.Int(1))
		if err != nil {
			return err
		}
		conn, err := r.host.Connect(ext.Login{Database: d.Name, Application: "move_database"})
		if err != nil {
			return err
		}
		defer conn.Close()
		m := &databaseMove{Rebalancer: r, ctx: ctx, database: d, conn: conn, notice: s.Notice}
		return r.exclusively(ctx, func() error {
			if to == kv.MetaGroup {
				return m.unplace()
			}
			return m.place(to)
		})
	})
}

type databaseMove struct {
	*Rebalancer
	ctx      context.Context
	database *desc.Database
	conn     ext.Conn // to that database
	notice   func(*ext.Error)
}

func (m *databaseMove) colocation() *placement.Colocation {
	return shard.Labelled(m.db.Placement(), uint32(m.database.OID), distribution.DatabaseLabel)
}

func (m *databaseMove) place(to kv.GroupID) error {
	var c *placement.Colocation
	err := m.update(func(t *shard.Txn, w catalog.Writer) (err error) {
		c, err = t.UseColocation(m.ctx, uint32(m.database.OID), distribution.DatabaseLabel, kv.Wait{}, func([]kv.GroupID) (*placement.Colocation, error) {
			id, err := w.NewOID(m.ctx)
			return &placement.Colocation{ID: uint32(id), Shards: []placement.Shard{allBuckets}}, err
		})
		return err
	})
	if err == nil && c.Owner(0) == kv.MetaGroup {
		err = m.adoptTables()
	}
	if err != nil {
		return err
	}
	return m.moveOne(m.ctx, c.ID, 0, to)
}

// adoptTables gives rules to the ordinary tables. Those of extensions stay, as in CREATE TABLE.
func (m *databaseMove) adoptTables() error {
	c, err := m.host.Catalog(m.database.Name)
	if err != nil {
		return err
	}
	var members []desc.ID
	for e := range c.All(desc.ClassExtension) {
		members = append(members, e.(*desc.Extension).Members...)
	}
	for o := range c.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.OID < desc.FirstUser || r.Kind != desc.Table || r.Persistence == desc.Temp || !m.ordinary(r) || slices.Contains(members, r.ID()) {
			continue
		}
		if err := m.dropPostingLists(c, r); err != nil {
			return err
		} else if err := m.changeTable(r.OID, m.adopt); err != nil {
			return err
		}
	}
	return nil
}

// dropPostingLists rebuilds a table's GIN indexes with an entry for each term of a row, the layout of tables in other groups.
func (m *databaseMove) dropPostingLists(c catalog.Snapshot, r *desc.Relation) error {
	if distribution.Obstacle(r) != "" || r.Compressed() { // it stays where it is
		return nil
	}
	for _, index := range r.Indexes {
		if !c.Relation(index).Index.PostingLists {
			continue
		}
		err := m.whileBusy(func() error {
			return m.conn.Do(m.ctx, func(s ext.Session) error { return engine.SessionOf(s).DropPostingLists(index) })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *databaseMove) ordinary(r *desc.Relation) bool {
	return distribution.SpecOf(r) == distribution.Spec{} && !distribution.Placed(m.db, r)
}

func (m *databaseMove) adopt(t *shard.Txn, c catalog.Snapshot, r *desc.Relation) error {
	if r == nil || !m.ordinary(r) {
		return nil
	}
	obstacle := distribution.Obstacle(r)
	if t.Forks().Depth(kv.StorageID(r.Storage)) > 0 {
		obstacle = "a copy-on-write fork"
	} else if r.Compressed() { // a move would decompress it
		obstacle = "a compressed table"
	}
	if obstacle != "" {
		m.notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: ext.QualifiedName(c, r) + " stays in group 0, because it is " + obstacle})
		return nil
	}
	return distribution.Placer{Context: m.ctx, Txn: t, Catalog: c, Database: m.database.OID}.Table(r, true)
}

func (m *databaseMove) unplace() error {
	for c := m.colocation(); c != nil; c = m.colocation() { // tables may be created meanwhile
		if err := m.moveOne(m.ctx, c.ID, 0, kv.MetaGroup); err != nil {
			return err
		}
		for _, rule := range m.db.Placement().Rules(c.ID) {
			if m.db.Placement().Rule(rule.Storage) == nil {
				continue
			}
			err := m.changeTable(types.OID(rule.Table), func(t *shard.Txn, _ catalog.Snapshot, _ *desc.Relation) error { return t.Unplace(c.ID, rule.Table) })
			if err != nil {
				return err
			}
		}
		if err := m.db.Update(m.ctx, func(t *shard.Txn) error { return t.DropUnused(m.ctx, c.ID) }); err != nil {
			return err
		}
		if m.colocation() != nil && !m.host.Sleep(m.ctx, time.Second) {
			return m.ctx.Err()
		}
	}
	return nil
}

// update runs a transaction in the database.
func (m *databaseMove) update(fn func(*shard.Txn, catalog.Writer) error) error {
	return m.conn.Do(m.ctx, func(s ext.Session) error {
		x, err := engine.SessionOf(s).DDL()
		if err != nil {
			return err
		}
		return fn(shard.Of(s.Store()), x.Writer)
	})
}

// changeTable calls fn under an exclusive lock, with nil if the table is gone. It writes the descriptor again, which invalidates plans.
func (m *databaseMove) changeTable(oid types.OID, fn func(*shard.Txn, catalog.Snapshot, *desc.Relation) error) error {
	return m.whileBusy(func() error {
		return m.update(func(t *shard.Txn, w catalog.Writer) error {
			r, err := m.lockTable(t, w, oid, tableLockTimeout)
			if err != nil {
				return err
			}
			if err := fn(t, w.Snapshot(), r); err != nil || r == nil {
				return err
			}
			return w.Put(m.ctx, r.Clone())
		})
	})
}

func (m *databaseMove) lockID(table types.OID) kv.ObjectID {
	return kv.ObjectID{Database: uint32(m.database.OID), Class: uint32(desc.ClassRelation), Object: uint32(table)}
}

// lockTable locks a table exclusively, and returns it unless it is gone.
func (m *databaseMove) lockTable(t *shard.Txn, w catalog.Writer, oid types.OID, timeout int64) (*desc.Relation, error) {
	if err := t.LockRelation(m.ctx, m.lockID(oid), kv.AccessExclusive, kv.Wait{Timeout: timeout}); err != nil {
		return nil, err
	}
	err := w.Lock(m.ctx, desc.ID{Class: desc.ClassRelation, OID: oid})
	return w.Snapshot().Relation(oid), err
}

// whileBusy repeats an attempt, after a pause, as long as it does not get a lock.
func (m *databaseMove) whileBusy(attempt func() error) error {
	for {
		err := attempt()
		if !errors.Is(err, kv.ErrLockTimeout) && !pgerr.Is(err, pgerr.LockNotAvailable) && !pgerr.Is(err, pgerr.TRDeadlockDetected) {
			return err
		} else if !m.host.Sleep(m.ctx, checkEvery) {
			return m.ctx.Err()
		}
	}
}
