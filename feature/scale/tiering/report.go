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
	tiers, files, bytes := nodeOf(s).Tiers(), map[string]int64{}, map[string]int64{}
	stubs, err := tiers.Relocated()
	for _, stub := range stubs {
		files[stub.Location]++
		bytes[stub.Location] += stub.Size
	}
	for o := range snapshot.All(desc.ClassTablespace) {
		space, state, reason := o.(*desc.Tablespace), "ok", ""
		if !space.Stores {
			state = "label"
		} else if failure := tiers.Failure(space.Location); failure != nil {
			state, reason = "failing", ext.ErrorText(failure)
		}
		t := tiers.Traffic(space.Location)
		rows = append(rows, ext.Row{space.Name, space.Location, state, files[space.Location], bytes[space.Location],
			t.ReadBytes, t.WrittenBytes, t.Failures, ext.NullIf(reason, "")})
	}
	return rows, err
}

// report computes datapunk.storage_report.
type report struct {
	node         engine.Tablespaces
	snapshot     catalog.Snapshot
	defaultSpace types.OID
	stubs        map[kv.StorageID][]tier.Stub
}

func reportRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	r := report{nodeOf(s), snapshot, snapshot.Get(desc.ClassDatabase, s.Database().OID).(*desc.Database).Space, map[kv.StorageID][]tier.Stub{}}
	stubs, err := r.node.Tiers().Relocated()
	if err != nil {
		return nil, err
	}
	for _, stub := range stubs {
		r.stubs[kv.StorageID(stub.Storage)] = append(r.stubs[kv.StorageID(stub.Storage)], stub)
	}
	seesAll := privilege.Inherits(snapshot, s.User().OID, system.ReadAllStats)
	tables, err := s.System(`SELECT oid, pg_stat_get_live_tuples(oid) FROM pg_class WHERE relkind IN ('r', 'm') ORDER BY oid`)
	for _, row := range tables {
		t := snapshot.Relation(types.OID(row.Int(0)))
		if t != nil && engine.Movable(snapshot, t) && (seesAll || privilege.ReadsAll(snapshot, s.User().OID, t) && !privilege.Internal(snapshot, t.OID)) {
			rows = append(rows, r.table(t, row.Int(1)))
		}
	}
	return rows, err
}

func (r report) table(t *desc.Relation, liveRows int64) ext.Row {
	var u usage
	var indexes, dead int64
	storages := r.node.Storages(t)
	rows, large, segments := r.measure(&u, t, storages.Main), r.measure(&u, t, storages.Main.Overflow()), r.measure(&u, t, storages.Segments...)
	for _, oid := range t.Indexes {
		if index := r.snapshot.Relation(oid); index != nil && engine.Movable(r.snapshot, index) {
			indexes += r.measure(&u, index, kv.StorageID(index.Storage))
		}
	}
	if n := r.node.DB().Dead(storages.Main); n > 0 {
		dead = int64(float64(rows) * float64(n) / float64(n+max(liveRows, 0)))
	}
	name, _ := r.tablespace(t)
	return ext.Row{t.OID, name, rows - dead, dead, large, indexes, segments, rows + large + indexes + segments, u.local, u.cold, u.pending}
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

type usage struct{ local, cold, pending int64 }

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
