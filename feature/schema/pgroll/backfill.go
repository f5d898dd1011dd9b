package pgroll

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
)

// jobLock is the key of the advisory lock that the job of migration $1 holds while it runs.
const jobLock = "pg_catalog.hashtext('pgroll job'), $1::int"

// advance does the next piece of the plan's steps in the current transaction, or publishes the version after the last.
func (m *migration) advance(r *runner) {
	switch {
	case m.step == len(m.plan.Steps):
		r.exec(m.plan.Publish...)
		m.state = inProgress
	case m.plan.Steps[m.step].Key != nil:
		m.fillBatch(r, m.plan.Steps[m.step])
	default:
		r.exec(m.plan.Steps[m.step].SQL)
		m.step++
	}
	m.save(r)
}

// fillBatch has the triggers fill the next range of keys. Rows that were written since start are filled already. The engine
// knows this UPDATE by its SET clause, and applies none of the table's own triggers and rules.
func (m *migration) fillBatch(r *runner, s step) {
	key := textutil.Commas(s.Key, quote)
	bound := func(operator string, values []string) string {
		if values == nil {
			return "true"
		}
		typed := make([]string, len(values))
		for i, value := range values {
			typed[i] = cast(literal(value), s.KeyTypes[i])
		}
		return "(" + key + ") " + operator + " (" + strings.Join(typed, ", ") + ")"
	}
	var end []string
	for _, row := range r.query(fmt.Sprintf("SELECT %s FROM (SELECT %s FROM %s WHERE %s ORDER BY %[2]s OFFSET %[5]d LIMIT 1) last",
		textutil.Commas(s.Key, func(name string) string { return quote(name) + "::pg_catalog.text" }), key, s.Table, bound(">", m.lastKey), m.plan.BatchSize-1)) {
		for i := range row {
			end = append(end, row.Text(i))
		}
	}
	if r.err != nil {
		return
	}
	unfilled := " WHERE " + bound(">", m.lastKey) + " AND " + bound("<=", end) + " AND " + stateColumn + " IS NULL"
	rows, err := r.s.Run(ext.Query{SQL: "UPDATE " + s.Table + " SET " + stateColumn + " = NULL" + unfilled})
	r.fail(err)
	if r.query("SELECT 1 FROM "+s.Table+unfilled+" LIMIT 1") != nil {
		r.fail(pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "could not fill a row of table %s", s.Table).WithHint("The migration's triggers have been disabled."))
	}
	r.exec("SET CONSTRAINTS ALL IMMEDIATE") // pending checks would keep later steps from altering the table
	if m.rows, m.lastKey = m.rows+rows, end; end == nil {
		m.step++
	}
}

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: "pgroll launcher"}, func(s ext.Session) error {
		here, err := ext.Installation(s, "pgroll")
		if err != nil {
			return err
		}
		list, err := active(s, "state = 'backfilling'")
		for _, m := range list {
			owner, exists := s.Env().Names.RoleName(m.owner)
			jobs = append(jobs, ext.Job{ID: m.id, Name: m.versionSchema, Owner: owner, Schedule: ext.Continuous, Overlap: ext.OverlapSkip,
				Paused:  cmp.Or(textutil.When(!exists, "the migration has lost its owner"), textutil.When(m.isPaused(here), "the migration is part of a copy of its database")),
				Stalled: !exists || m.isPaused(here),
				Run: func(ctx context.Context, run ext.JobRun) (string, error) {
					err := runJob(ctx, h, ext.Login{Database: database, Role: owner, Application: "pgroll " + m.name}, m.id, run)
					if h.Jobs().Reload(); err != nil {
						h.Sleep(ctx, time.Second)
					}
					return "", err
				}})
		}
		return err
	})
	return jobs, err
}

// isTransient reports whether an error is no fault of the migration: a conflict, a lack of resources or a cancellation.
func isTransient(err error) bool {
	return isLockFailure(err) || slices.Contains([]string{"08", "25", "40", "53", "57", "58"}, string(pgerr.Of(err).Code)[:2])
}

// runJob works on a migration until its version is published. Its position commits with each batch, so a later run resumes there.
// After any error but a transient one it rolls the migration back, since the triggers would fail the application's writes too.
func runJob(ctx context.Context, h ext.Host, login ext.Login, id int64, run ext.JobRun) error {
	conn, err := ext.ConnectWorker(ctx, h, login, "lock_timeout=0")
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Exec(ctx, "SELECT pg_catalog.pg_advisory_lock("+jobLock+")", id); err != nil {
		return err
	}
	var m *migration
	if err := conn.Do(ctx, func(s ext.Session) error {
		found, err := active(s, "id = $1 AND state = 'backfilling'", id)
		if found != nil {
			m, runningIn(s).id = found[0], id
		}
		return err
	}); m == nil {
		return err
	}
	if steps := m.plan.Steps[m.step:]; len(steps) > 0 && slices.Equal(steps[0].Key, []string{"ctid"}) {
		m.lastKey = nil // a restore renumbers the rows
	}
	transaction := func(fn func(*migration, *runner)) error {
		var next migration
		err := conn.Do(ctx, func(s ext.Session) error {
			return withBriefLocks(s, m.plan.SearchPath, func(r *runner) { next = *m; fn(&next, r) })
		})
		if err == nil {
			*m = next
		}
		return err
	}
	for err == nil && m.state == backfilling {
		if steps := m.plan.Steps[m.step:]; len(steps) > 0 && steps[0].Index != "" && !steps[0].Partitioned {
			if err = buildConcurrently(ctx, conn, m.plan.SearchPath, steps[0]); err == nil {
				err = transaction(func(m *migration, r *runner) { m.step++; m.save(r) })
			}
		} else if err = transaction((*migration).advance); m.lastKey != nil && m.plan.BatchDelay > 0 {
			h.Sleep(ctx, time.Duration(m.plan.BatchDelay)*time.Millisecond)
		}
		run.Progress(m.rows, 0)
	}
	if err == nil || ctx.Err() != nil || isTransient(err) {
		return err
	}
	return cmp.Or(transaction(func(m *migration, r *runner) { m.rollback(r, failed, ext.ErrorText(err)) }), err)
}

// buildConcurrently builds an index without blocking writers. An interrupted run may have left one behind.
func buildConcurrently(ctx context.Context, conn ext.Conn, searchPath string, s step) error {
	for _, sql := range []string{"SET search_path = " + searchPath, "SET standard_conforming_strings = on", "DROP INDEX CONCURRENTLY IF EXISTS " + s.Index,
		strings.Replace(s.SQL, "INDEX ", "INDEX CONCURRENTLY ", 1)} {
		if _, err := conn.Exec(ctx, sql); err != nil {
			return err
		}
	}
	return nil
}
