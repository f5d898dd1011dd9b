package compliance

import (
	"context"
	"fmt"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/schema/branch"
	"datapunk/index/column"
	"datapunk/internal/textutil"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/safesql"
)

// Compressed segments and Iceberg snapshots take too long to rewrite for the transaction of an erasure, which leaves them to jobs.

// followMigration also extends the holds and the erasures of earlier releases.
const followMigration = `ALTER TABLE datapunk_compliance.receipts ADD IF NOT EXISTS shared text, ADD IF NOT EXISTS layout text;
CREATE TABLE IF NOT EXISTS datapunk_compliance.recompressions (relation oid NOT NULL, id uuid PRIMARY KEY DEFAULT gen_random_uuid());
ALTER TABLE datapunk_compliance.recompressions ENABLE ROW LEVEL SECURITY;
CREATE FUNCTION datapunk_compliance.catch_up() RETURNS boolean AS '$libdir/datapunk_compliance' LANGUAGE C;
SELECT datapunk_compliance.catch_up();
DROP FUNCTION datapunk_compliance.catch_up()`

func catchUp(s ext.Session, _ ext.Row) (any, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	rows, err := s.System("SELECT DISTINCT to_regclass(subject_table)::oid FROM datapunk_compliance.receipts")
	for i := 0; i < len(rows) && err == nil; i++ {
		if r := c.Relation(types.OID(rows[i].Int(0))); r != nil && isTable(r) {
			var g *graph
			if g, err = sharedGraph(s, c, r); err == nil {
				err = g.rewriteLater(s)
			}
			if err == nil {
				err = recordLayout(s, c, r)
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return true, coverTables(s)
}

// recordLayout gives the present layout to the receipts of a table.
func recordLayout(s ext.Session, c catalog.Snapshot, r *desc.Relation) error {
	layout, err := branch.Layout(s, c, r)
	if err == nil {
		_, err = s.System("UPDATE datapunk_compliance.receipts SET layout = $2 WHERE subject_table = $1", ext.QualifiedName(c, r), layout)
	}
	return err
}

// migrated reports whether the database has had followMigration, which waits for the end of a rolling upgrade.
func migrated(s ext.Session) (bool, error) {
	rows, err := s.System("SELECT 1 WHERE to_regclass('datapunk_compliance.recompressions') IS NOT NULL")
	return rows != nil, err
}

// rewriteLater has the compressed tables and the Iceberg tables of a graph rewritten.
func (g *graph) rewriteLater(s ext.Session) error {
	var all, compressed []types.OID
	for _, r := range g.withCopies() {
		if all = append(all, r.OID); r.Compressed() && r.HasStorage() {
			compressed = append(compressed, r.OID)
		}
	}
	queued := false
	if ready, err := migrated(s); err != nil {
		return err
	} else if ready && compressed != nil {
		if _, err := s.System("INSERT INTO datapunk_compliance.recompressions SELECT value::oid FROM json_array_elements_text($1::json)", textutil.JSON(compressed)); err != nil {
			return err
		}
		queued = true
	}
	published, err := ext.Installed(s, "datapunk_iceberg")
	if published {
		_, err = s.System(`UPDATE datapunk_iceberg.tables SET state = (state::jsonb || '{"erased": true}')::json
			WHERE source::oid IN (SELECT value::oid FROM json_array_elements_text($1::json))`, textutil.JSON(all))
	}
	if (queued || published) && !inRestore(s) {
		s.OnCommit(s.Host().Jobs().Reload)
	}
	return err
}

func recompressionJobs(s ext.Session) (jobs []ext.Job, _ error) {
	if ready, err := migrated(s); !ready {
		return nil, err
	}
	h, login := s.Host(), ext.Login{Database: s.Database().Name, Application: "recompression"}
	rows, err := s.System(`SELECT oid, oid::regclass::text, pg_get_userbyid(relowner) FROM pg_class
		WHERE oid IN (SELECT relation FROM datapunk_compliance.recompressions)`)
	for _, r := range rows {
		jobs = append(jobs, ext.Job{ID: -r.Int(0), Name: "recompression of " + r.Text(1) + " after an erasure", Owner: r.Text(2), Schedule: ext.Every(time.Minute),
			Start: h.Now(), Overlap: ext.OverlapSkip, MaxRunning: 2,
			Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
				conn, err := ext.ConnectMaintainer(ctx, h, login, types.OID(r.Int(0)))
				if err != nil {
					return "", err
				}
				defer conn.Close()
				return "", conn.Do(ctx, func(s ext.Session) error { return recompress(s, types.OID(r.Int(0))) })
			}})
	}
	return jobs, err
}

// recompress takes a table off the queue, and removes the deleted and replaced rows from its segments.
func recompress(s ext.Session, table types.OID) error {
	queued, err := s.System("DELETE FROM datapunk_compliance.recompressions WHERE relation = $1::oid RETURNING 1", table)
	if queued == nil {
		return err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	r, c, err := ext.Relation(s, fmt.Sprint(uint32(table)))
	if err != nil || !r.Compressed() {
		return err
	}
	scan, changes := s.Store().LatestScan(kv.StorageID(r.Storage).Span(), kv.ScanOptions{Since: column.SinceCompression, Limit: 1}), new(kv.Batch)
	err = scan.Next(s.Context(), changes, 1)
	if scan.Close(); err != nil || changes.Len() == 0 {
		return err
	}
	noun := safesql.Text("TABLE")
	if r.Kind == desc.MatView {
		noun = safesql.Text("MATERIALIZED VIEW")
	}
	_, err = s.Run(ext.Query{SQL: safesql.Format("ALTER %s %s SET (datapunk.compressed = on)", noun, ext.RelationName(c, r)).String()})
	return err
}
