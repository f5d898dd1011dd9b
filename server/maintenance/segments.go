package maintenance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/executor/table"
	"datapunk/executor/tally"
	"datapunk/executor/utility"
	"datapunk/index/column"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Large tables also have column segments (index/column). A changed segment is rebuilt when many rows have changed, or when scans
// have spent enough on merging the changes.

// HasSegments returns the planner's test for column segments, or nil if they are disabled. Those of a placed table count only
// in the transaction of a fragment.
func (e *Node) HasSegments(on bool, txn func() kv.Txn) func(*desc.Relation) bool {
	if !on {
		return nil
	}
	return func(r *desc.Relation) bool {
		rows, tables := kv.StorageID(r.Storage), &e.Segments
		if distribution.Placed(e.DB, r) {
			tables = column.TablesOf(shard.Of(txn()).FragmentDecoder(uint32(r.OID)))
		}
		return tables != nil && (tables.Newest(rows) != nil || tables.IsCompressed(rows))
	}
}

// SegmentScans returns how often scans have read segments.
func (e *Node) SegmentScans() int64 { return e.segmentScans.Load() }

// ReadSegments finds the tables that have segments, after a start.
func (e *Node) ReadSegments(ctx context.Context) error {
	e.started = e.Now()
	if err := e.Segments.Load(ctx, e.DB); err != nil {
		return err
	}
	return e.withholdOldSegments(ctx)
}

// SegmentStorages lists where segments are.
func (e *Node) SegmentStorages() []kv.StorageID { return e.Segments.Storages() }

const (
	// A table of medium size gets segments after scannedTimes full scans, as dimension tables do.
	scannedTimes = 4
	// segmentStale is the fraction of changed rows that triggers a rebuild.
	segmentStale = 0.1
	// segmentVacuumed is the same for VACUUM.
	segmentVacuumed = 0.01
	// segmentCooldown is the minimum interval between builds, in multiples of the build time. It limits a busy table to 5 % of a CPU.
	segmentCooldown = 20
	// After segmentOld times the build time, and at least segmentAge µs, any change triggers a rebuild, so that deleted rows can be
	// collected.
	segmentOld, segmentAge = 200, 600e6
	// busyPause is the time without a commit or an index scan, in µs, after which a table no longer counts as busy.
	busyPause = 500e3
	// One segment may take 1/segmentMemoryDivisor of the statement memory, within these bounds.
	segmentMemoryDivisor = 32
	// failureBackoff is the delay after a failure, in µs.
	failureBackoff = 300e6
)

// writerTimeout is how long a build waits for a table's writers, in ms.
const writerTimeout = 100

// BuildSegments brings a table's segments up to date. It gives up if a writer holds the table for long.
func (m Runner) BuildSegments(ctx context.Context, rel *desc.Relation) error {
	db, rows, begun := m.node.DB, kv.StorageID(rel.Storage), m.node.Now()
	key := column.Key(rows)
	before := m.node.Segments.Newest(rows)
	if before != nil && before.Withheld() {
		return nil // RebuildSegments replaces them
	} else if before == nil { // an INSERT that has written the first segments holds the lock below until it commits
		if err := m.env.Txn.OutwaitHolders(ctx, m.env.LockID(rel), kv.ShareMode, kv.Wait{Timeout: writerTimeout}); errors.Is(err, kv.ErrLockTimeout) {
			return nil
		} else if err != nil {
			return err
		}
	}
	if err := m.env.Txn.LockRow(ctx, key, kv.Exclusive, kv.Wait{Timeout: m.env.LockTimeout()}); err != nil { // against another, and DropSegments
		return err
	}
	old := m.node.Segments.Newest(rows)
	if old != before {
		return nil // another has built them meanwhile
	}
	if _, kept := db.Remembered()[rows]; !kept { // what is deleted from now on has to be found
		if err := db.Remember(rows, db.Visible()); err != nil {
			return err
		}
	}
	written := m.node.Tables.Rows.Written(rel.Storage) // the view has these rows; those that come meanwhile count against the new segments
	view, err := m.settledView(ctx, rel)
	if view == nil || err != nil {
		return err
	}
	defer view.Close()
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	// The table is not locked. Its descriptor is read after the view was taken, so that it has every column of the rows there.
	if err := w.Refresh(); err != nil {
		return err
	}
	if rel = w.Snapshot().Relation(rel.OID); rel == nil || kv.StorageID(rel.Storage) != rows || distribution.Placed(m.env.Txn, rel) {
		return nil
	}
	t, err := table.Open(rel, w.Snapshot())
	if err != nil {
		return err
	}
	defer m.env.Txn.SetOptions(m.env.Txn.Options())
	local := m.env.Txn.Options()
	local.Local = true // each node builds its own segments
	m.env.Txn.SetOptions(local)
	if err = m.writeSegments(ctx, m.env.Txn, view, t, &m.node.Segments, begun); errors.Is(err, errNotNow) {
		return nil
	}
	m.env.Txn.OnCommit(func(kv.Timestamp) { m.node.Tables.Rows.AddWritten(rel.Storage, -written) })
	return err
}

// diskBudget returns a check that fails with errNotNow once half of the disk's spare space is gone. Segments are only a copy, and
// must not take the space that rows need.
func diskBudget(db kv.DB) func() error {
	const leastSpare = 64 << 20
	disk, ok := kv.As[kv.DiskBacked](db)
	if !ok {
		return func() error { return nil }
	}
	floor := max(disk.Spare()/2, leastSpare)
	return func() error {
		if disk.Spare() < floor {
			return errNotNow
		}
		return nil
	}
}

// writeSegments renews those of a table in the store of a local transaction, which has locked their entry in the directory.
func (m Runner) writeSegments(ctx context.Context, txn kv.Txn, view kv.View, t *table.Table, tables *column.Tables, begun datetime.Timestamp) error {
	rows := t.Storage()
	old := tables.Newest(rows)
	storage, err := txn.CreateStorage(ctx)
	if err != nil {
		return err
	}
	space := m.env.Space()
	defer space.Close()
	memory := space.Sorting()
	defer memory.Close()
	work := utility.Segmenting{Txn: txn, View: view, Table: t, Old: old, Storage: storage, Memory: memory, Check: diskBudget(m.node.DB),
		MostBytes: m.segmentBytes()}
	made, err := work.Run(ctx)
	if errors.Is(err, errNotNow) {
		now := m.node.Now()
		m.node.Tables.Rows.BackOff(uint32(rows), now+max(failureBackoff, segmentCooldown*(now-begun)))
		txn.DropStorage(storage)
	}
	if err != nil {
		return err
	}
	return m.publishSegments(txn, rows, made, storage, tables, begun)
}

// segmentBytes returns the size at which a segment is ended early.
func (m Runner) segmentBytes() int {
	return int(min(max(m.env.MemoryLimit()/segmentMemoryDivisor, threshold.MinSegmentBytes), threshold.MaxSegmentBytes))
}

// publishSegments replaces a table's segments at the commit by made, whose new ones are in the given storage.
func (m Runner) publishSegments(txn kv.Txn, rows kv.StorageID, made *column.Table, storage kv.StorageID, tables *column.Tables, begun datetime.Timestamp) error {
	had, used := []kv.StorageID{storage}, made.Storages()
	if old := tables.Newest(rows); old != nil {
		had = append(had, old.Storages()...)
	}
	for _, id := range had {
		if tables == &m.node.Segments {
			kv.SetScope(m.node.DB, id, catalog.SnapshotScope(m.env.Database))
		}
		if _, found := slices.BinarySearch(used, id); !found {
			txn.DropStorage(id)
		}
	}
	if err := txn.Put(column.Key(rows), made.Encode()); err != nil {
		return err
	}
	txn.OnCommit(func(at kv.Timestamp) {
		now := m.node.Now()
		made.Made, made.Rests, made.Old = at, int64(now+segmentCooldown*(now-begun)), int64(now+max(segmentOld*(now-begun), segmentAge))
		tables.Set(rows, made)
	})
	return nil
}

// settledView returns a view such that every write that it misses will be found by a scan for later changes; nil if writers prevent
// that for now.
func (m Runner) settledView(ctx context.Context, rel *desc.Relation) (kv.View, error) {
	for range 3 {
		view, err := m.env.Txn.View(ctx)
		if err != nil {
			return nil, err
		}
		if err := m.env.Txn.OutwaitHolders(ctx, m.env.LockID(rel), kv.ShareMode, kv.Wait{Timeout: writerTimeout}); err != nil {
			view.Close()
			if errors.Is(err, kv.ErrLockTimeout) {
				err = nil
			}
			return nil, err
		}
		if view.Settled() {
			return view, nil
		}
		view.Close()
	}
	return nil, nil
}

// columnarMode returns a table's datapunk.columnar: on, off or auto. A columnar index turns auto into on.
func columnarMode(snapshot catalog.Snapshot, r *desc.Relation) string {
	for _, o := range r.Options {
		if value, found := strings.CutPrefix(strings.ToLower(o), "datapunk.columnar="); found && value != "auto" {
			return value
		}
	}
	for _, oid := range r.Indexes {
		if x := snapshot.Relation(oid); x != nil && access.Ability(x.Index).Columnar {
			return "on"
		}
	}
	return "auto"
}

// wantsSegments reports whether a table's segments are to be built, or to be built again.
func (e *Node) wantsSegments(snapshot catalog.Snapshot, r *desc.Relation) bool {
	if r.OID < desc.FirstUser || !r.HasRows() || r.Partition != nil || r.Persistence == desc.Temp || r.Storage == 0 || distribution.Placed(e.DB, r) {
		return false
	}
	have, rows, wanted := e.Segments.Newest(kv.StorageID(r.Storage)), e.Tables.Provider(snapshot, nil).Rows(r.OID), columnarMode(snapshot, r)
	switch {
	case wanted == "off" || rows == 0 || have != nil && (int64(e.Now()) < have.Rests || have.Withheld()):
		return false
	case have == nil && e.Segments.IsCompressed(kv.StorageID(r.Storage)):
		return outgrewCompression(e.DB, kv.StorageID(r.Storage))
	case have == nil:
		return e.worthSegments(snapshot, r, rows)
	case e.Segmented: // so that some of the rows are changed ones
		return float64(e.Tables.Rows.Written(r.Storage)) > 2*rows
	case e.defersRebuild(snapshot, r, have):
		return false
	}
	written := e.Tables.Rows.Written(r.Storage)
	return float64(written) > segmentStale*rows || have.Merged.Load() > max(threshold.RebuildMergedRows, 4*have.PatchCost()) || written > 0 && int64(e.Now()) > have.Old
}

// defersRebuild reports whether segments that no query has read belong to a table that is busy with writes or index scans. A rebuild
// would slow these down for nothing, so it waits for a query, for a pause, or until the segments are old.
func (e *Node) defersRebuild(snapshot catalog.Snapshot, r *desc.Relation, have *column.Table) bool {
	db, ok := kv.As[kv.VersionedDB](e.DB)
	now := e.Now()
	if !ok || have.Queried.Load() || now >= max(datetime.Timestamp(have.Old), e.started+segmentAge) {
		return false
	}
	return now-datetime.TimestampOf(db.StorageVersion(kv.StorageID(r.Storage)).Time()) < busyPause ||
		slices.ContainsFunc(r.Indexes, func(index types.OID) bool {
			return now-e.Stats.Tally.Relation(tally.ID{Database: snapshot.Database(), Relation: index}).LastScan < busyPause
		})
}

// worthSegments reports whether a table of so many rows should get its first segments.
func (e *Node) worthSegments(snapshot catalog.Snapshot, r *desc.Relation, rows float64) bool {
	wanted := columnarMode(snapshot, r)
	d, _ := snapshot.Get(desc.ClassDatabase, snapshot.Database()).(*desc.Database)
	eager := d != nil && d.Root == 0 // a branch takes no disk space for the tables that nobody scans there
	return eager && (wanted == "on" || rows >= threshold.AutoSegmentRows) || (rows >= threshold.ScannedSegmentRows || wanted == "on") && e.scanned(snapshot, r) >= scannedTimes*rows || e.Segmented
}

// outgrewCompression reports whether the changed rows of a compressed table take more space than a second copy of its segments would.
func outgrewCompression(db kv.DB, id kv.StorageID) bool {
	const leastBytes = 2 << 20
	span, border := id.Span(), kv.SegmentPrefix(nil, id)
	return db.ApproximateSize(kv.Span{Start: span.Start, End: border}) > max(leastBytes, 2*db.ApproximateSize(kv.Span{Start: border, End: span.End}))
}

// scanned returns how many rows of a table sequential scans have read.
func (e *Node) scanned(snapshot catalog.Snapshot, r *desc.Relation) float64 {
	return float64(e.Stats.Tally.Relation(tally.ID{Database: snapshot.Database(), Relation: r.OID}).Read)
}

// vacuumsSegments reports whether VACUUM is to build a table's segments, or bring them up to date. Unless they were asked for, a few
// changes are not worth that.
func (e *Node) vacuumsSegments(snapshot catalog.Snapshot, r *desc.Relation) bool {
	have := e.Segments.Newest(kv.StorageID(r.Storage))
	if have == nil {
		return e.wantsSegments(snapshot, r)
	}
	switch written := e.Tables.Rows.Written(r.Storage); columnarMode(snapshot, r) {
	case "on":
		return written > 0 || have.Merged.Load() > 0
	case "auto":
		return float64(written) > segmentVacuumed*float64(have.Rows())
	}
	return false
}

// staleSegments lists the tables of a database whose segments are missing or stale.
func (e *Node) staleSegments(database types.OID) (list []*desc.Relation) {
	snapshot, err := e.Catalog.Latest(database)
	if err != nil {
		return nil // dropped
	}
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); (e.wantsSegments(snapshot, r) || e.lacksSummaries(snapshot, r)) && e.Now() >= e.Tables.Rows.RetryAt(r.Storage) {
			list = append(list, r)
		}
	}
	return list
}

// RefreshSegments builds the segments of the session's database that are missing or stale, each table's in a transaction of its own.
func (m Runner) RefreshSegments(ctx context.Context) error {
	return m.refreshSegments(ctx, m.node.staleSegments(m.env.Database.OID)...)
}

// segmentsComeFirst reports whether a table is about to get its first segments, by which ANALYZE need not read all of its rows.
func (m Runner) segmentsComeFirst(snapshot catalog.Snapshot, r *desc.Relation) bool {
	e, sample := m.node, utility.SampleSize(r, int(setting.DefaultStatisticsTarget.In(m.env)))
	return e.Segments.Newest(kv.StorageID(r.Storage)) == nil && e.wantsSegments(snapshot, r) && e.Now() >= e.Tables.Rows.RetryAt(r.Storage) &&
		e.Tables.Provider(snapshot, nil).Rows(r.OID) >= float64(sparseSample*sample)
}

func (m Runner) refreshSegments(ctx context.Context, tables ...*desc.Relation) error {
	loaded := false
	for _, r := range tables {
		before := m.node.Segments.Newest(kv.StorageID(r.Storage))
		snapshot, err := m.node.Catalog.Latest(m.env.Database.OID)
		if err == nil && (!m.node.lacksSummaries(snapshot, r) || m.node.wantsSegments(snapshot, r)) {
			err = m.inSegmentsTxn(ctx, r, m.BuildSegments)
		}
		if err == nil && m.node.lacksSummaries(snapshot, r) {
			err = m.inSegmentsTxn(ctx, r, m.summarize)
		}
		if err != nil {
			return err
		}
		made := m.node.Segments.Newest(kv.StorageID(r.Storage))
		loaded = loaded || before == nil && made != nil && made.Rows() >= threshold.AutoSegmentRows
	}
	if loaded { // else each scan would look for changes among the last rows of the load
		return m.node.DB.Shelve()
	}
	return nil
}

// inSegmentsTxn writes the segments of a table, or their summaries, in a transaction of their own, unless it is in use.
func (m Runner) inSegmentsTxn(ctx context.Context, r *desc.Relation, write func(context.Context, *desc.Relation) error) error {
	m.env.Begin()
	defer m.env.Rollback()
	m.env.LeaveStandbySnapshot() // it reads the newest rows, and writes what is this node's own
	err := write(ctx, r)
	var e *pgerr.Error
	if errors.Is(err, kv.ErrLockTimeout) || errors.As(err, &e) && e.Code == pgerr.LockNotAvailable {
		return nil // next time
	}
	if err != nil && ctx.Err() != nil { // it has given way, or the session ends
		return err
	} else if err != nil {
		m.node.Tables.Rows.BackOff(r.Storage, m.node.Now()+failureBackoff)
		return fmt.Errorf("column segments of table %s: %w", r.Name, err)
	}
	return m.env.Commit(ctx)
}

// NoteLoad signals Loads if a commit has added enough rows for a segment.
func (e *Node) NoteLoad(rows int64) {
	if rows < column.Rows {
		return
	}
	background.Wake(e.Loads)
}

// CacheColumns sets the size of the column cache.
func (e *Node) CacheColumns(bytes int64) { e.Segments.Cache.Resize(bytes) }

// EvictSegments discards the segments that no snapshot can ask for, and the columns that nobody reads.
func (e *Node) EvictSegments() { e.Segments.Tidy(e.DB.Horizon()) }

// DropSegments drops the segments of tables that were dropped, rewritten or opted out, and releases the tombstones retained for
// them.
func (e *Node) DropSegments(ctx context.Context) error {
	return e.dropUnwanted(ctx, kv.MetaGroup, e.DB, &e.Segments)
}

func (e *Node) dropUnwanted(ctx context.Context, group kv.GroupID, db kv.DB, tables *column.Tables) error {
	remembered := db.Remembered()
	if len(remembered) == 0 {
		return nil
	}
	version := e.Catalog.LoadedVersion()
	if err := e.Catalog.LoadUnsummarized(); err != nil {
		return err
	}
	owners := e.Stats.StorageOwners()
	unloaded := e.Catalog.DatabasesOf(sliceutil.Map(slices.Collect(maps.Keys(remembered)), func(id kv.StorageID) uint32 { return uint32(id) }))
	settled := version == e.Catalog.LoadedVersion() // else a catalog that was loaded meanwhile may be in neither
	for rows, since := range remembered {
		if _, there := owners[rows]; !there && (!settled || unloaded[uint32(rows)] != 0) {
			continue
		}
		wanted, scope := false, kv.SnapshotScope(0)
		if owner, there := owners[rows]; there {
			if snapshot, err := e.Catalog.Latest(owner.Database); err == nil {
				r := snapshot.Relation(owner.Relation)
				database, _ := snapshot.Get(desc.ClassDatabase, owner.Database).(*desc.Database)
				scope = catalog.SnapshotScope(database)
				wanted = r != nil && columnarMode(snapshot, r) != "off" && slices.Contains(distribution.GroupsOf(e.DB, r), group)
			} else if !pgerr.Is(err, pgerr.UndefinedDatabase) {
				return err
			}
		}
		t := tables.Newest(rows)
		if t != nil && group == kv.MetaGroup {
			for _, id := range t.Storages() { // a restart forgets their scope
				kv.SetScope(db, id, scope)
			}
		}
		if t == nil || !wanted {
			if err := dropSegments(ctx, db, tables, rows, t, kv.Wait{Policy: kv.NoWait}); err != nil && !errors.Is(err, kv.ErrLockNotAvailable) {
				return err
			}
		} else if err := releaseTombstones(db, scope, rows, since, t); err != nil {
			return err
		}
	}
	return nil
}

// releaseTombstones lets garbage collection remove the tombstones that are older than a table's segments t, once no snapshot
// reads earlier segments. since is the timestamp after which they are held now.
func releaseTombstones(db kv.DB, scope kv.SnapshotScope, rows kv.StorageID, since kv.Timestamp, t *column.Table) error {
	if since >= t.Since || kv.ScopeHorizon(db, scope) < t.Made {
		return nil
	}
	return db.Remember(rows, t.Since)
}

// dropSegments drops the segments t of a table, or what was kept for them once they are gone.
func dropSegments(ctx context.Context, db kv.DB, tables *column.Tables, rows kv.StorageID, t *column.Table, wait kv.Wait) error {
	txn, end := kv.Begin(db, kv.TxnOptions{Local: true})
	defer end()
	key := column.Key(rows)
	if err := txn.LockRow(ctx, key, kv.Exclusive, wait); err != nil {
		return err // they are being built
	}
	if tables.Newest(rows) != t {
		return nil // they were built meanwhile
	}
	if t == nil {
		if !tables.Unread(rows, db.Horizon()) {
			return nil
		}
		return db.Forget(rows)
	}
	for _, id := range t.Storages() {
		txn.DropStorage(id)
	}
	if err := txn.Delete(key, nil); err != nil {
		return err
	}
	txn.OnCommit(func(at kv.Timestamp) { tables.Drop(rows, at) })
	_, err := txn.Commit(ctx)
	return err
}

// SegmentsToScan returns the segments of a table in the store that a view reads, or nil, and counts the scan.
func (e *Node) SegmentsToScan(ctx context.Context, t *desc.Relation, view kv.View) (found *column.Table) {
	rows, at := kv.StorageID(t.Storage), view.Snapshot()
	if direct, ok := view.(*shard.DirectView); ok {
		_ = direct.WhileOpen(func() error { // else the scan of the rows fails
			found = column.TablesOf(direct.Decoder()).ToScan(rows, at)
			return nil
		})
	} else if found = e.Segments.ToScan(rows, at); found == nil && ctx.Value(readsWithheld{}) != nil {
		found = e.Segments.Of(rows, at)
	}
	if found != nil {
		e.segmentScans.Add(1)
	}
	return found
}
