package node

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
	"datapunk/executor/distribution"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/index/column"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/store"
	"datapunk/kv/tier"
	"datapunk/kv/txn"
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

// tablespaces moves this node's files to where the catalog wants them. It implements ddl.Tablespaces and engine.Tablespaces.
type tablespaces struct{ s *service }

// tieredStore is that for one of the node's stores. It implements engine.TieredStore.
type tieredStore struct {
	tablespaces
	group kv.GroupID
	db    *txn.DB
}

// each calls fn for all open stores, and returns the first error.
func (t tablespaces) each(ctx context.Context, fn func(context.Context, tieredStore) error) (first error) {
	t.s.eachReplica(ctx, func(ctx context.Context, group kv.GroupID, db *txn.DB) {
		first = cmp.Or(first, fn(ctx, tieredStore{t, group, db}))
	})
	return first
}

func (t tablespaces) EachStore(fn func(engine.TieredStore) error) error {
	return t.each(t.s.living, func(_ context.Context, s tieredStore) error { return fn(s) })
}

// eachTiers calls fn for the stores that have anything in a tablespace, and returns their number.
func (t tablespaces) eachTiers(fn func(*store.Tiers)) (n int64) {
	t.s.eachReplica(t.s.living, func(_ context.Context, _ kv.GroupID, db *txn.DB) {
		if db.Tiers().InUse() {
			fn(db.Tiers())
			n++
		}
	})
	return n
}

func (t tablespaces) storesInUse() int64 { return t.eachTiers(func(*store.Tiers) {}) }

// Tablespaces implements engine.Monitor.
func (m monitor) Tablespaces() engine.Tablespaces { return tablespaces(m) }

// run works until ctx ends. Without tablespaces it only waits for the catalog to change.
func (t tablespaces) run(ctx context.Context) {
	known := t.targets()
	for failing, converted := false, map[kv.GroupID]bool{}; ctx.Err() == nil; {
		if version := t.s.engine.Catalog.Version(); len(t.targets()) == 0 && t.storesInUse() == 0 {
			_ = t.s.engine.Catalog.Await(ctx, version)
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
			t.s.journal.Printf("could not move files between tablespaces, will retry: %v", err)
		}
		failing = err != nil
		_ = clock.Sleep(ctx, t.s.clock, placeEvery)
	}
}

// markNew does on a follower what CREATE TABLESPACE has done on the primary, and returns the tablespaces. Those that a node has at its
// start are left alone, since their disks may not be mounted.
func (t tablespaces) markNew(ctx context.Context, known map[types.OID]tier.Target) map[types.OID]tier.Target {
	targets := t.targets()
	for oid, target := range targets {
		if _, seen := known[oid]; !seen && t.s.engine.Follows() && !tier.IsBucket(target.Location) {
			_ = t.Tiers().Probe(ctx, target) // the first move reports a failure
		}
	}
	return targets
}

func (t tablespaces) setting(name string) int64 {
	n, _ := strconv.ParseInt(t.s.extensions.Setting(name), 10, 64) // validated when it was set
	return n
}

func (t tablespaces) configure() {
	cache, timeout := t.setting(tablespaceCacheSize)<<10/max(t.storesInUse(), 1), time.Duration(t.setting(tablespaceTimeout))*time.Millisecond
	t.s.eachReplica(t.s.living, func(_ context.Context, _ kv.GroupID, db *txn.DB) { db.Tiers().Configure(cache, timeout) })
	t.s.peerCaches.cold.SetTables(t.sharedTables())
}

// sharedTables returns the replicated tables in buckets, if the node shares its caches.
func (t tablespaces) sharedTables() (list []kv.StorageID) {
	if !t.s.peerCaches.cold.Active() {
		return nil
	}
	for r, target := range t.relations {
		if r.Index == nil && r.Persistence == desc.Permanent && tier.IsBucket(target.Location) {
			list = append(list, kv.StorageID(r.Storage))
		}
	}
	return list
}

func (t tablespaces) shared() catalog.Snapshot {
	snapshot, _ := t.s.engine.Catalog.Latest(0) // only a database can be missing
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
func (t tablespaces) targets() map[types.OID]tier.Target {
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
	used := t.group == kv.MetaGroup || t.Tiers().InUse()
	for r, target := range t.relations {
		if t.group != kv.MetaGroup && t.s.routed.Placement().Rule(kv.StorageID(r.Storage)) == nil {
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

// relations yields the movable relations of all databases, and where each belongs.
func (t tablespaces) relations(yield func(*desc.Relation, tier.Target) bool) {
	targets := t.targets()
	for d := range t.shared().All(desc.ClassDatabase) {
		snapshot, err := t.s.engine.Catalog.Latest(d.ID().OID)
		if err != nil {
			continue // dropped meanwhile
		}
		for o := range snapshot.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); engine.Movable(snapshot, r) && !yield(r, targets[cmp.Or(r.Space, d.(*desc.Database).Space)]) {
				return
			}
		}
	}
}

func (t tablespaces) Tiers() *store.Tiers { return t.s.db.Tiers() }
func (t tablespaces) DB() kv.DB           { return t.s.routed }

func (t tablespaces) Storages(r *desc.Relation) engine.Storages {
	return tieredStore{db: t.s.db}.Storages(r)
}

func (t tieredStore) Tiers() *store.Tiers { return t.db.Tiers() }
func (t tieredStore) DB() kv.DB           { return t.db }

func (t tieredStore) Holds(r *desc.Relation) bool {
	return slices.Contains(distribution.GroupsOf(t.s.routed, r), t.group)
}

func (t tieredStore) Storages(r *desc.Relation) engine.Storages {
	s := engine.Storages{Main: kv.StorageID(r.Storage)}
	if segments := column.TablesOf(t.db.Decoder()).Newest(s.Main); segments != nil {
		s.Segments = segments.Storages()
	}
	return s
}

func (t tablespaces) Sync(ctx context.Context) error {
	t.configure()
	return t.each(ctx, func(ctx context.Context, s tieredStore) error {
		_ = s.db.Collect() // otherwise the files of dropped relations go later
		return s.Tiers().Place(ctx, s.placement, true)
	})
}

func (t tablespaces) InDataDirectory(location string) bool {
	return t.Tiers().InDataDirectory(location)
}

func (t tablespaces) Probe(ctx context.Context, space *desc.Tablespace) error {
	t.configure()
	return t.Tiers().Probe(ctx, targetOf(space))
}

func (t tablespaces) Vacate(ctx context.Context, space *desc.Tablespace) error {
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

// cacheStats describes the disk cache while tablespaces are in use.
func (t tablespaces) cacheStats() []engine.CacheStats {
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
		Capacity: &c.Capacity, Evictions: &c.Evictions, Peers: peerStats(t.s.peerCaches.cold.Stats())}}
}

// addTablespaces adds a check if there are any. It only warns, since the node still serves its other data.
func (h *healthChecks) addTablespaces(t tablespaces) {
	targets := t.targets()
	for _, target := range targets {
		if err := t.EachStore(func(s engine.TieredStore) error { return s.Tiers().Failure(target.Location) }); err != nil {
			h.add("tablespaces", "warning", "%v", err).Remedy = "Check the mount, or the S3 endpoint and keys. datapunk.tablespaces lists all."
			return
		}
	}
	if len(targets) > 0 {
		h.add("tablespaces", "ok", "the last requests succeeded")
	}
}
