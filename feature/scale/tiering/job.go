package tiering

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/types"
)

// policy is a row of datapunk_tiering.policies.
type policy struct {
	id         int64
	owner      types.OID
	tablespace string
}

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	login := ext.Login{Database: database, Application: "tiering"}
	err = ext.WithSession(ctx, h, login, func(s ext.Session) error {
		rows, err := s.System(`SELECT id, owner::oid, tablespace, relation::text, rolname::text, schedule
			FROM datapunk_tiering.policies JOIN pg_class c ON c.oid = relation LEFT JOIN pg_roles r ON r.oid = owner`)
		for _, r := range rows {
			var p policy
			var table, owner string
			var every time.Duration
			if err := r.Scan(&p.id, &p.owner, &p.tablespace, &table, &owner, &every); err != nil {
				return err
			}
			job := ext.Job{ID: p.id, Name: "tiering of " + table, Owner: owner, Schedule: ext.Every(max(every, time.Second)), Overlap: ext.OverlapSkip,
				Run: func(ctx context.Context, run ext.JobRun) (string, error) {
					return p.run(ctx, h, ext.Login{Database: database, Role: owner, Maintenance: true, Application: login.Application}, run)
				}}
			if job.Owner == "" {
				job.Paused, job.Stalled = "its owner was dropped", true
			}
			jobs = append(jobs, job)
		}
		return err
	})
	return jobs, err
}

// dueRelations finds the old partitions and their indexes that are elsewhere. DEFAULT and MAXVALUE have no quoted upper bound.
const dueRelations = `
	SELECT c.oid FROM datapunk_tiering.policies p
	JOIN pg_inherits i ON i.inhparent = p.relation
	JOIN pg_class part ON part.oid = i.inhrelid
	CROSS JOIN LATERAL pg_partition_tree(part.oid) tree
	CROSS JOIN LATERAL (SELECT tree.relid::oid UNION ALL SELECT indexrelid FROM pg_index WHERE indrelid = tree.relid) member (oid)
	JOIN pg_class c ON c.oid = member.oid AND c.relkind IN ('r', 'i')
	JOIN pg_database d ON d.datname = current_database()
	JOIN pg_tablespace s ON s.oid = coalesce(nullif(c.reltablespace, 0), d.dattablespace)
	WHERE p.id = $1 AND s.spcname <> p.tablespace AND CASE WHEN i.inhparent = p.relation AND part.oid = i.inhrelid THEN
		substring(pg_get_expr(part.relpartbound, part.oid) FROM $$^(?:[^']|'[^']*')* TO \('([^']*)'$$)::timestamptz <= now() - p.after END
	ORDER BY 1`

// run moves each relation in its own transaction. One that stays locked is left to the next run, so that no queue builds up behind it.
func (p policy) run(ctx context.Context, h ext.Host, login ext.Login, run ext.JobRun) (string, error) {
	conn, err := ext.ConnectWorker(ctx, h, login, "lock_timeout=1s", "datestyle=ISO")
	if err != nil {
		return "", err
	}
	defer conn.Close()
	var due []ext.Row
	err = conn.Do(ctx, func(s ext.Session) (err error) { due, err = s.System(dueRelations, p.id); return err })
	for i := 0; i < len(due) && ctx.Err() == nil; i++ {
		run.Progress(int64(i), int64(len(due)))
		err = cmp.Or(err, conn.Do(ctx, func(s ext.Session) error { return p.move(s, types.OID(due[i].Int(0))) }))
	}
	return fmt.Sprintf("%d tables and indexes moved", len(due)), cmp.Or(err, ctx.Err())
}

func (p policy) move(s ext.Session, oid types.OID) error {
	snapshot, err := s.Catalog()
	if err != nil || snapshot.Relation(oid) == nil {
		return err
	}
	r, kind := snapshot.Relation(oid), "TABLE"
	if r.Index != nil {
		kind = "INDEX"
	}
	return s.As(p.owner, func() error {
		_, err := s.Run(ext.Query{SQL: fmt.Sprintf("ALTER %s %s SET TABLESPACE %s", kind, ext.QualifiedName(snapshot, r), ext.QuoteName(p.tablespace))})
		return err
	})
}
