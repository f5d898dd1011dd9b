// Package tablespace moves the files of a node's stores between the data directory, other disks and S3, as the catalog wants them.
package tablespace

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	catalogstore "datapunk/catalog/store"
	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/index/column"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/store"
	"datapunk/kv/tier"
	"datapunk/kv/txn"
	"datapunk/server/cluster/peercache"
	"datapunk/types"
)

// The names of the settings.
const (
	tablespaceCacheSize = "datapunk.tablespace_cache_size"
	tablespaceTimeout   = "datapunk.tablespace_timeout"
	tablespaceRetention = "datapunk.tablespace_retention"
)

func init() {
	ext.Register(ext.Extension{Name: "tablespaces", Settings: []ext.Setting{
		{Name: tablespaceCacheSize, Kind: "integer", Default: "1048576", Unit: "kB", Max: math.MaxInt32, Context: "sighup",
			About: "The disk space for cached parts of S3 tablespaces."},
		{Name: tablespaceTimeout, Kind: "integer", Default: "10000", Unit: "ms", Min: 100, Max: 600000, Context: "sighup",
			About: "The deadline of a read from an S3 tablespace, retries included."},
		{Name: tablespaceRetention, Kind: "integer", Default: "3600", Unit: "s", Max: math.MaxInt32, Context: "sighup",
			About: "How long an obsolete file stays in its tablespace, for copies of the data directory."},
	}})
}

// placeEvery is the pause between two rounds of moving files.
const placeEvery = time.Second

// Mover places one node's files. It implements ddl.Tablespaces and engine.Tablespaces.
type Mover struct {
	// Context ends when the node stops.
	Context context.Context
	// Meta is the store of the meta group, and Routed that with the data groups.
	Meta    *txn.DB
	Routed  *shard.DB
	Catalog *catalogstore.Store
	Clock   clock.Clock

	// EachReplica calls fn for each open store.
	EachReplica func(ctx context.Context, fn func(context.Context, kv.GroupID, *txn.DB))
	Setting     func(name string) string
	Follows     func() bool
	IsStandby   func() bool
	// Peers returns the cache that the node shares with the others.
	Peers func() *peercache.Cold
	Logf  func(format string, args ...any)
}

// tieredStore is the Mover of one of the node's stores. It implements engine.TieredStore.
type tieredStore struct {
	*Mover
	group kv.GroupID
	db    *txn.DB
}

// each calls fn for all open stores, and returns the first error.
func (t *Mover) each(ctx context.Context, fn func(context.Context, tieredStore) error) (first error) {
	t.EachReplica(ctx, func(ctx context.Context, group kv.GroupID, db *txn.DB) {
		first = cmp.Or(first, fn(ctx, tieredStore{t, group, db}))
	})
	return first
}

func (t *Mover) EachStore(fn func(engine.TieredStore) error) error {
	return t.each(t.Context, func(_ context.Context, s tieredStore) error { return fn(s) })
}

// eachTiers calls fn for the stores that have anything in a tablespace, and returns their number.
func (t *Mover) eachTiers(fn func(*store.Tiers)) (n int64) {
	t.EachReplica(t.Context, func(_ context.Context, _ kv.GroupID, db *txn.DB) {
		if db.Tiers().InUse() {
			fn(db.Tiers())
			n++
		}
	})
	return n
}

func (t *Mover) storesInUse() int64 { return t.eachTiers(func(*store.Tiers) {}) }

// Run works until ctx ends. Without tablespaces it only waits for the catalog to change.
func (t *Mover) Run(ctx context.Context) {
	known := t.targets()
	for failing, converted := false, map[kv.GroupID]bool{}; ctx.Err() == nil; {
		if version := t.Catalog.Version(); len(t.targets()) == 0 && t.storesInUse() == 0 {
			_ = t.Catalog.Await(ctx, version)
			continue
		}
		t.configure()
		known = t.markNew(ctx, known)
		err := t.each(ctx, func(ctx context.Context, s tieredStore) error {
			err := s.Tiers().Place(ctx, s.placement, false)
			if err == nil && !converted[s.group] { // the conversion of a directory leaves out the files in tablespaces
				err = s.Tiers().Reencrypt(ctx, s.placement, func(dataKey string) bool { return dataKey == "" })
				converted[s.group] = err == nil
			}
			return err
		})
		if err != nil && !failing && ctx.Err() == nil {
			t.Logf("could not move files between tablespaces, will retry: %v", err)
		}
		failing = err != nil
		_ = clock.Sleep(ctx, t.Clock, placeEvery)
	}
}

// markNew does on a follower what CREATE TABLESPACE has done on the primary, and returns the tablespaces. Those that a node has at its
// start are left alone, since their disks may not be mounted.
func (t *Mover) markNew(ctx context.Context, known map[types.OID]tier.Target) map[types.OID]tier.Target {
	targets := t.targets()
	for oid, target := range targets {
		if _, seen := known[oid]; !seen && t.Follows() && !tier.IsBucket(target.Location) {
			_ = t.Tiers().Probe(ctx, target) // the first move reports a failure
		}
	}
	return targets
}

func (t *Mover) setting(name string) int64 {
	n, _ := strconv.ParseInt(t.Setting(name), 10, 64) // validated when it was set
	return n
}

func (t *Mover) configure() {
	cache, timeout := t.setting(tablespaceCacheSize)<<10/max(t.storesInUse(), 1), time.Duration(t.setting(tablespaceTimeout))*time.Millisecond
	t.EachReplica(t.Context, func(_ context.Context, _ kv.GroupID, db *txn.DB) { db.Tiers().Configure(cache, timeout) })
	t.Peers().SetTables(t.sharedTables())
}

// sharedTables returns the replicated tables in buckets, if the node shares its caches.
func (t *Mover) sharedTables() (list []kv.StorageID) {
	if !t.Peers().Active() {
		return nil
	}
	for r, target := range t.relations {
		if r.Index == nil && r.Persistence == desc.Permanent && tier.IsBucket(target.Location) {
			list = append(list, kv.StorageID(r.Storage))
		}
	}
	return list
}

func (t *Mover) shared() catalog.Snapshot {
	snapshot, _ := t.Catalog.Latest(0) // only a database can be missing
	return snapshot
}

func targetOf(space *desc.Tablespace) tier.Target {
	target := tier.Target{Location: space.Location}
	for _, option := range space.Options {
		if class, ok := strings.CutPrefix(option, "storage_class="); ok {
			target.Class = strings.ToUpper(class)
		}
	}
	return target
}

// targets returns the tablespaces that store files.
func (t *Mover) targets() map[types.OID]tier.Target {
	targets := map[types.OID]tier.Target{}
	for o := range t.shared().All(desc.ClassTablespace) {
		if space := o.(*desc.Tablespace); space.Stores {
			targets[space.OID] = targetOf(space)
		}
	}
	return targets
}

func (t tieredStore) placement() store.Placement {
	p := store.Placement{Storages: map[kv.StorageID]tier.Target{}, Retention: time.Duration(t.setting(tablespaceRetention)) * time.Second}
	for _, target := range t.targets() {
		p.Locations = append(p.Locations, target.Location)
	}
	if t.IsStandby() && !t.Tiers().InUse() { // the locations are the primary's, which a standby has to outlive
		return p
	}
	used := t.group == kv.MetaGroup || t.Tiers().InUse()
	for r, target := range t.relations {
		if t.group != kv.MetaGroup && t.Routed.Placement().Rule(kv.StorageID(r.Storage)) == nil {
			continue
		}
		for _, id := range t.Storages(r).All() {
			p.Storages[id] = target
		}
		used = used || target.Location != ""
	}
	if !used {
		p.Locations = nil // a data group takes a folder only when it needs one
	}
	return p
}

// relations yields the movable relations of the databases that are loaded or use a tablespace, and where each belongs.
func (t *Mover) relations(yield func(*desc.Relation, tier.Target) bool) {
	targets := t.targets()
	placed := func(d *desc.Database, m *catalogstore.Summary) bool {
		return targets[d.Space].Location != "" || slices.ContainsFunc(m.Tablespaces, func(space types.OID) bool { return targets[space].Location != "" })
	}
	for _, d := range t.Catalog.Databases(placed) {
		snapshot, err := t.Catalog.Latest(d.OID)
		if err != nil {
			continue // dropped meanwhile
		}
		kept := false
		for o := range snapshot.All(desc.ClassRelation) {
			r := o.(*desc.Relation)
			target := targets[cmp.Or(r.Space, d.Space)]
			if target.Location != "" && !kept {
				kept = true
				t.Catalog.Keep(d.OID)
			}
			if engine.Movable(snapshot, r) && !yield(r, target) {
				return
			}
		}
	}
}

func (t *Mover) Tiers() *store.Tiers { return t.Meta.Tiers() }
func (t *Mover) DB() kv.DB           { return t.Routed }

func (t tieredStore) Tiers() *store.Tiers { return t.db.Tiers() }
func (t tieredStore) DB() kv.DB           { return t.db }

func (t tieredStore) Holds(r *desc.Relation) bool {
	return slices.Contains(distribution.GroupsOf(t.Routed, r), t.group)
}

func (t tieredStore) Storages(r *desc.Relation) engine.Storages {
	s := engine.Storages{Main: kv.StorageID(r.Storage)}
	if segments := column.TablesOf(t.db.Decoder()).Newest(s.Main); segments != nil {
		s.Segments = segments.Storages()
	}
	return s
}

func (t *Mover) Sync(ctx context.Context) error {
	t.configure()
	return t.each(ctx, func(ctx context.Context, s tieredStore) error {
		_ = s.db.Collect() // otherwise the files of dropped relations go later
		return s.Tiers().Place(ctx, s.placement, true)
	})
}

func (t *Mover) InDataDirectory(location string) bool {
	return t.Tiers().InDataDirectory(location)
}

func (t *Mover) Probe(ctx context.Context, space *desc.Tablespace) error {
	t.configure()
	return t.Tiers().Probe(ctx, targetOf(space))
}

func (t *Mover) Vacate(ctx context.Context, space *desc.Tablespace) error {
	err := t.each(ctx, func(ctx context.Context, s tieredStore) error { return s.vacate(ctx, space) })
	if err == nil && space.Stores {
		tier.Unmark(space.Location)
	}
	return err
}

func (t tieredStore) vacate(ctx context.Context, space *desc.Tablespace) error {
	_ = t.db.Collect()
	failure := t.Tiers().Place(ctx, func() store.Placement {
		p := t.placement()
		p.Locations = slices.DeleteFunc(p.Locations, func(location string) bool { return location == space.Location })
		return p
	}, true)
	stubs, err := t.Tiers().Relocated()
	if slices.ContainsFunc(stubs, func(s tier.Stub) bool { return s.Location == space.Location }) {
		return cmp.Or[error](failure, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "tablespace \"%s\" is not empty", space.Name))
	}
	return cmp.Or(err, ctx.Err())
}

// CacheStats describes the disk cache while tablespaces are in use.
func (t *Mover) CacheStats() []engine.CacheStats {
	var c tier.CacheStats
	stores := t.eachTiers(func(tiers *store.Tiers) {
		s := tiers.CacheStats()
		c.Hits, c.Misses, c.Evictions = c.Hits+s.Hits, c.Misses+s.Misses, c.Evictions+s.Evictions
		c.Entries, c.Bytes, c.Capacity = c.Entries+s.Entries, c.Bytes+s.Bytes, c.Capacity+s.Capacity
	})
	if stores == 0 {
		return nil
	}
	return []engine.CacheStats{{Name: "tablespace", Policy: new("lru"), Hits: c.Hits, Misses: c.Misses, Entries: &c.Entries, Bytes: &c.Bytes,
		Capacity: &c.Capacity, Evictions: &c.Evictions, Peers: new(engine.PeerStats(t.Peers().Stats()))}}
}

// Health reports whether there are tablespaces, and the last failure of a request to one.
func (t *Mover) Health() (inUse bool, failure error) {
	targets := t.targets()
	for _, target := range targets {
		if err := t.EachStore(func(s engine.TieredStore) error { return s.Tiers().Failure(target.Location) }); err != nil {
			return true, err
		}
	}
	return len(targets) > 0, nil
}

// Reencrypt rewrites the files of one store that are in plaintext or under an outdated data key.
func (t *Mover) Reencrypt(ctx context.Context, group kv.GroupID, db *txn.DB, outdated map[string]bool) error {
	placement := tieredStore{t, group, db}.placement
	if err := db.Tiers().Place(ctx, placement, true); err != nil { // flushes, which begins a new WAL
		return err
	}
	return db.Tiers().Reencrypt(ctx, placement, func(id string) bool { return id == "" || outdated[id] })
}
