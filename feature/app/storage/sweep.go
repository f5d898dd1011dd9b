package storage

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/textutil"
	"datapunk/types"
)

const application = "file storage"

// sweepBatch is the most chunks, and the most contents, that a transaction of the sweep deletes.
const sweepBatch = 256

// unreferenced is a condition on the content c.
const unreferenced = "NOT EXISTS (SELECT FROM storage.contents a WHERE a.source = c.id AND a.object_id IS NOT NULL)"

func listJobs(ctx context.Context, h ext.Host, database string) ([]ext.Job, error) {
	c, err := h.Catalog(database)
	if err != nil {
		return nil, err
	}
	var work bool
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: application}, func(s ext.Session) error {
		return withAdmin(s, func(s adminSession) (err error) {
			w := newSweeper(h)
			for more := true; more && !work; work = len(w.queue) > 0 {
				more, err = w.findGarbage(s)
			}
			return err
		})
	})
	return []ext.Job{{ID: 1, Name: "sweep file storage", Owner: c.Role(desc.Superuser).Name,
		Schedule: api.EveryIf(time.Minute, work || err != nil), Overlap: ext.OverlapSkip, // the run reports the error
		Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
			freed, err := sweep(ctx, h, database)
			return fmt.Sprintf("freed %d files", freed), err
		}}}, nil
}

func sweepNow(s ext.Session, _ ext.Row) error {
	_, err := sweep(s.Context(), s.Host(), s.Database().Name)
	return err
}

// sweeper deletes the contents that neither an object nor a transfer has.
type sweeper struct {
	node  *node
	after string // the last ID that it has looked at
	queue []garbage
	freed int64
}

func newSweeper(h ext.Host) *sweeper {
	return &sweeper{node: nodeOf(h), after: "00000000-0000-0000-0000-000000000000"}
}

type garbage struct {
	id     string
	chunks int64 // at most
}

func sweep(ctx context.Context, h ext.Host, database string) (freed int64, err error) {
	conn, err := ext.ConnectWorker(ctx, h, ext.Login{Database: database, Application: application})
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	w := newSweeper(h)
	for more := true; more && err == nil; {
		more = false
		err = conn.Do(ctx, func(s ext.Session) error {
			return withAdmin(s, func(s adminSession) (err error) {
				if more = len(w.queue) > 0; more {
					return w.deleteBatch(s)
				}
				more, err = w.findGarbage(s)
				return err
			})
		})
	}
	return w.freed, err
}

// findGarbage fills the queue, and reports false at the end of the table.
func (w *sweeper) findGarbage(s adminSession) (bool, error) {
	c, err := s.Catalog()
	if err != nil {
		return false, err
	}
	rows, _, err := s.run(`WITH detached AS MATERIALIZED (SELECT id, size, uploading_in, resumable FROM storage.contents WHERE object_id IS NULL)
		SELECT id, uploading_in, size FROM detached c
		WHERE id > $1::uuid AND (uploading_in IS NULL OR coalesce((resumable->>'expires')::bigint, 0) <= $2) AND `+unreferenced+`
		ORDER BY id LIMIT 10000`, w.after, s.Host().Now().Unix())
	for _, row := range rows {
		if w.after = row.Text(0); !w.node.pinned(w.after) && !isOtherBranch(c, types.OID(row.Int(1))) {
			w.queue = append(w.queue, garbage{w.after, row.Int(2)/chunkSize + 1})
		}
	}
	return len(rows) > 0, err
}

// isOtherBranch reports whether a database can be merged with this one. Its uploads may finish there, and a merge would then delete their
// first chunks if this side had.
func isOtherBranch(c catalog.Snapshot, database types.OID) bool {
	other, exists := c.Get(desc.ClassDatabase, database).(*desc.Database)
	own, _ := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database)
	return exists && own != nil && other.OID != own.OID && cmp.Or(other.Root, other.OID) == cmp.Or(own.Root, own.OID)
}

// deleteBatch checks each content again: its upload may have finished, or a reset or merge may have attached it.
func (w *sweeper) deleteBatch(s adminSession) error {
	if _, _, err := s.run("LOCK storage.contents IN ROW EXCLUSIVE MODE"); err != nil { // waits for a merge
		return err
	}
	var ids []string
	for total := int64(0); len(ids) < len(w.queue); {
		next := w.queue[len(ids)]
		if total += next.chunks; total > sweepBatch && len(ids) > 0 {
			break
		}
		ids = append(ids, next.id)
	}
	rows, _, err := s.run("SELECT ARRAY(SELECT id FROM storage.contents c WHERE id = ANY ($1::uuid[]) AND object_id IS NULL AND "+unreferenced+")", textutil.Array(ids))
	if err != nil {
		return err
	}
	kept := max(0, w.queue[0].chunks-sweepBatch) // a large content is alone in its batch, and loses its last chunks
	if _, _, err = s.run("DELETE FROM storage.chunks WHERE content_id = ANY ($1::uuid[]) AND number >= $2::int", rows[0][0], kept); err != nil || kept > 0 {
		w.queue[0].chunks = kept
		return err
	}
	_, count, err := s.run("DELETE FROM storage.contents WHERE id = ANY ($1::uuid[])", rows[0][0])
	w.queue, w.freed = w.queue[len(ids):], w.freed+count
	return err
}
