package pgmq

import (
	"cmp"
	"fmt"
	"strings"

	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
)

const maxNameBytes = 47 // what the longest index name leaves

// queue is a valid name of a queue, in a session. Names that differ only in case mean the same queue.
type queue struct {
	s            ext.Session
	name, folded string
}

func queueNamed(s ext.Session, name string) (queue, error) {
	q := queue{s, name, strings.ToLower(name)}
	switch {
	case name == "":
		return q, pgerr.New(pgerr.RaiseException, "queue name must not be null or empty")
	case strings.ContainsAny(name, "$;'") || strings.Contains(name, "--"):
		return q, pgerr.New(pgerr.RaiseException, `queue name contains invalid characters: $, ;, --, or \'`)
	case len(q.folded) > maxNameBytes:
		return q, pgerr.Newf(pgerr.RaiseException, "queue name is too long, maximum length is %d characters", maxNameBytes)
	}
	return q, nil
}

// onQueue makes the kernel of a function whose first argument is a queue.
func onQueue(fn func(queue, ext.Row) (any, error)) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		q, err := queueNamed(s, args.Text(0))
		if err != nil {
			return nil, err
		}
		return fn(q, args)
	})
}

func (q queue) table() string   { return "pgmq." + ext.QuoteName("q_"+q.folded) }
func (q queue) archive() string { return "pgmq." + ext.QuoteName("a_"+q.folded) }

func (q queue) archiveIndex() string { return ext.QuoteName("archived_at_idx_" + q.folded) }

func (q queue) exists(prefix string) bool { return q.hasRelation(prefix + q.folded) }

func (q queue) hasRelation(name string) (found bool) {
	if snapshot, schema := schemaOf(q.s); schema != nil {
		found = snapshot.RelationNamed(schema.OID, name) != nil
	}
	return found
}

func query(s ext.Session, sql string, args ...any) (rows []ext.Row, err error) {
	_, err = s.Run(ext.Query{SQL: sql, Args: args, Each: func(r ext.Row) error { rows = append(rows, r); return nil }})
	return rows, err
}

func (q queue) notice(severity, format string, args ...any) {
	e := pgerr.Newf(pgerr.SuccessfulCompletion, format, args...)
	e.Severity = severity
	q.s.Notice(e)
}

// lock serializes the DDL on a queue.
func (q queue) lock() error {
	_, err := query(q.s, "SELECT pg_advisory_xact_lock(hashtext($1))", q.table())
	return err
}

func (q queue) create(l layout) error {
	if err := q.lock(); err != nil {
		return err
	}
	persistence := textutil.When(l.unlogged, "UNLOGGED")
	statements := []string{
		fmt.Sprintf("CREATE %s TABLE IF NOT EXISTS %s OF pgmq.message_record %s", persistence, q.table(), l.definition("enqueued_at", "")),
		q.createArchive(l),
		fmt.Sprintf("CREATE INDEX IF NOT EXISTS %s ON %s (vt)", ext.QuoteName("q_"+q.folded+"_vt_idx"), q.table()),
		q.createArchiveIndex(),
	}
	if !q.exists("q_") {
		first, err := q.firstID()
		if err != nil {
			return err
		}
		statements = append(statements, fmt.Sprintf("ALTER TABLE %s ALTER msg_id ADD GENERATED ALWAYS AS IDENTITY (START %d)", q.table(), first))
	}
	if err := extsql.Run(q.s, statements...); err != nil {
		return err
	}
	_, err := query(q.s, `INSERT INTO pgmq.meta (queue_name, is_partitioned, is_unlogged, retention)
		SELECT $1, $2 <> '', $3, nullif($2, '') WHERE NOT EXISTS (SELECT FROM pgmq.meta WHERE lower(queue_name) = lower($1))`, q.name, l.retention, l.unlogged)
	return err
}

// firstID continues after the messages of a detached archive.
func (q queue) firstID() (int64, error) {
	if !q.exists("a_") {
		return 1, nil
	}
	rows, err := query(q.s, "SELECT max(msg_id) FROM "+q.archive())
	if err != nil {
		return 0, err
	}
	return rows[0].Int(0) + 1, nil
}

func (q queue) createArchive(l layout) string {
	return fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s OF pgmq.archive_record %s", q.archive(), l.definition("archived_at", "archived_at NOT NULL DEFAULT now(),"))
}

func (q queue) createArchiveIndex() string {
	return fmt.Sprintf("CREATE INDEX IF NOT EXISTS %s ON %s (archived_at)", q.archiveIndex(), q.archive())
}

func detachArchive(q queue, _ ext.Row) (any, error) {
	return nil, extsql.Run(q.s, "ALTER TABLE "+q.archive()+" NOT OF")
}

func drop(q queue, args ext.Row) (any, error) {
	if len(args) > 1 {
		q.notice("WARNING", "drop_queue(queue_name, partitioned) is deprecated and will be removed in PGMQ v2.0. Use drop_queue(queue_name) instead")
	}
	if err := q.lock(); err != nil {
		return nil, err
	}
	if users, err := query(q.s, "SELECT queue_name FROM pgmq.meta WHERE lower(dead_letter_queue) = lower($1)", q.name); err != nil {
		return nil, err
	} else if len(users) > 0 {
		return nil, pgerr.Newf(pgerr.DependentObjectsStillExist, "queue %q is the dead-letter queue of %q", q.name, users[0][0])
	}
	if deleted, err := query(q.s, "DELETE FROM pgmq.meta WHERE lower(queue_name) = lower($1) RETURNING 1", q.name); err != nil {
		return nil, err
	} else if len(deleted) == 0 {
		q.notice("NOTICE", "pgmq queue `%s` does not exist", q.name)
		return false, nil
	}
	sql := "DROP TABLE IF EXISTS " + q.table()
	if attached, err := query(q.s, "SELECT 1 FROM pg_class WHERE oid = to_regclass($1) AND reloftype <> 0", q.archive()); err != nil {
		return nil, err
	} else if len(attached) > 0 {
		sql += ", " + q.archive()
	}
	return true, extsql.Run(q.s, sql)
}

func purge(q queue, _ ext.Row) (any, error) {
	return q.s.Run(ext.Query{SQL: "DELETE FROM " + q.table()})
}

// setMeta changes the queue's row of pgmq.meta. The assignments' parameters begin with $2.
func (q queue) setMeta(assignments string, args ...any) error {
	rows, err := query(q.s, "UPDATE pgmq.meta SET "+assignments+" WHERE lower(queue_name) = lower($1) RETURNING 1", append([]any{q.name}, args...)...)
	if len(rows) == 0 {
		return cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "queue %q does not exist", q.name))
	}
	return nil
}
