package llm

import (
	"context"
	"errors"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/internal/background"
	"datapunk/types"
)

const (
	firstJobID   = 1 << 40 // above those of pgml's other parts
	pollInterval = time.Second
)

var errStopped = errors.New("the embedding column was dropped, paused or given to another role")

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = asSystem(ctx, h, database, func(s ext.Session) error {
		here, err := ext.Installation(s, registry.Extension)
		if err != nil {
			return err
		}
		rows, err := s.System(`SELECT id, tgrelid::regclass, pg_get_userbyid(relowner)
			FROM pgml.embedding_jobs JOIN pg_trigger t ON t.oid = id JOIN pg_class c ON c.oid = tgrelid WHERE installation = $1`, here)
		if err != nil {
			return err
		}
		for _, row := range rows {
			w := worker{host: h, database: database, id: types.OID(row.Int(0))}
			jobs = append(jobs, ext.Job{ID: firstJobID + row.Int(0), Name: "embeddings of " + row.Text(1), Owner: row.Text(2),
				Schedule: ext.Continuous, Overlap: ext.OverlapSkip, MaxRunning: 1000, Run: w.run})
		}
		return prune(s)
	})
	return jobs, err
}

// prune forgets dropped columns, and old errors, whose rows are then tried again. It must not keep the job runner waiting.
func prune(s ext.Session) error {
	return extsql.Exec(s, `WITH dropped AS (DELETE FROM pgml.embedding_jobs WHERE id IN (
			SELECT id FROM pgml.embedding_jobs WHERE id NOT IN (SELECT oid FROM pg_trigger) FOR UPDATE SKIP LOCKED))
		DELETE FROM pgml.embedding_errors WHERE (id, digest) IN (SELECT id, digest FROM pgml.embedding_errors
			WHERE failed_at < now() - interval '1 hour' OR id NOT IN (SELECT oid FROM pg_trigger) FOR UPDATE SKIP LOCKED)`)
}

// worker fills one column. The table itself is its only state, so it can stop at any point.
type worker struct {
	host     ext.Host
	database string
	id       types.OID
}

func (w worker) run(ctx context.Context, _ ext.JobRun) (string, error) {
	for failures := int64(0); ctx.Err() == nil; {
		switch err := w.pass(ctx); {
		case errors.Is(err, errStopped):
			w.host.Jobs().Reload()
			w.host.Sleep(ctx, pollInterval)
		case err == nil:
			failures = 0
			w.host.Sleep(ctx, pollInterval)
		case background.GaveWay(ctx, err):
			return "", err
		default:
			failures++
			err = asSystem(ctx, w.host, w.database, func(s ext.Session) error { return w.setError(s, ext.ErrorText(err)) })
			ext.BackOff(ctx, w.host, failures, func() bool { return true })
			if err != nil {
				return "", err
			}
		}
	}
	return "", ctx.Err()
}

func (w worker) setError(s ext.Session, message any) error {
	return extsql.Exec(s, "UPDATE pgml.embedding_jobs SET error = $2 WHERE id = $1::oid AND installation <> '' AND error IS DISTINCT FROM $2", w.id, message)
}

// transact runs fn as the table's owner, with the column's current definition and primary key.
func (w worker) transact(ctx context.Context, fn func(s ext.Session, c *column, key []int16) error) error {
	snapshot, err := w.host.Catalog(w.database)
	if err != nil {
		return err
	}
	before := columnOf(snapshot, w.id)
	if before == nil {
		return errStopped
	}
	return asRole(ctx, w.host, w.database, snapshot.Role(before.table.Owner), func(s ext.Session) error {
		if err := runAll(s, "LOCK "+before.rows()+" IN ACCESS SHARE MODE", "SET CONSTRAINTS ALL IMMEDIATE"); err != nil {
			return err
		}
		active, err := s.System("SELECT id FROM pgml.embedding_jobs WHERE id = $1::oid AND installation <> ''", w.id)
		if err != nil {
			return err
		}
		snapshot, err := s.Catalog()
		if err != nil {
			return err
		}
		c := columnOf(snapshot, w.id)
		if c == nil || len(active) == 0 || c.table.Owner != before.table.Owner {
			return errStopped
		}
		key, err := c.primaryKey()
		if err != nil {
			return err
		}
		return fn(s, c, key)
	})
}
