package compliance

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/schema/branch"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types"
)

const maxReceipts = 100_000

// residue is a place where erased data may still be.
type residue struct {
	Place string `json:"place"`
	// State is remains, possible, none or unknown.
	State  string `json:"state"`
	Detail string `json:"detail,omitempty"`
	// Until says what ends it. ExpiresAt is set if that has a time.
	Until     string    `json:"until,omitempty"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
}

// probe finds out about a place. Its query gets the OIDs of the changed tables, and returns a detail, or null if the place has nothing.
type probe struct{ place, state, query, until string }

var probes = []probe{
	{"history", "remains", `SELECT 'The rows are kept for datapunk.history, but reading their tables as of an earlier time is refused.', clock_timestamp() + setting::interval
		FROM current_setting('datapunk.history') setting WHERE setting <> '0'`, "datapunk.history has passed since the commit"},
	{"archive", "possible", `SELECT format('Archiving is %s; latest backup: %s.', state, coalesce(last_backup::text, 'none'))
		FROM pg_datapunk.archive_status WHERE target <> ''`, "a backup with keep has removed all backups from before the erasure; no time is scheduled"},
	{"replication slots", "possible", `SELECT string_agg(slot_name, ', ' ORDER BY slot_name) FROM pg_replication_slots`,
		"each slot has advanced past the erasure; what its consumer keeps is unknown"},
	{"publications", "possible", `SELECT string_agg(DISTINCT pubname, ', ') FROM pg_publication_tables
		WHERE format('%I.%I', schemaname, tablename)::regclass = ANY ($1::oid[])`, "unknown: it depends on the subscribers"},
	{"sinks", "possible", `SELECT string_agg(name, ', ' ORDER BY name) FROM pg_datapunk.sinks WHERE source = ANY ($1::oid[])`,
		"unknown: what was delivered is not recalled"},
	{"change feeds", "possible", `SELECT string_agg(source::text, ', ') FROM pg_datapunk.sinks WHERE name IS NULL AND source = ANY ($1::oid[])`,
		"the retention of datapunk.track_changes has passed"},
	{"iceberg", "possible", `SELECT string_agg(table_name, ', ' ORDER BY table_name) FROM pg_datapunk.iceberg_tables
		WHERE to_regclass(format('%I.%I', schema_name, table_name)) = ANY ($1::oid[])`, "a job has replaced all snapshots; the catalog refuses the table meanwhile"},
	{"statistics", "possible", `SELECT string_agg(DISTINCT starelid::regclass::text, ', ') FROM pg_statistic WHERE starelid = ANY ($1::oid[])`,
		"ANALYZE has replaced the sampled values"},
	{"triggers", "possible", `SELECT 'These may have copied rows: ' || string_agg(DISTINCT tgname, ', ') FROM pg_trigger
		WHERE tgrelid = ANY ($1::oid[]) AND NOT tgisinternal AND tgname !~ '^(datapunk_legal_hold|zz_vault_seal)'`, "unknown"},
	{"audit", "unknown", `SELECT 'Audited statements and their parameters may have values.', clock_timestamp() + current_setting('pgaudit.log_retention')::interval`, "pgaudit.log_retention has passed for the last record of their file, at the earliest"},
}

// everywhere are the places that any erasure leaves.
var everywhere = []residue{
	{Place: "storage", State: "remains", Detail: "Old row versions, column segments, the lists of GIN indexes, the write-ahead log and the Raft log, on every node.",
		Until: "VACUUM has run, no snapshot needs them, and their files have been compacted or recycled; no time is scheduled"},
	{Place: "backups", State: "unknown", Detail: "The server has no list of dumps, copied databases, or backups outside its present archive.", Until: "unknown"},
	{Place: "server log", State: "unknown", Detail: "Logged statements and errors may have values.", Until: "unknown"},
	{Place: "unrelated data", State: "unknown", Until: "unknown",
		Detail: "Rows that the subject's refer to, unlinked rows, large objects and tables without a foreign key to the subject were not erased."},
	{Place: "receipt", State: "remains", Detail: "It has the subject's key, as do released legal holds.", Until: "it is deleted"},
}

func (p probe) run(s ext.Session, tables string) residue {
	row, err := attempt(s, p.query, tables)
	switch {
	case err != nil:
		return residue{Place: p.place, State: "unknown", Detail: pgerr.Of(err).Message, Until: "unknown"}
	case row == nil || row[0] == nil:
		return residue{Place: p.place, State: "none"}
	}
	expires, _ := row[len(row)-1].(time.Time)
	return residue{p.place, p.state, row.Text(0), p.until, expires}
}

func (g *graph) branchResidue() (residue, error) {
	root := catalog.RootOf(g.catalog, g.catalog.Get(desc.ClassDatabase, g.catalog.Database()).(*desc.Database))
	branches, commits, err := branch.Count(g.s, root.OID)
	if branches+commits == 0 {
		return residue{Place: "branches", State: "none"}, err
	}
	return residue{Place: "branches", State: "possible", Detail: fmt.Sprintf("Other branches: %d; commits: %d.", branches, commits),
		Until: "the other branches and the tags are deleted, and dolt_gc has released the earlier commits; none of them shows what main has erased"}, err
}

func (g *graph) storeReceipt(key, shared string, deleted, unlinked map[string]int64, inCopies []residue) (any, error) {
	var oids []string
	for _, t := range g.tables { // also those without a row now, whose earlier rows may have been copied
		for _, p := range withPartitions(g.catalog, t.Relation) {
			oids = append(oids, fmt.Sprint(uint32(p.OID)))
		}
	}
	var remains []residue
	if !inRestore(g.s) {
		remains = sliceutil.Map(probes, func(p probe) residue { return p.run(g.s, "{"+strings.Join(oids, ",")+"}") })
	}
	branches, err := g.branchResidue()
	if err = cmp.Or(context.Cause(g.s.Context()), err); err != nil {
		return nil, err
	}
	remains = slices.Concat(remains, inCopies, applicationResidue(deleted))
	rows, err := g.s.System(`INSERT INTO datapunk_compliance.receipts AS r VALUES (DEFAULT, clock_timestamp(), $1, $2, $3, $4::jsonb, $5::jsonb, $6::jsonb)
		RETURNING to_jsonb(r) - 'shared' - 'layout', id`, g.s.User().Name, g.tables[0].name, key, textutil.JSON(deleted), textutil.JSON(unlinked), textutil.JSON(slices.Concat(remains, []residue{branches}, everywhere)))
	if err != nil {
		return nil, err
	}
	ready, err := migrated(g.s)
	if ready {
		var layout string
		if layout, err = branch.Layout(g.s, g.catalog, g.tables[0].Relation); err == nil {
			_, err = g.s.System("UPDATE datapunk_compliance.receipts SET shared = nullif($2, ''), layout = $3 WHERE id = $1", rows[0].Int(1), shared, layout)
		}
	}
	if err == nil && rows[0].Int(1) > maxReceipts {
		err = ext.History{Table: "datapunk_compliance.receipts", Order: "id"}.Keep(g.s, maxReceipts)
	}
	return rows[0][0], err
}

var receiptsView = ext.View{OID: 15320, Name: "erasure_receipts", Comment: "The receipts of the latest 100,000 erasures.",
	Columns: []ext.Column{
		{Name: "id", Type: types.Int8, Comment: "Grows, with gaps."},
		{Name: "erased_at", Type: types.Timestamptz, Comment: "When the rows were deleted."},
		{Name: "erased_by", Type: types.Text, Comment: "The current role of the call."},
		{Name: "subject_table", Type: types.Text, Comment: "The table of subjects."},
		{Name: "subject_key", Type: types.Text, Comment: "The key, with which the erasure can be repeated after a restore."},
		{Name: "deleted", Type: types.JSONB, Comment: "The number of rows, by table."},
		{Name: "unlinked", Type: types.JSONB, Comment: "The number of other rows that lost their reference, by foreign key."},
		{Name: "remains", Type: types.JSONB, Comment: "Where the data could still be at that time, and until when."}},
	Rows: func(s ext.Session, wanted func(string) bool) ([]ext.Row, error) {
		return extsql.Stored(s, extension, `SELECT id, erased_at, erased_by, subject_table, subject_key, deleted, unlinked, CASE WHEN $1 THEN remains END
			FROM datapunk_compliance.receipts ORDER BY id`, wanted("remains"))
	}}
