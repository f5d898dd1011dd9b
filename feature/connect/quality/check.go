package quality

import (
	"context"
	"strings"
	"time"

	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

const (
	maxChecks  = 1000 // in a database
	maxResults = 100  // of a check
)

var checkParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The check."}

var checkFunctions = []ext.BuiltinFunction{
	{OID: 15534, Name: "add_quality_check", Grantee: ext.Public, Impl: ext.Function(addCheck), Comment: "Adds a query that should return no rows.",
		Parameters: []ext.Parameter{checkParameter, {Name: "query", Type: types.Text, Required: true, Comment: "Returns the offending rows."},
			{Name: "schedule", Type: types.IntervalType, Comment: "How often it runs; by default only on request."}}},
	{OID: 15535, Name: "drop_quality_check", Grantee: ext.Public, Impl: ext.Function(dropCheck), Comment: "Removes a check and its results.",
		Parameters: []ext.Parameter{checkParameter}},
	{OID: 15536, Name: "run_quality_check", Grantee: ext.Public, Impl: ext.Function(runCheck), Returns: types.Text,
		Comment: "Runs a check as its owner, records the result and returns its status.", Parameters: []ext.Parameter{checkParameter}},
}

// offenders returns the statement that counts a query's rows and shows the first five.
func offenders(query string) string {
	return safesql.Format("WITH offenders AS MATERIALIZED (SELECT * FROM (%s\n) q) SELECT pg_catalog.count(*), "+
		"(SELECT pg_catalog.jsonb_agg(o.*) FROM (TABLE offenders LIMIT 5) o) FROM offenders",
		safesql.Unchecked(strings.TrimRight(query, "; \t\r\n"))).String()
}

func addCheck(s ext.Session, args ext.Row) (any, error) {
	if every, ok := args[2].(time.Duration); ok && every < time.Second {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "schedule must be at least 1 second")
	}
	if _, err := s.Prepare(ext.Query{SQL: safesql.Unchecked(args.Text(1)).String()}); err != nil { // it has to be a statement by itself
		return nil, err
	}
	if _, err := s.Run(ext.Query{SQL: offenders(args.Text(1)) + " LIMIT 0", UserSQL: true}); err != nil {
		return nil, err
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	rows, err := s.System(`INSERT INTO datapunk_quality.checks (name, owner, query, search_path, schedule) VALUES ($1, $2, $3, $4, $5::interval)
		ON CONFLICT (name) DO NOTHING RETURNING (SELECT count(*) FROM datapunk_quality.checks)`,
		args[0], s.User().OID, args[1], s.Setting("search_path"), args[2])
	switch {
	case err != nil:
		return nil, err
	case rows == nil:
		return nil, pgerr.Newf(pgerr.DuplicateObject, "quality check \"%s\" already exists", args.Text(0))
	case rows[0].Int(0) >= maxChecks:
		return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "a database can have at most %d quality checks", maxChecks)
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return nil, nil
}

// check is a row of datapunk_quality.checks.
type check struct {
	id          int64
	owner       types.OID
	query, path string
}

func ownedCheck(s ext.Session, name string) (check, error) {
	rows, err := extsql.Stored(s, extension, "SELECT id, owner::oid, query, search_path, pg_has_role($2::oid, owner, 'USAGE') FROM datapunk_quality.checks WHERE name = $1",
		name, s.User().OID)
	switch {
	case err != nil:
		return check{}, err
	case rows == nil:
		return check{}, pgerr.Newf(pgerr.UndefinedObject, "quality check \"%s\" does not exist", name)
	}
	var c check
	var owned bool
	if err = rows[0].Scan(&c.id, &c.owner, &c.query, &c.path, &owned); err == nil && !owned {
		return check{}, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of quality check %s", name)
	}
	return c, err
}

func dropCheck(s ext.Session, args ext.Row) (any, error) {
	c, err := ownedCheck(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return s.System("DELETE FROM datapunk_quality.checks WHERE id = $1", c.id)
}

// evaluate returns the number of offending rows and a sample.
func (c check) evaluate(s ext.Session) (result ext.Row, err error) {
	if _, exists := s.Env().Names.RoleName(c.owner); !exists {
		return nil, pgerr.New(pgerr.UndefinedObject, "the owner was dropped")
	}
	err = s.Try(func() error {
		return s.As(c.owner, func() error {
			if err := s.Env().Settings.Set("search_path", c.path+", pg_temp", true); err != nil {
				return err
			}
			_, err := s.Run(ext.Query{SQL: offenders(c.query), UserSQL: true, Each: func(r ext.Row) error { result = r; return nil }})
			return err
		})
	})
	return result, err
}

func runCheck(s ext.Session, args ext.Row) (any, error) {
	const maxSample = 64 << 10
	c, err := ownedCheck(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	status, message := "passed", any(nil)
	result, err := c.evaluate(s)
	switch {
	case s.Context().Err() != nil:
		return nil, context.Cause(s.Context())
	case background.GaveWay(s.Context(), err):
		return nil, err
	case err != nil:
		status, message, result = "error", pgerr.Of(err).Message, ext.Row{nil, nil}
	case result.Int(0) > 0:
		status = "failed"
	}
	if len(result.Text(1)) > maxSample {
		result[1] = nil
	}
	if err := checkResults.Keep(s, maxResults-1, c.id); err != nil {
		return nil, err
	}
	_, err = s.System(`INSERT INTO datapunk_quality.results VALUES ($1, clock_timestamp(), $2, $3::bigint, $4::jsonb, $5)`, c.id, status, result[0], result[1], message)
	if err == nil && status != "passed" {
		err = s.Env().Activity.Notify(extension, args.Text(0))
	}
	return status, err
}

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: "quality check launcher"}, func(s ext.Session) error {
		rows, err := s.System("SELECT id, name, rolname, schedule FROM datapunk_quality.checks JOIN pg_roles r ON r.oid = owner WHERE schedule IS NOT NULL")
		for _, r := range rows {
			id, name, every := int64(0), "", time.Duration(0)
			login := ext.Login{Database: database, Application: "quality check"}
			if err := r.Scan(&id, &name, &login.Role, &every); err != nil {
				return err
			}
			jobs = append(jobs, ext.Job{ID: id, Name: name, Owner: login.Role, Schedule: ext.Every(every), Overlap: ext.OverlapSkip,
				Run: func(ctx context.Context, _ ext.JobRun) (status string, err error) {
					err = ext.WithSession(ctx, h, login, func(s ext.Session) error {
						result, err := runCheck(s, ext.Row{name})
						status, _ = result.(string)
						return err
					})
					return status, err
				}})
		}
		return err
	})
	return jobs, err
}

var resultColumns = []ext.Column{
	{Name: "name", Type: types.Text, Comment: "The check."},
	{Name: "checked_at", Type: types.Timestamptz, Comment: "When it ran."},
	{Name: "status", Type: types.Text, Comment: "passed, failed or error."},
	{Name: "failed_rows", Type: types.Int8, Comment: "The rows that its query returned."},
	{Name: "sample", Type: types.JSONB, Comment: "Five of them, unless they exceed 64 kB."},
	{Name: "error", Type: types.Text, Comment: "Why the query failed."},
}

// ownsCheck is the condition of ownResults. A masked role does not see the checks of its groups, whose samples may have raw values.
const ownsCheck = "(owner::oid = $1::oid OR NOT $2 AND pg_has_role($1::oid, owner, 'USAGE'))"

func ownResults(s ext.Session, query string) ([]ext.Row, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	return extsql.Stored(s, extension, query, s.User().OID, privilege.Masked(c, s.User().OID))
}

var checksView = ext.View{OID: 15116, Name: "quality_checks", Grantee: ext.Public, Comment: "The current role's quality checks, with their latest results.",
	Columns: append(resultColumns, ext.Column{Name: "owner", Type: types.Text, Comment: "The role as which it runs."},
		ext.Column{Name: "query", Type: types.Text, Comment: "Its query."}, ext.Column{Name: "schedule", Type: types.IntervalType, Comment: "How often it runs."}),
	Rows: func(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
		return ownResults(s, `SELECT name, checked_at, status, failed_rows, sample, error, pg_get_userbyid(owner), query, schedule FROM datapunk_quality.checks
			LEFT JOIN LATERAL (SELECT * FROM datapunk_quality.results WHERE check_id = id ORDER BY checked_at DESC LIMIT 1) r ON true
			WHERE `+ownsCheck+` ORDER BY 1`)
	}}

var resultsView = ext.View{OID: 15120, Name: "quality_results", Grantee: ext.Public, Comment: "The last 100 results of each of those checks.",
	Columns: resultColumns,
	Rows: func(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
		return ownResults(s, `SELECT name, checked_at, status, failed_rows, sample, error FROM datapunk_quality.checks
			JOIN datapunk_quality.results ON check_id = id WHERE `+ownsCheck+` ORDER BY 1, 2`)
	}}

var checkResults = ext.History{Table: "datapunk_quality.results", Order: "checked_at", Where: "check_id = $2"}
