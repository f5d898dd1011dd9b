package pgmq

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// layout says how a queue is stored. width and retention are both numbers of messages, or both intervals, or empty without partitions.
type layout struct {
	unlogged         bool
	width, retention string
}

func isCount(text string) bool {
	_, err := strconv.ParseInt(text, 10, 64)
	return err == nil
}

func partitioned(s ext.Session, width, retention string) (layout, error) {
	check := "SELECT 1 WHERE $1::interval > '0' AND $2::interval > '0'"
	if isCount(width) {
		check = "SELECT 1 WHERE $1::bigint > 0 AND $2::bigint > 0"
	}
	if valid, err := query(s, check, width, retention); len(valid) == 0 || isCount(width) != isCount(retention) {
		return layout{}, cmp.Or[error](err, pgerr.New(pgerr.InvalidParameterValue, "partition_interval and retention_interval must be two positive numbers or two positive intervals"))
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return layout{width: width, retention: retention}, nil
}

// definition returns the end of a CREATE TABLE.
func (l layout) definition(timeColumn, moreColumns string) string {
	column, key := "msg_id", "msg_id"
	if l.width != "" && !isCount(l.width) {
		column, key = timeColumn, "msg_id, "+timeColumn
	}
	sql := fmt.Sprintf("(read_ct NOT NULL DEFAULT 0, enqueued_at NOT NULL DEFAULT now(), vt NOT NULL, %s PRIMARY KEY (%s))", moreColumns, key)
	if l.width != "" {
		sql += fmt.Sprintf(" PARTITION BY RANGE (%s) WITH (datapunk.auto_partition = %s)", column, ext.QuoteLiteral(l.width))
	}
	return sql
}

func createPartitioned(q queue, args ext.Row) (any, error) {
	l, err := partitioned(q.s, args.Text(1), args.Text(2))
	if err != nil {
		return nil, err
	}
	return nil, q.create(l)
}

// convertArchive leaves the archived messages in a table with the suffix _old. Partitions appear on demand, so any number of
// leading ones is there when it is needed.
func convertArchive(q queue, args ext.Row) (any, error) {
	table, _, err := ext.Relation(q.s, q.archive())
	if err != nil {
		return nil, err
	} else if table.Partition != nil {
		q.notice("NOTICE", "Table %s is already partitioned", table.Name)
		return nil, nil
	}
	l, err := partitioned(q.s, args.Text(1), args.Text(2))
	if err == nil {
		err = q.setMeta("retention = $2", l.retention)
	}
	if err != nil {
		return nil, err
	}
	return nil, extsql.Run(q.s, "DROP INDEX IF EXISTS pgmq."+q.archiveIndex(), "ALTER TABLE "+q.archive()+" RENAME TO "+ext.QuoteName(table.Name+"_old"),
		q.createArchive(l), q.createArchiveIndex())
}

// schemaOf returns a nil schema if there is none.
func schemaOf(s ext.Session) (catalog.Snapshot, *desc.Schema) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, nil
	}
	schema, _ := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: extension}).(*desc.Schema)
	return snapshot, schema
}

// storedTable is a queue or an archive.
type storedTable struct {
	*desc.Relation
	queue, retention string
}

func (t storedTable) qualified() string { return "pgmq." + ext.QuoteName(t.Name) }

// storedTables returns nothing for an installation from pgmq's own script, which is no extension.
func storedTables(s ext.Session, prefixes ...string) (tables []storedTable, err error) {
	snapshot, schema := schemaOf(s)
	if installed, err := ext.Installed(s, extension); !installed || schema == nil {
		return nil, err
	}
	err = s.As(schema.Owner, func() error {
		rows, err := query(s, "SELECT queue_name::text, retention FROM pgmq.meta")
		for _, row := range rows {
			q, _ := queueNamed(s, row.Text(0)) // an invalid name has no table
			for _, prefix := range prefixes {
				if r := snapshot.RelationNamed(schema.OID, prefix+q.folded); r != nil {
					tables = append(tables, storedTable{r, q.name, row.Text(1)})
				}
			}
		}
		return err
	})
	return tables, err
}

// listJobs returns a retention job for each partitioned table.
func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	login := ext.Login{Database: database, Application: extension}
	err = ext.WithSession(ctx, h, login, func(s ext.Session) error {
		tables, err := storedTables(s, "q_", "a_")
		for _, t := range tables {
			if t.Partition == nil || t.retention == "" {
				continue
			}
			owner, _ := s.Env().Names.RoleName(t.Owner)
			jobs = append(jobs, ext.Job{ID: int64(t.OID), Name: "retention of " + t.Name, Owner: owner, Schedule: retentionSchedule, Overlap: ext.OverlapSkip,
				Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
					conn, err := ext.ConnectMaintainer(ctx, h, login, t.OID)
					if err != nil {
						return "", err
					}
					defer conn.Close()
					return "", conn.Do(ctx, func(s ext.Session) error { return s.As(t.Owner, func() error { return t.expire(s) }) })
				}})
		}
		return err
	})
	return jobs, err
}

var retentionSchedule = ext.Every(time.Minute)

// expire drops the partitions that end before the retention begins.
func (t storedTable) expire(s ext.Session) error {
	if err := extsql.Run(s, "SET LOCAL lock_timeout = '1s'", "SET LOCAL timezone = UTC"); err != nil {
		return err
	}
	expired := "bound::timestamptz <= now() - $2::interval"
	if isCount(t.retention) {
		expired = "bound::bigint <= (SELECT max(msg_id) + 1 FROM " + t.qualified() + ") - $2::bigint"
	}
	rows, err := query(s, `SELECT name FROM (SELECT oid::regclass::text AS name, substring(pg_get_expr(relpartbound, oid), $$TO \('([^']+)'\)$$) AS bound
		FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE inhparent = $1::oid OFFSET 0) p WHERE `+expired, t.OID, t.retention)
	for _, row := range rows {
		if err == nil {
			err = extsql.Run(s, safesql.Format("DROP TABLE %s", safesql.Unchecked(row.Text(0))).String())
		}
	}
	return err
}
