package rebalance

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/types"
)

// A table is distributed online without a rewrite (decision 057). It enters a staging colocation whose shards are all in the meta
// group. Those move until they match the final colocation, which then takes over its rules. Every state between is a valid
// distributed table, so an interrupted call can be repeated.

const (
	// stagingMark and a number follow the final colocation's name in that of a staging one, and so in its label.
	stagingMark = "/staging-"
	finishHint  = "Repeat the call of create_distributed_table_concurrently with the same arguments."
)

// Staged reports whether Distribute has begun with a table, and not finished.
func Staged(spec distribution.Spec) bool { return strings.Contains(spec.Colocation, stagingMark) }

// FinalSpec returns the one that a table has once it is no longer Staged.
func FinalSpec(spec distribution.Spec) distribution.Spec {
	spec.Colocation, _, _ = strings.Cut(spec.Colocation, stagingMark)
	return spec
}

// ErrStaged refuses the use of a Staged table.
func ErrStaged(r *desc.Relation) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table \"%s\" is still being distributed", r.Name).WithHint(finishHint)
}

// pinned reports whether large values may be outside their rows' buckets. Only Distribute may then move the shards.
func pinned(c *placement.Colocation) bool {
	return strings.Contains(c.Label, stagingMark) && c.Owned(kv.MetaGroup) == placement.AllBuckets()
}

// Distribute gives a table of the current role a distribution, while others use it. Its steps commit by themselves. statement is the
// equivalent ALTER TABLE.
func Distribute(s ext.Session, table types.OID, spec distribution.Spec, statement string) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	return Control(s, func(ctx context.Context, r *Rebalancer) error {
		database, txn := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database), shard.Of(s.Store())
		d := &distributor{databaseMove{Rebalancer: r, ctx: ctx, database: database, notice: s.Notice}, table, s.User().OID, spec, statement, s.Setting("search_path")}
		tables, err := d.tree(func(oid types.OID) (*desc.Relation, error) { return c.Relation(oid), nil })
		if err != nil {
			return err
		}
		locked := txn.LockedRelations()
		if engine.SessionOf(s).Uncommitted() || slices.ContainsFunc(tables, func(r *desc.Relation) bool { return slices.Contains(locked, d.lockID(r.OID)) }) {
			return pgerr.New(pgerr.ActiveSqlTransaction, "cannot distribute a table concurrently in a transaction that has used it or has written").
				WithHint("Call the function outside a transaction block.")
		}
		if err := d.check(txn, c, tables); err != nil {
			return err
		}
		if d.conn, err = r.host.Connect(ext.Login{Database: database.Name, Application: "create_distributed_table_concurrently"}); err != nil {
			return err
		}
		defer d.conn.Close()
		for _, t := range tables {
			if err := d.dropPostingLists(c, t); err != nil {
				return err
			}
		}
		return d.run()
	})
}

type distributor struct {
	databaseMove
	table, role           types.OID
	spec                  distribution.Spec // the final one
	statement, searchPath string
}

func (d *distributor) run() error {
	var staging uint32
	err := d.whileBusy(func() error {
		return d.changeTree(func(t *shard.Txn, w catalog.Writer, tables []*desc.Relation) (err error) {
			staging, err = d.stage(t, w, tables)
			return err
		})
	})
	if err == nil {
		err = d.relocateValues(staging)
	}
	if err != nil {
		return err
	}
	return d.whileBusy(func() error {
		return d.exclusively(d.ctx, func() error {
			if err := d.align(staging); err != nil {
				return err
			}
			return d.changeTree(func(t *shard.Txn, w catalog.Writer, tables []*desc.Relation) error {
				return d.colocate(t, w, tables, staging)
			})
		})
	})
}

// tree returns the table, and then its partitions.
func (d *distributor) tree(open func(types.OID) (*desc.Relation, error)) (tables []*desc.Relation, _ error) {
	for queue := []types.OID{d.table}; len(queue) > 0; queue = queue[1:] {
		r, err := open(queue[0])
		if err != nil {
			return nil, err
		} else if r == nil {
			return nil, pgerr.Newf(pgerr.UndefinedTable, "table with OID %d was dropped concurrently", queue[0])
		}
		if tables = append(tables, r); r.Partition != nil {
			queue = append(queue, r.Children...)
		}
	}
	return tables, nil
}

// changeTree runs a transaction that has locked and checked the tree. All its locks share one timeout.
func (d *distributor) changeTree(fn func(*shard.Txn, catalog.Writer, []*desc.Relation) error) error {
	if _, err := d.db.Node().EnsureGroups(d.ctx); err != nil { // too slow to be done under the locks
		return err
	}
	return d.alter(func(t *shard.Txn, w catalog.Writer) error {
		began := d.host.Now()
		tables, err := d.tree(func(oid types.OID) (*desc.Relation, error) {
			return d.lockTable(t, w, oid, max(tableLockTimeout-d.host.Now().Sub(began).Milliseconds(), tableLockTimeout/10))
		})
		if err == nil {
			err = d.check(t, w.Snapshot(), tables)
		}
		if err != nil {
			return err
		}
		return fn(t, w, tables)
	})
}

// alter is update for a change that event triggers and DDL hooks see as the caller's statement.
func (d *distributor) alter(fn func(*shard.Txn, catalog.Writer) error) error {
	return d.conn.Do(d.ctx, func(s ext.Session) error {
		session := engine.SessionOf(s)
		x, err := session.DDL()
		if err != nil {
			return err
		}
		return s.As(d.role, func() error {
			return session.WithSettings([]string{"search_path=" + d.searchPath}, func() error {
				return session.AlterTable(d.table, d.statement, func() error { return fn(shard.Of(s.Store()), x.Writer) })
			})
		})
	})
}

func (d *distributor) check(t *shard.Txn, c catalog.Snapshot, tables []*desc.Relation) error {
	if tables[0].Bound != nil {
		return pgerr.Unsupported("distributing a partition differently from its parent")
	}
	for _, r := range tables {
		if err := privilege.Relation(r).Owned(c, d.role); err != nil {
			return err
		}
		switch spec := distribution.SpecOf(r); {
		case Staged(spec) && FinalSpec(spec) == d.spec:
			continue
		case Staged(spec):
			return ErrStaged(r)
		case spec != distribution.Spec{}:
			return pgerr.Newf(pgerr.InvalidTableDefinition, "table \"%s\" is already distributed", r.Name)
		}
		if err := distribution.Check(c, withSpec(r, d.spec)); err != nil {
			return err
		}
		if reason := d.needsRewrite(t, c, r); reason != "" {
			return pgerr.Newf(pgerr.FeatureNotSupported, "cannot distribute table \"%s\" concurrently, because %s", r.Name, reason).
				WithHint("Call create_distributed_table, which locks and rewrites the table.")
		}
	}
	return nil
}

// needsRewrite says why a table's storage cannot be distributed as it is, or returns "".
func (d *distributor) needsRewrite(t *shard.Txn, c catalog.Snapshot, r *desc.Relation) string {
	switch {
	case distribution.Placed(t, r):
		return "its database is placed on a Raft group"
	case d.database.Root != 0 || len(catalog.Branches(c, d.database)) > 0 || t.Forks().Depth(kv.StorageID(r.Storage)) > 0:
		return "it may share its storage with a branch"
	case r.Partition != nil:
	case r.Compressed():
		return "it is compressed"
	case r.Reordered:
		return "it is not yet stored by its primary key"
	case r.ByInsertion:
		return "it is stored in insertion order"
	case r.Primary == 0: // its row numbers would need their buckets
		return "it has no primary key, or a deferrable one"
	}
	return ""
}

func withSpec(r *desc.Relation, spec distribution.Spec) *desc.Relation {
	r = r.Clone()
	r.Options = spec.Apply(r.Options)
	return r
}

// stage puts the tables in a staging colocation, unless they are in one, and returns it.
func (d *distributor) stage(t *shard.Txn, w catalog.Writer, tables []*desc.Relation) (uint32, error) {
	storage, spec, txn := kv.StorageID(tables[0].Storage), d.spec, &stagingTxn{Txn: t}
	if rule := t.Placement().Rule(storage); rule != nil {
		return rule.Colocation, nil
	}
	spec.Colocation += fmt.Sprint(stagingMark, uint32(storage))
	for _, r := range tables {
		r = withSpec(r, spec)
		if err := w.Put(d.ctx, r); err != nil {
			return 0, err
		}
		placer := distribution.Placer{Context: d.ctx, Txn: txn, Wait: kv.Wait{Timeout: tableLockTimeout}, Catalog: w.Snapshot(), Database: d.database.OID, NewOID: w.NewOID}
		if err := placer.Table(r, false); err != nil {
			return 0, err
		}
	}
	if txn.spread {
		d.notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "the table's vector indexes will be spread over all groups, which slows their searches",
			Hint: "REINDEX INDEX CONCURRENTLY makes them local."})
	}
	return t.Placement().Rule(storage).Colocation, nil
}

// stagingTxn adapts a distribution.Placer to storages that have rows already.
type stagingTxn struct {
	*shard.Txn
	spread bool // a vector index
}

func (t *stagingTxn) UseColocation(ctx context.Context, database uint32, label string, w kv.Wait, create func([]kv.GroupID) (*placement.Colocation, error)) (*placement.Colocation, error) {
	return t.Txn.UseColocation(ctx, database, label, w, func([]kv.GroupID) (*placement.Colocation, error) { return create([]kv.GroupID{kv.MetaGroup}) })
}

func (t *stagingTxn) Place(ctx context.Context, rule placement.Rule) error {
	if rule.Partitions != nil { // the index has a single structure
		rule.Method, rule.Fields, rule.Partitions, t.spread = placement.ByKey, nil, nil, true
	}
	return t.Txn.Place(ctx, rule)
}

func finalLabel(staging *placement.Colocation) string {
	label, _, _ := strings.Cut(staging.Label, stagingMark)
	return label
}

// align moves each bucket to its group in the final colocation. If that does not exist yet, it spreads them evenly.
func (d *distributor) align(staging uint32) error {
	groups, err := d.db.Node().EnsureGroups(d.ctx)
	c := d.db.Placement().Colocation(staging)
	if c == nil || err != nil { // changeTree finds out what has become of the table
		return err
	}
	final := shard.Labelled(d.db.Placement(), c.Database, finalLabel(c))
	if final == nil {
		final = &placement.Colocation{Shards: placement.EvenShards(d.spec.Shards, groups)}
	}
	c = c.Clone()
	var firsts []placement.Bucket
	for _, s := range final.Shards {
		c.Split(s.First)
		firsts = append(firsts, s.First)
	}
	if err := d.Split(d.ctx, staging, firsts...); err != nil {
		return err
	}
	for _, from := range c.Groups() {
		for _, to := range final.Groups() {
			shards := slices.DeleteFunc(slices.Clone(c.Shards), func(s placement.Shard) bool { return s.Group != from || final.Owner(s.First) != to })
			if from != to && len(shards) > 0 {
				if err := d.move(d.ctx, staging, to, shards...); err != nil {
					return err
				}
			}
		}
	}
	return d.db.Sweep(d.ctx, staging)
}

// colocate gives the tables to the final colocation, which it may create.
func (d *distributor) colocate(t *shard.Txn, w catalog.Writer, tables []*desc.Relation, staging uint32) error {
	if rule := t.Placement().Rule(kv.StorageID(tables[0].Storage)); rule == nil || rule.Colocation != staging {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "table \"%s\" was undistributed concurrently", tables[0].Name)
	}
	c, wait := t.Placement().Colocation(staging), kv.Wait{Timeout: tableLockTimeout}
	final, err := t.UseColocation(d.ctx, c.Database, finalLabel(c), wait, func(groups []kv.GroupID) (*placement.Colocation, error) {
		id, err := w.NewOID(d.ctx)
		return &placement.Colocation{ID: uint32(id), Shards: placement.EvenShards(d.spec.Shards, groups)}, err
	})
	if err != nil {
		return err
	}
	oids := map[uint32]bool{}
	for _, r := range tables {
		oids[uint32(r.OID)] = true
		if err := w.Put(d.ctx, withSpec(r, d.spec)); err != nil {
			return err
		}
	}
	if aligned, err := t.Colocate(d.ctx, staging, final.ID, oids, wait); aligned || err != nil {
		return err
	}
	return pgerr.New(pgerr.LockNotAvailable, "the final colocation has changed") // whileBusy tries again
}
