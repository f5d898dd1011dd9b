package tiering

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/kv"
	"datapunk/kv/tier"
	"datapunk/types"
)

var reportView = ext.View{OID: 15380, Name: "storage_report", Grantee: ext.Public, Rows: reportRows,
	Comment: "This node's files by table, for tables that the role may read, or all with pg_read_all_stats. Writes count once they are flushed.",
	Columns: []ext.Column{
		{Name: "relation", Type: ext.Regclass, Comment: "A table, partition or materialized view."},
		{Name: "tablespace", Type: types.Text, Comment: "Its tablespace. Its indexes may have others."},
		{Name: "live_bytes", Type: types.Int8, Comment: "Current rows."},
		{Name: "dead_bytes", Type: types.Int8, Comment: "Row versions that await garbage collection, estimated from their number."},
		{Name: "large_value_bytes", Type: types.Int8, Comment: "Values that are stored out of line."},
		{Name: "index_bytes", Type: types.Int8, Comment: "Secondary indexes."},
		{Name: "segment_bytes", Type: types.Int8, Comment: "Column segments."},
		{Name: "total_bytes", Type: types.Int8, Comment: "The sum of these five."},
		{Name: "local_bytes", Type: types.Int8, Comment: "In the data directory, including the stubs of cold files."},
		{Name: "cold_bytes", Type: types.Int8, Comment: "In tablespaces."},
		{Name: "pending_bytes", Type: types.Int8, Comment: "Still to be moved."},
	}}

var tablespacesView = ext.View{OID: 15384, Name: "tablespaces", Grantee: ext.ReadAllStats, Rows: tablespaceRows,
	Comment: "The tablespaces as this node uses them, with counters since its store was opened.",
	Columns: []ext.Column{
		{Name: "name", Type: types.Text, Comment: "The tablespace."},
		{Name: "location", Type: types.Text, Comment: "A directory or an S3 prefix."},
		{Name: "state", Type: types.Text, Comment: "ok; failing; or label, if its contents stay in the data directory."},
		{Name: "files", Type: types.Int8, Comment: "The files in use there."},
		{Name: "bytes", Type: types.Int8, Comment: "Their size."},
		{Name: "read_bytes", Type: types.Int8, Comment: "Bytes read from it."},
		{Name: "written_bytes", Type: types.Int8, Comment: "Bytes written to it."},
		{Name: "failures", Type: types.Int8, Comment: "Requests that failed."},
		{Name: "error", Type: types.Text, Comment: "Why it is failing."},
	}}

var metrics = ext.MetricSet{Name: "datapunk_tablespace", Labels: []string{"tablespace"},
	Query: `SELECT name, state = 'ok', files, bytes, read_bytes, written_bytes, failures FROM pg_datapunk.tablespaces WHERE state <> 'label'`,
	Metrics: []ext.Metric{
		ext.Gauge.Named("up", "Whether the last reads and moves succeeded."),
		ext.Gauge.Named("files", "Files of this node in the tablespace."),
		ext.Gauge.Named("bytes", "Size of this node's files in the tablespace."),
		ext.Counter.Named("read_bytes_total", "Bytes read from the tablespace."),
		ext.Counter.Named("written_bytes_total", "Bytes written to the tablespace."),
		ext.Counter.Named("failures_total", "Requests to the tablespace that failed."),
	}}

func tablespaceRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for o := range snapshot.All(desc.ClassTablespace) {
		space, state, reason := o.(*desc.Tablespace), "ok", ""
		var files, bytes, read, written, failures int64
		err := nodeOf(s).EachStore(func(store engine.TieredStore) error {
			tiers := store.Tiers()
			stubs, err := tiers.Relocated()
			for _, stub := range stubs {
				if stub.Location == space.Location {
					files, bytes = files+1, bytes+stub.Size
				}
			}
			if !space.Stores {
				state = "label"
			} else if failure := tiers.Failure(space.Location); failure != nil {
				state, reason = "failing", ext.ErrorText(failure)
			}
			t := tiers.Traffic(space.Location)
			read, written, failures = read+t.ReadBytes, written+t.WrittenBytes, failures+t.Failures
			return err
		})
		if err != nil {
			return nil, err
		}
		rows = append(rows, ext.Row{space.Name, space.Location, state, files, bytes, read, written, failures, ext.NullIf(reason, "")})
	}
	return rows, nil
}

// report computes datapunk.storage_report.
type report struct {
	node         engine.TieredStore
	snapshot     catalog.Snapshot
	defaultSpace types.OID
	stubs        map[kv.StorageID][]tier.Stub
}

func reportRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	r := report{snapshot: snapshot, defaultSpace: snapshot.Get(desc.ClassDatabase, s.Database().OID).(*desc.Database).Space}
	seesAll := privilege.Inherits(snapshot, s.User().OID, system.ReadAllStats)
	all, err := s.System(`SELECT oid, pg_stat_get_live_tuples(oid) FROM pg_class WHERE relkind IN ('r', 'm') ORDER BY oid`)
	if err != nil {
		return nil, err
	}
	var tables []*usage
	for _, row := range all {
		t := snapshot.Relation(types.OID(row.Int(0)))
		if t != nil && engine.Movable(snapshot, t) && (seesAll || privilege.ReadsAll(snapshot, s.User().OID, t) && !privilege.Internal(snapshot, t.OID)) {
			tables = append(tables, &usage{table: t, liveRows: row.Int(1)})
		}
	}
	err = nodeOf(s).EachStore(func(store engine.TieredStore) error {
		r.node, r.stubs = store, map[kv.StorageID][]tier.Stub{}
		stubs, err := store.Tiers().Relocated()
		for _, stub := range stubs {
			r.stubs[kv.StorageID(stub.Storage)] = append(r.stubs[kv.StorageID(stub.Storage)], stub)
		}
		for _, u := range tables {
			if store.Holds(u.table) {
				r.add(u)
			}
		}
		return err
	})
	for _, u := range tables {
		var dead int64
		if n := nodeOf(s).DB().Dead(kv.StorageID(u.table.Storage)); n > 0 {
			dead = int64(float64(u.rows) * float64(n) / float64(n+max(u.liveRows, 0)))
		}
		name, _ := r.tablespace(u.table)
		rows = append(rows, ext.Row{u.table.OID, name, u.rows - dead, dead, u.large, u.indexes, u.segments, u.rows + u.large + u.indexes + u.segments, u.local, u.cold, u.pending})
	}
	return rows, err
}

// add counts a table's files in the current store.
func (r report) add(u *usage) {
	t, storages := u.table, r.node.Storages(u.table)
	u.rows += r.measure(u, t, storages.Main)
	u.large += r.measure(u, t, storages.Main.Overflow())
	u.segments += r.measure(u, t, storages.Segments...)
	for _, oid := range t.Indexes {
		if index := r.snapshot.Relation(oid); index != nil && engine.Movable(r.snapshot, index) {
			u.indexes += r.measure(u, index, kv.StorageID(index.Storage))
		}
	}
}

// tablespace returns that of a relation. The location is empty for the data directory.
func (r report) tablespace(of *desc.Relation) (name, location string) {
	space, ok := r.snapshot.Get(desc.ClassTablespace, cmp.Or(of.Space, r.defaultSpace)).(*desc.Tablespace)
	if !ok {
		return "pg_default", ""
	} else if !space.Stores {
		return space.Name, ""
	}
	return space.Name, space.Location
}

// usage is the bytes of a table, by content and by place.
type usage struct {
	table                          *desc.Relation
	liveRows                       int64
	rows, large, indexes, segments int64
	local, cold, pending           int64
}

// measure adds storages of a relation to u, and returns their size.
func (r report) measure(u *usage, of *desc.Relation, storages ...kv.StorageID) (total int64) {
	_, location := r.tablespace(of)
	for _, id := range storages {
		var cold int64
		for _, stub := range r.stubs[id] {
			cold += stub.Size
			if u.local += stub.LocalBytes(); stub.Location != location {
				u.pending += stub.Size
			}
		}
		local := max(r.node.DB().ApproximateSize(id.Span())-cold, 0)
		if location != "" {
			u.pending += local
		}
		u.local, u.cold, total = u.local+local, u.cold+cold, total+local+cold
	}
	return total
}
