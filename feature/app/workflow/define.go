package workflow

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/extsql"
	"datapunk/feature/internal/outbox"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types"
)

func invalid(message string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
}

// query returns no rows in a database that has never had a workflow.
func query(s ext.Session, sql string, args ...any) ([]ext.Row, error) {
	return ext.SystemIfInstalled(s, extension, sql, args...)
}

// findOwn runs a query for an ID and an owner, and checks the latter.
func findOwn(s ext.Session, kind, sql string, name any) (id int64, err error) {
	rows, err := query(s, sql, name)
	if len(rows) == 0 {
		return 0, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, `%s "%v" does not exist`, kind, name))
	}
	snapshot, err := s.Catalog()
	if err == nil && !object.ActsAs(snapshot, s.User().OID, types.OID(rows[0].Int(1))) {
		err = pgerr.Newf(pgerr.InsufficientPrivilege, `must be owner of %s "%v"`, kind, name)
	}
	return rows[0].Int(0), err
}

// findWorkflow is for a caller that changes the workflow or starts it.
func findWorkflow(s ext.Session, name any) (int64, error) {
	outbox.Wake(s, extension)
	return findOwn(s, "workflow", "SELECT id, owner::oid FROM datapunk_workflow.workflows WHERE name = $1", name)
}

// onWorkflow wraps a function whose first argument is a workflow of the current role.
func onWorkflow(fn func(s ext.Session, id int64, args ext.Row) (any, error)) func(ext.Session, ext.Row) (any, error) {
	return func(s ext.Session, args ext.Row) (any, error) {
		id, err := findWorkflow(s, args[0])
		if err != nil {
			return nil, err
		}
		return fn(s, id, args)
	}
}

func valueOr[T any](value any, fallback T) T {
	if given, ok := value.(T); ok {
		return given
	}
	return fallback
}

func durationOr(value any, fallback time.Duration) time.Duration {
	return valueOr(value, ext.Interval{Micros: fallback.Microseconds()}).Duration(30)
}

func checkName(name string) error {
	if name == "" || len(name) > 200 {
		return invalid("a name must have 1 to 200 bytes")
	}
	return nil
}

func create(s ext.Session, args ext.Row) (any, error) {
	name, schedule, concurrency := args.Text(0), args[1], valueOr[int64](args[2], 4)
	if every, given := schedule.(ext.Interval); every.Months != 0 {
		return nil, pgerr.Unsupported("a schedule of months or years").WithHint("Give it in days, or call start_workflow from pg_cron.")
	} else if given {
		schedule = every.Duration(0)
	}
	switch snapshot, err := s.Catalog(); {
	case err != nil:
		return nil, err
	case !snapshot.Role(s.User().OID).Login:
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "the owner of a workflow must have LOGIN")
	case valueOr(schedule, time.Second) < time.Second:
		return nil, invalid("schedule must be at least 1 second")
	case concurrency < 1 || concurrency > maxRunning/2:
		return nil, invalid("concurrency must be between 1 and %d", maxRunning/2)
	}
	if err := cmp.Or(checkName(name), s.Install(extension)); err != nil {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	created, err := s.System(`INSERT INTO datapunk_workflow.workflows (name, owner, concurrency, installation) VALUES ($1, $2, $3, $4)
		ON CONFLICT DO NOTHING RETURNING id`, name, s.User().OID, concurrency, here)
	if err != nil || len(created) == 0 && !args.Bool(3) {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.DuplicateObject, "workflow %q already exists", name))
	}
	id, err := findWorkflow(s, name)
	if err == nil {
		err = extsql.Exec(s, `UPDATE datapunk_workflow.workflows SET concurrency = $2, schedule = justify_hours($3::interval),
			next_run = CASE WHEN schedule = $3::interval THEN next_run ELSE now() + $3::interval END WHERE id = $1`, id, concurrency, schedule)
	}
	if err != nil {
		return nil, err
	}
	return nil, extsql.Exec(s, "DELETE FROM datapunk_workflow.definitions WHERE workflow = $1", id)
}

// action is what a step does. Without any of these it only sleeps or joins.
type action struct{ sql, url, request string }

func (a action) isHTTP() bool { return a.url != "" || a.request != "" }

func (a action) check(s ext.Session) error {
	statements, err := parser.Parse(cmp.Or(a.sql, a.request))
	switch {
	case err != nil:
		return pgerr.Newf(pgerr.Of(err).Code, "invalid SQL in step: %s", pgerr.Of(err).Message)
	case slices.ContainsFunc(statements, func(st parser.Statement) bool { return st.Node.GetTransactionStmt() != nil }):
		return invalid("a step is one transaction, and cannot control it")
	case !a.isHTTP():
		return nil
	case a.sql != "":
		return invalid("a step has either sql, or url and request")
	}
	if _, err := s.Host().HTTPClient(s.User().OID); err != nil || a.url == "" {
		return err
	}
	return (&outbox.Request{Method: http.MethodPost, URL: a.url}).Check()
}

func addStep(s ext.Session, id int64, args ext.Row) (any, error) {
	name, a, forEach, onlyIf := args.Text(1), action{args.Text(2), args.Text(3), args.Text(4)}, args[7], args[8]
	sleep, retries, delay, timeout := durationOr(args[5], 0), valueOr[int64](args[9], 2), durationOr(args[10], time.Second), durationOr(args[11], 5*time.Minute)
	switch err := cmp.Or(checkName(name), a.check(s)); {
	case err != nil:
		return nil, err
	case name == "input" || name == "item" || name == "run":
		return nil, pgerr.Newf(pgerr.ReservedName, "step name %q is reserved", name)
	case a == action{} && args[5] == nil:
		return nil, invalid("a step needs sql, url, request or sleep")
	case valueOr(args[5], ext.Interval{}).Months != 0:
		return nil, pgerr.Unsupported("a sleep of months or years").WithHint("Give it in days.")
	case sleep < 0 || delay < 0 || timeout <= 0 || retries < 0 || retries > 1000:
		return nil, invalid("sleep and retry_delay must not be negative, timeout must be positive, and retries between 0 and 1000")
	}
	if err := object.LockMentioned(s, a.sql, a.request); err != nil {
		return nil, err
	}
	if err := extsql.Exec(s, "UPDATE datapunk_workflow.workflows SET paused = paused WHERE id = $1", id); err != nil { // serializes definitions
		return nil, err
	}
	rows, err := s.System(`WITH earlier AS (SELECT name FROM datapunk_workflow.definitions WHERE workflow = $1)
		SELECT coalesce(array_agg(DISTINCT n), '{}'), min(n) FILTER (WHERE n NOT IN (TABLE earlier)), (SELECT count(*) FROM earlier), $5 IN (TABLE earlier)
		FROM unnest($2::text[] || ARRAY[$3, $4]) n WHERE n <> 'input'`, id, args[6], forEach, onlyIf, name)
	if err != nil {
		return nil, err
	}
	var after, missing any
	position, taken := int64(0), false
	switch err := rows[0].Scan(&after, &missing, &position, &taken); {
	case err != nil:
		return nil, err
	case missing != nil:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "step %q does not exist", missing).WithHint("Add a step before those that follow it.")
	case taken:
		return nil, pgerr.Newf(pgerr.DuplicateObject, "step %q already exists", name)
	case position >= maxSteps:
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a workflow can have at most %d steps", maxSteps)
	default:
		return nil, extsql.Exec(s, "INSERT INTO datapunk_workflow.definitions VALUES ($1, $2, $3, $4::text[], nullif($5, ''), nullif($6, ''), nullif($7, ''), $8, $9, $10, $11, $12, $13, $14)",
			id, name, position+1, after, a.sql, a.url, a.request, s.Setting("search_path"), sleep, forEach, onlyIf, retries, delay, timeout)
	}
}

func drop(s ext.Session, id int64, _ ext.Row) (any, error) {
	if err := extsql.Exec(s, "WITH w AS (DELETE FROM datapunk_workflow.workflows WHERE id = $1) DELETE FROM datapunk_workflow.definitions WHERE workflow = $1", id); err != nil {
		return nil, err
	}
	return nil, deleteRuns(s, "workflow = $1", id)
}

func pause(s ext.Session, id int64, _ ext.Row) (any, error) {
	return nil, extsql.Exec(s, "UPDATE datapunk_workflow.workflows SET paused = true WHERE id = $1", id)
}

func resume(s ext.Session, id int64, _ ext.Row) (any, error) {
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	return nil, extsql.Exec(s, "UPDATE datapunk_workflow.workflows SET paused = false, installation = $2 WHERE id = $1", id, here)
}
