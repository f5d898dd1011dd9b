package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/cluster/rpc"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/index/column"
	"datapunk/internal/clock"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/txn"
	"datapunk/types"
)

// A placed table has column segments in the store of each of its groups' leaders, of all rows there (decision 080). A follower builds
// none: it may not have applied a load yet, whose rows would never count as changed.

// BuildInGroup calls Runner.BuildShardSegments.
const BuildInGroup shard.GroupMethod[ShardBuild, rpc.None] = "segments.build"

// ShardBuild asks for the segments of a table in one group.
type ShardBuild struct {
	Group           kv.GroupID
	Database, Table types.OID
	Storage         kv.StorageID
	// Worth says that the table is large or busy enough for its first segments.
	Worth bool
	// Stale is the fraction of changed rows above which existing ones are renewed.
	Stale float64
}

// shardBuild returns the request for a placed table, unless it has no use for segments.
func (e *Node) shardBuild(snapshot catalog.Snapshot, r *desc.Relation, stale float64) (_ ShardBuild, ok bool) {
	if r == nil || r.Partition != nil || !distribution.Placed(e.DB, r) || columnarMode(snapshot, r) == "off" {
		return ShardBuild{}, false
	} else if e.DB.(*shard.DB).CheckRestored() != nil { // the rows are still arriving
		return ShardBuild{}, false
	}
	rows := e.Tables.Provider(snapshot, nil).Rows(r.OID)
	return ShardBuild{Database: snapshot.Database(), Table: r.OID, Storage: kv.StorageID(r.Storage), Worth: e.worthSegments(snapshot, r, rows), Stale: stale}, true
}

func (m Runner) vacuumShardSegments(ctx context.Context, snapshot catalog.Snapshot, r *desc.Relation) error {
	b, ok := m.node.shardBuild(snapshot, r, segmentVacuumed)
	if !ok {
		return nil
	} else if columnarMode(snapshot, r) == "on" {
		b.Stale = 0
	}
	return shard.EachGroup(ctx, distribution.GroupsOf(m.node.DB, r), func(ctx context.Context, group kv.GroupID) error {
		b := b
		b.Group = group
		_, err := BuildInGroup.Call(ctx, m.node.DB.(*shard.DB).Node(), group, b)
		return err
	})
}

// TendShardSegments is autovacuum for one replica. A leader builds the segments that are due, and a former leader drops them.
func (e *Node) TendShardSegments(ctx context.Context, group kv.GroupID, store *txn.DB) (first error) {
	m := distribution.MapOf(e.DB)
	for _, c := range m.Colocations() {
		e.Catalog.Keep(types.OID(c.Database))
		snapshot, err := e.Catalog.Latest(types.OID(c.Database))
		if err != nil || !slices.Contains(c.Groups(), group) || slices.Contains(c.Stale, group) {
			continue
		}
		for _, rule := range m.Rules(c.ID) {
			r := snapshot.Relation(types.OID(rule.Table))
			if b, ok := e.shardBuild(snapshot, r, segmentStale); ok && b.Storage == rule.Storage {
				b.Group = group
				if err := e.tendShard(ctx, store, b); err != nil && first == nil {
					first = fmt.Errorf("table %s: %w", r.Name, err)
				}
			}
		}
	}
	return first
}

// DropShardSegments is EvictSegments and DropSegments for the replica of a data group.
func (e *Node) DropShardSegments(ctx context.Context, group kv.GroupID, store *txn.DB) error {
	if group == kv.MetaGroup {
		return nil
	}
	tables := column.TablesOf(store.Decoder())
	tables.Tidy(store.Horizon())
	return e.dropUnwanted(ctx, group, store, tables)
}

func (e *Node) tendShard(ctx context.Context, store *txn.DB, b ShardBuild) error {
	tables := column.TablesOf(store.Decoder())
	have := tables.Newest(b.Storage)
	if have != nil && (int64(e.Now()) > have.Old || have.Merged.Load() > max(threshold.RebuildMergedRows, 4*have.PatchCost())) {
		b.Stale = 0
	}
	due, err := b.due(ctx, store)
	switch {
	case !due || err != nil:
	case !store.Following() && e.Now() < e.Tables.Rows.RetryAt(uint32(b.Storage)):
	case !store.Following():
		b.Stale = 0 // they have been counted
		_, err = BuildInGroup.Call(ctx, e.DB.(*shard.DB).Node(), b.Group, b)
	case have != nil:
		err = dropSegments(ctx, store, tables, b.Storage, have, kv.Wait{})
	}
	return err
}

// due reports whether a store's segments are missing or stale.
func (b ShardBuild) due(ctx context.Context, store kv.DB) (bool, error) {
	tables := column.TablesOf(store.Decoder())
	have := tables.Newest(b.Storage)
	if have == nil && tables.IsCompressed(b.Storage) {
		return outgrewCompression(store, b.Storage), nil
	} else if have == nil {
		return b.Worth, nil
	}
	s := store.NewSession()
	defer s.Close()
	view, err := s.Begin(kv.TxnOptions{ReadOnly: true}).View(ctx)
	if err != nil {
		return false, err
	}
	defer view.Close()
	tolerated := int(b.Stale * float64(have.Rows()))
	changed, err := column.CountChanges(ctx, view, b.Storage.Span(), have.Since, tolerated+1)
	return changed > tolerated, err
}

// BuildShardSegments brings a table's segments up to date in the store of a group that this node leads. It gives up while a large or
// a prepared transaction is open there.
func (m Runner) BuildShardSegments(ctx context.Context, store *txn.DB, b ShardBuild) error {
	s := store.NewSession()
	defer s.Close()
	local, begun := s.Begin(kv.TxnOptions{Local: true}), m.node.Now()
	defer local.Rollback()
	if err := local.LockRow(ctx, column.Key(b.Storage), kv.Exclusive, kv.Wait{}); err != nil {
		return err
	} else if due, err := b.due(ctx, store); !due || err != nil {
		return err
	}
	tables := column.TablesOf(store.Decoder())
	first := tables.Newest(b.Storage) == nil
	err := m.withShardView(ctx, store, local, b, func(view kv.View, t *table.Table) error {
		return m.writeSegments(ctx, local, view, t, tables, begun)
	})
	if errors.Is(err, errNotNow) {
		return nil
	} else if err != nil {
		return err
	} else if _, err := local.Commit(ctx); err != nil {
		return err
	}
	if made := tables.Newest(b.Storage); first && made != nil && made.Rows() >= threshold.ScannedSegmentRows {
		return store.Shelve() // else each scan would look for changes among the last rows of the load
	}
	return nil
}

var errNotNow = errors.New("the segments cannot be built now")

// withShardView calls fn with a view such that a scan for later changes finds every write that it misses.
func (m Runner) withShardView(ctx context.Context, store *txn.DB, local kv.Txn, b ShardBuild, fn func(kv.View, *table.Table) error) error {
	if _, err := m.node.openPlaced(ctx, b); err != nil { // its load has committed, and the store has it
		return err
	}
	if _, kept := store.Remembered()[b.Storage]; !kept {
		if err := store.Remember(b.Storage, store.Visible()); err != nil {
			return err
		}
	}
	view, err := local.View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	const pause, pauses = 10 * time.Millisecond, 100
	for n := 0; store.Resolved() < view.Snapshot(); n++ {
		if err := clock.Sleep(ctx, clock.Wall{}, pause); err != nil || n == pauses {
			return cmp.Or(err, errNotNow)
		}
	}
	t, err := m.node.openPlaced(ctx, b) // again, so that it has every column of the rows in the view
	if err != nil || !view.Settled() {
		return cmp.Or(err, errNotNow)
	}
	return fn(view, t)
}

// openPlaced opens a table as the cluster has it now, and then confirms that this node leads the group.
func (e *Node) openPlaced(ctx context.Context, b ShardBuild) (*table.Table, error) {
	db := e.DB.(*shard.DB)
	if err := db.CatchUp(ctx); err != nil {
		return nil, err
	}
	snapshot, err := e.Catalog.Latest(b.Database)
	if err != nil {
		return nil, errNotNow // dropped
	}
	r := snapshot.Relation(b.Table)
	if r == nil || kv.StorageID(r.Storage) != b.Storage {
		return nil, errNotNow
	} else if err := db.Node().ConfirmLead(ctx, b.Group); err != nil {
		return nil, err
	}
	return table.Open(r, snapshot)
}
