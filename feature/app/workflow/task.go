package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// maxRetryDelay ends the doubling of retry_delay.
const maxRetryDelay = time.Hour

// task is one attempt at a row of datapunk_workflow.tasks.
type task struct {
	host     ext.Host
	database string
	id       int64

	action
	run                 int64
	workflow, step      string
	owner               ext.Name
	searchPath          string
	argument, key       string // $1, and the idempotency key
	failures, retries   int64
	retryDelay, timeout time.Duration
}

func (t *task) system(ctx context.Context, fn func(ext.Session) error) error {
	return ext.WithSession(ctx, t.host, ext.Login{Database: t.database, Application: extension}, fn)
}

// load leaves the array of for_each out of the argument, or a fan-out would take quadratic time.
func (t *task) load(s ext.Session) error {
	rows, err := s.System(`SELECT sql, url, request, t.run, w.name, step, owner::oid, pg_get_userbyid(owner), search_path,
			(SELECT coalesce(jsonb_object_agg(o.name, value), '{}') FROM datapunk_workflow.outputs o
				WHERE o.run = t.run AND o.name = ANY (array_remove(after || '{input}', for_each))) ||
			CASE WHEN for_each IS NULL THEN jsonb_build_object('run', t.run) ELSE jsonb_build_object('run', t.run, 'item', item) END,
			idempotency_key, t.failures, retries, retry_delay, timeout
		FROM datapunk_workflow.tasks t JOIN datapunk_workflow.steps s ON s.run = t.run AND s.name = step JOIN datapunk_workflow.workflows w ON w.id = t.workflow
		WHERE t.id = $1 AND due IS NOT NULL`, t.id)
	if len(rows) == 0 {
		return err
	}
	return rows[0].Scan(&t.action.sql, &t.action.url, &t.action.request, &t.run, &t.workflow, &t.step, &t.owner.OID, &t.owner.Name, &t.searchPath,
		&t.argument, &t.key, &t.failures, &t.retries, &t.retryDelay, &t.timeout)
}

// execute makes an attempt and records its outcome. One that a shutdown or a failover interrupts does not count.
func (t *task) execute(ctx context.Context) error {
	if err := t.system(ctx, t.load); err != nil || t.run == 0 {
		return err
	}
	limited, cancel := context.WithTimeout(background.MarkUserSQL(ctx), t.timeout)
	defer cancel()
	var err error
	if t.isHTTP() {
		err = t.attemptHTTP(limited)
	} else {
		err = t.evaluate(limited, t.sql, t.complete)
	}
	if err == nil || ctx.Err() != nil {
		return nil
	} else if refusal := ext.CheckOwner(t.host, t.database, t.owner.OID); refusal != nil {
		return t.system(ctx, func(s ext.Session) error {
			if _, exists := s.Env().Names.RoleName(t.owner.OID); !exists {
				return t.recordFailure(s, refusal)
			}
			return t.postpone(s, refusal)
		})
	} else if background.GaveWay(limited, err) {
		return t.system(ctx, func(s ext.Session) error { return t.postpone(s, err) })
	} else if limited.Err() != nil {
		err = fmt.Errorf("the attempt exceeded its timeout of %v", t.timeout)
	}
	return t.system(ctx, func(s ext.Session) error { return t.recordFailure(s, err) })
}

// postpone shows why the task cannot run now, without counting a failure.
func (t *task) postpone(s ext.Session, reason error) error {
	if _, err := lockRun(s, t.run); err != nil {
		return err
	}
	_, err := s.System(`WITH t AS (UPDATE datapunk_workflow.tasks SET due = clock_timestamp() + interval '2s' WHERE id = $1 AND due IS NOT NULL RETURNING 1)
		UPDATE datapunk_workflow.steps SET error = $4 FROM t WHERE run = $2 AND name = $3`, t.id, t.run, t.step, ext.ErrorText(reason))
	return err
}

// evaluate runs statements as the workflow's owner, and then calls use with their output in the same transaction.
func (t *task) evaluate(ctx context.Context, sql string, use func(s ext.Session, output string) error) error {
	conn, err := ext.ConnectWorker(ctx, t.host, ext.Login{Database: t.database, Role: t.owner.Name, Application: "workflow " + t.workflow})
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Exec(ctx, "SELECT pg_catalog.set_config('search_path', $1, false), pg_catalog.set_config('default_transaction_read_only', $2, false)",
		t.searchPath, t.isHTTP()); err != nil {
		return err
	}
	return conn.Do(ctx, func(s ext.Session) error {
		output, err := runStatements(s, sql, t.argument)
		if err != nil {
			return secret.RedactError(t.host, t.database, sql, err)
		}
		return use(s, output)
	})
}

// runStatements returns the first value of the last statement as JSON.
func runStatements(s ext.Session, sql, argument string) (output string, err error) {
	statements, err := parser.Parse(sql)
	parameter := vector.New(types.JSONB, 1)
	if err = cmp.Or(err, ext.SetValue(s.Env().Format, parameter, 0, argument)); err != nil {
		return "", err
	}
	var first *vector.Vector
	for _, statement := range statements {
		first = nil
		_, err := s.Run(ext.Query{SQL: safesql.Unchecked(statement.Text).String(), UserSQL: true, Args: []any{vector.NewConst(parameter, 0)}, Batches: func(b *vector.Batch) error {
			if first == nil && b.Rows() > 0 && len(b.Cols) > 0 && b.Cols[0].Type != types.VoidType {
				first = vector.NewConst(b.Cols[0], b.Row(0))
			}
			return nil
		}})
		if err != nil {
			return "", err
		}
	}
	if first != nil {
		_, err = s.Run(ext.Query{SQL: "SELECT pg_catalog.to_jsonb($1)", Args: []any{first}, Each: func(r ext.Row) error { output = r.Text(0); return nil }})
	}
	return cmp.Or(output, "null"), err
}

// complete keeps F1 and F2.
func (t *task) complete(s ext.Session, output string) error {
	if len(output) > maxValueBytes {
		return errTooLarge("the output", maxValueBytes)
	}
	r, err := lockRun(s, t.run)
	if err != nil {
		return err
	}
	rows, err := s.System(`WITH t AS (UPDATE datapunk_workflow.tasks SET due = NULL, output = $2::jsonb WHERE id = $1 AND due IS NOT NULL RETURNING 1)
		UPDATE datapunk_workflow.steps SET done = done + 1, bytes = bytes + octet_length($2) FROM t WHERE run = $3 AND name = $4
		RETURNING bytes, done < items`, t.id, output, t.run, t.step)
	switch {
	case len(rows) == 0:
		return cmp.Or[error](err, pgerr.New(pgerr.QueryCanceled, "the run has stopped"))
	case rows[0].Int(0) > maxOutputBytes:
		return errTooLarge("the output of all items", maxOutputBytes)
	case rows[0].Bool(1):
		return nil
	}
	if err := r.endStep(t.step); err != nil {
		return err
	}
	return r.advance()
}

func (t *task) recordFailure(s ext.Session, cause error) error {
	r, err := lockRun(s, t.run)
	if err != nil {
		return err
	}
	delay := max(t.retryDelay, retry.Policy{First: t.retryDelay, Max: maxRetryDelay}.Limit(int(t.failures)))
	retry := t.failures < t.retries && !pgerr.Is(cause, pgerr.ProgramLimitExceeded)
	if e, ok := errors.AsType[*statusError](cause); ok {
		delay, retry = max(delay, min(e.retryAfter, maxRetryDelay)), retry && e.temporary()
	}
	message := ext.ErrorText(cause)
	rows, err := s.System(`WITH t AS (UPDATE datapunk_workflow.tasks SET due = clock_timestamp() + $2, failures = failures + 1 WHERE id = $1 AND due IS NOT NULL RETURNING 1)
		UPDATE datapunk_workflow.steps SET failures = failures + 1, error = $5 FROM t WHERE run = $3 AND name = $4 RETURNING 1`, t.id, delay, t.run, t.step, message)
	if len(rows) == 0 || retry {
		return err
	}
	return r.fail(t.step, message)
}
