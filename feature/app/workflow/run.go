package workflow

import (
	"cmp"
	"fmt"

	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/internal/outbox"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

// run has the state transitions of a run whose row the session has locked.
type run struct {
	s     ext.Session
	id    int64
	state string // when it was locked; empty if it no longer exists
}

func lockRun(s ext.Session, id int64) (run, error) {
	// An update, unlike FOR UPDATE, makes a caller with an older snapshot fail instead of acting on stale steps.
	rows, err := s.System("UPDATE datapunk_workflow.runs SET state = state WHERE id = $1 RETURNING state", id)
	if len(rows) == 0 {
		return run{s, id, ""}, err
	}
	return run{s, id, rows[0].Text(0)}, nil
}

func findRun(s ext.Session, id any) (int64, error) {
	return findOwn(s, "workflow run", "SELECT r.id, owner::oid FROM datapunk_workflow.runs r JOIN datapunk_workflow.workflows w ON w.id = workflow WHERE r.id = $1", id)
}

// onRun makes the kernel of a function whose argument is a run of the current role.
func onRun(fn func(run) (bool, error)) function.Impl {
	return ext.Function(func(s ext.Session, args ext.Row) (any, error) {
		outbox.Wake(s, extension)
		id, err := findRun(s, args[0])
		if err != nil {
			return nil, err
		}
		r, err := lockRun(s, id)
		if err != nil {
			return nil, err
		}
		return fn(r)
	})
}

func errTooLarge(what string, limit int) error {
	return pgerr.Newf(pgerr.ProgramLimitExceeded, "%s exceeds %d MB", what, limit>>20).WithHint("Keep the data in a table, and pass its key.")
}

func startRun(s ext.Session, workflow int64, input string, key any) (int64, error) {
	if len(input) > maxValueBytes {
		return 0, errTooLarge("the input", maxValueBytes)
	}
	for { // the run that has the key may be pruned between the two statements
		rows, err := s.System("INSERT INTO datapunk_workflow.runs (workflow, key) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING id", workflow, key)
		if err != nil {
			return 0, err
		} else if len(rows) > 0 {
			return rows[0].Int(0), run{s: s, id: rows[0].Int(0)}.begin(workflow, cmp.Or(input, "null"))
		}
		rows, err = s.System("SELECT id FROM datapunk_workflow.runs WHERE workflow = $1 AND key = $2", workflow, key)
		if err != nil {
			return 0, err
		} else if len(rows) > 0 {
			return rows[0].Int(0), nil
		}
	}
}

func (r run) begin(workflow int64, input string) error {
	steps, err := r.s.System(`WITH input AS (INSERT INTO datapunk_workflow.outputs VALUES ($1, 'input', $3::jsonb))
		INSERT INTO datapunk_workflow.steps SELECT $1, * FROM datapunk_workflow.definitions WHERE workflow = $2 RETURNING 1`, r.id, workflow, input)
	if len(steps) == 0 {
		return cmp.Or[error](err, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the workflow has no steps"))
	}
	return r.advance()
}

// nextStep finds a waiting step whose predecessors have ended, whether it is to be skipped, and its number of tasks. That is null if
// for_each has no array.
const nextStep = `WITH seen AS (
		SELECT coalesce(array_agg(name), '{}') AS ended, coalesce(array_agg(name) FILTER (WHERE state = 'skipped'), '{}') AS skipped
		FROM datapunk_workflow.steps WHERE run = $1 AND state IN ('succeeded', 'skipped'))
	SELECT name, after <> '{}' AND after <@ skipped OR for_each = ANY (skipped) OR only_if IS NOT NULL AND
			NOT EXISTS (SELECT FROM datapunk_workflow.outputs o WHERE o.run = $1 AND o.name = only_if AND value = 'true'),
		CASE WHEN for_each IS NULL THEN 1 ELSE (SELECT CASE jsonb_typeof(value) WHEN 'array' THEN jsonb_array_length(value) WHEN 'null' THEN 0 END
			FROM datapunk_workflow.outputs o WHERE o.run = $1 AND o.name = for_each) END
	FROM datapunk_workflow.steps, seen WHERE run = $1 AND state = 'waiting' AND after <@ seen.ended ORDER BY position LIMIT 1`

// advance starts all steps that are ready, and ends the run after its last.
func (r run) advance() error {
	for {
		rows, err := r.s.System(nextStep, r.id)
		if err != nil {
			return err
		} else if len(rows) == 0 {
			return extsql.Exec(r.s, `UPDATE datapunk_workflow.runs SET state = 'succeeded', ended = clock_timestamp()
				WHERE id = $1 AND NOT EXISTS (SELECT FROM datapunk_workflow.steps WHERE run = $1 AND state NOT IN ('succeeded', 'skipped'))`, r.id)
		}
		switch step, skip, items := rows[0].Text(0), rows[0].Bool(1), rows[0].Int(2); {
		case skip:
			err = extsql.Exec(r.s, "UPDATE datapunk_workflow.steps SET state = 'skipped' WHERE run = $1 AND name = $2", r.id, step)
		case rows[0][2] == nil || items > maxItems:
			return r.fail(step, fmt.Sprintf("for_each needs an array of at most %d elements", maxItems))
		case items == 0:
			err = r.endStep(step)
		default:
			err = r.startStep(step, items)
		}
		if err != nil {
			return err
		}
	}
}

func (r run) startStep(step string, items int64) error {
	return extsql.Exec(r.s, `WITH s AS (UPDATE datapunk_workflow.steps SET state = 'running', started = clock_timestamp(), items = $3
			WHERE run = $1 AND name = $2 RETURNING workflow, for_each, started + sleep AS due)
		INSERT INTO datapunk_workflow.tasks (workflow, run, step, position, item, due)
		SELECT workflow, $1, $2, n, CASE WHEN for_each IS NOT NULL THEN item END, due
		FROM s, jsonb_array_elements(coalesce((SELECT value FROM datapunk_workflow.outputs WHERE run = $1 AND name = for_each), '[0]')) WITH ORDINALITY e (item, n)`,
		r.id, step, items)
}

// endStep replaces a step's tasks by its output.
func (r run) endStep(step string) error {
	return extsql.Exec(r.s, `WITH t AS (DELETE FROM datapunk_workflow.tasks WHERE run = $1 AND step = $2 RETURNING position, output),
			s AS (UPDATE datapunk_workflow.steps SET state = 'succeeded', ended = clock_timestamp() WHERE run = $1 AND name = $2 RETURNING for_each)
		INSERT INTO datapunk_workflow.outputs SELECT $1, $2, CASE WHEN for_each IS NULL THEN outputs -> 0 ELSE outputs END
		FROM s, (SELECT coalesce(jsonb_agg(output ORDER BY position), '[]') FROM t) o (outputs)`, r.id, step)
}

func (r run) fail(step, message string) error {
	if err := extsql.Exec(r.s, "UPDATE datapunk_workflow.steps SET state = 'failed', ended = clock_timestamp(), error = $3 WHERE run = $1 AND name = $2", r.id, step, message); err != nil {
		return err
	}
	return r.stop("failed", step+": "+message)
}

func (r run) stop(state string, message any) error {
	return extsql.Exec(r.s, `WITH t AS (UPDATE datapunk_workflow.tasks SET due = NULL WHERE run = $1 AND due IS NOT NULL),
			s AS (UPDATE datapunk_workflow.steps SET state = 'cancelled', ended = clock_timestamp() WHERE run = $1 AND state = 'running')
		UPDATE datapunk_workflow.runs SET state = $2, error = $3, ended = clock_timestamp() WHERE id = $1`, r.id, state, message)
}

func (r run) cancel() (bool, error) {
	if r.state != "running" {
		return false, nil
	}
	return true, r.stop("cancelled", nil)
}

func (r run) retry() (bool, error) {
	if r.state != "failed" && r.state != "cancelled" {
		return false, nil
	}
	err := extsql.Exec(r.s, `WITH s AS (UPDATE datapunk_workflow.steps SET state = CASE WHEN started IS NULL THEN 'waiting' ELSE 'running' END, ended = NULL
				WHERE run = $1 AND state IN ('failed', 'cancelled') RETURNING name, started + sleep AS due),
			t AS (UPDATE datapunk_workflow.tasks SET due = s.due, failures = 0 FROM s WHERE run = $1 AND step = s.name AND output IS NULL)
		UPDATE datapunk_workflow.runs SET state = 'running', error = NULL, ended = NULL WHERE id = $1`, r.id)
	if err != nil {
		return false, err
	}
	return true, r.advance()
}

// deleteRuns removes the runs that meet a condition. Their other rows need a second statement, whose snapshot has the results of the
// tasks that the first one waited for.
func deleteRuns(s ext.Session, condition string, args ...any) error {
	rows, err := s.System("WITH r AS (DELETE FROM datapunk_workflow.runs WHERE "+condition+" RETURNING id) SELECT array_agg(id) FROM r", args...)
	if err != nil || rows[0][0] == nil {
		return err
	}
	return extsql.Exec(s, `WITH s AS (DELETE FROM datapunk_workflow.steps WHERE run = ANY ($1::bigint[])),
			t AS (DELETE FROM datapunk_workflow.tasks WHERE run = ANY ($1::bigint[]))
		DELETE FROM datapunk_workflow.outputs WHERE run = ANY ($1::bigint[])`, rows[0][0])
}
