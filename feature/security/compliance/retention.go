package compliance

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// batchRows is how many rows a job deletes in one transaction, besides those with the same time as the last.
const batchRows = 10_000

var policyTable = ext.Parameter{Name: "relation", Type: ext.Regclass, Required: true, Comment: "A table that the current role owns."}

var retentionFunctions = []ext.BuiltinFunction{
	{OID: 15336, Name: "add_retention_policy", Grantee: ext.Public, Impl: function.Row(addPolicyKernel), Comment: "Has a job delete a table's old rows.",
		Parameters: []ext.Parameter{policyTable,
			{Name: "drop_after", Type: types.IntervalType, Required: true, Comment: "The age at which a row is deleted."},
			{Name: "time_column", Type: types.Text, Required: true, Comment: "A date or timestamp. Without a time zone it is taken as UTC."},
			{Name: "schedule_interval", Type: types.IntervalType, Comment: "How often the job runs; hourly by default."}}},
	{OID: 15337, Name: "remove_retention_policy", Grantee: ext.Public, Impl: ext.Function(removePolicy), Comment: "Removes a table's policy.",
		Parameters: []ext.Parameter{policyTable}},
	{OID: 15338, Name: "run_retention_policy", Grantee: ext.Public, Returns: types.Int8, Parameters: []ext.Parameter{policyTable},
		Impl:    ext.Function(func(s ext.Session, args ext.Row) (any, error) { return expire(s, args.Text(0), false) }),
		Comment: "Deletes the expired rows in the current transaction, and returns their number."},
}

func ownedTable(s ext.Session, regclass string) (*desc.Relation, catalog.Snapshot, error) {
	r, c, err := openTable(s, regclass)
	if err != nil {
		return nil, nil, err
	}
	return r, c, privilege.Relation(r).Owned(c, s.User().OID)
}

// checkPolicy checks that a table's owner can delete all rows that a column makes old.
func checkPolicy(c catalog.Snapshot, r *desc.Relation, name string) error {
	if _, column := r.Column(name); column == nil ||
		!slices.Contains([]types.OID{types.OIDDate, types.OIDTimestamp, types.OIDTimestamptz}, c.Type(column.Type).BaseType().OID) {
		return pgerr.Newf(pgerr.UndefinedColumn, "table \"%s\" has no date or timestamp column \"%s\"", r.Name, name)
	}
	return cmp.Or(refuseInheritance(r), checkUnfiltered(c, r.Owner, r))
}

// addPolicyKernel passes drop_after as text: ext.Row would shorten a year to 360 days.
func addPolicyKernel(c *function.Call, values []*vector.Vector, i int, _ *vector.Vector) error {
	s, err := ext.SessionOf(c.Env)
	if err != nil {
		return err
	}
	args := ext.RowOf(c.Env.Format, values, i)
	if slices.Contains(args[:3], nil) {
		return pgerr.New(pgerr.NullValueNotAllowed, "relation, drop_after and time_column must not be null")
	}
	age, _ := args[1].(time.Duration)
	every, given := args[3].(time.Duration)
	if age <= 0 || given && every < time.Second {
		return pgerr.New(pgerr.InvalidParameterValue, "drop_after must be positive, and schedule_interval at least 1 second")
	}
	return addPolicy(s, args.Text(0), string(format.AppendText(nil, c.Env.Format, values[1], values[1].Index(i))), args.Text(2), cmp.Or(every, time.Hour))
}

func addPolicy(s ext.Session, regclass, age, column string, every time.Duration) error {
	r, c, err := ownedTable(s, regclass)
	if err != nil {
		return err
	}
	if !c.Role(s.User().OID).Login {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "role \"%s\" cannot log in, so it cannot run a job", s.User().Name)
	}
	if err := checkPolicy(c, r, column); err != nil {
		return err
	}
	if err := s.Install(extension); err != nil {
		return err
	}
	if err := extsql.RunAsSuperuser(s, "LOCK "+scanOf(c, r)+" IN ACCESS SHARE MODE"); err != nil {
		return err
	}
	rows, err := s.System(`INSERT INTO datapunk_compliance.policies VALUES (DEFAULT, $1::oid, $2::oid, $3, $4::interval, $5, $6) ON CONFLICT DO NOTHING RETURNING id`,
		r.OID, s.User().OID, column, age, every, s.Setting("search_path"))
	if err == nil && rows == nil {
		return pgerr.Newf(pgerr.DuplicateObject, "table \"%s\" already has a retention policy", r.Name)
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return err
}

func noPolicy(r *desc.Relation) error {
	return pgerr.Newf(pgerr.UndefinedObject, "table \"%s\" has no retention policy", r.Name)
}

func deletePolicy(s ext.Session, r *desc.Relation) (found bool, err error) {
	rows, err := extsql.Stored(s, extension, "DELETE FROM datapunk_compliance.policies WHERE relation = $1::oid RETURNING id", r.OID)
	if rows != nil {
		s.OnCommit(s.Host().Jobs().Reload)
	}
	return rows != nil, err
}

func removePolicy(s ext.Session, args ext.Row) (any, error) {
	r, c, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if err := privilege.Relation(r).Owned(c, s.User().OID); err != nil {
		return nil, err
	}
	if found, err := deletePolicy(s, r); found || err != nil {
		return nil, err
	}
	return nil, noPolicy(r)
}

// expire deletes a table's expired rows that are not held, or one batch of them, as the table's owner.
func expire(s ext.Session, regclass string, batch bool) (deleted int64, err error) {
	r, c, err := ownedTable(s, regclass)
	if err != nil {
		return 0, err
	}
	rows, err := extsql.Stored(s, extension, `SELECT time_column, search_path, (now() AT TIME ZONE 'UTC' - drop_after) AT TIME ZONE 'UTC'
		FROM datapunk_compliance.policies WHERE relation = $1::oid FOR UPDATE`, r.OID)
	if rows == nil {
		return 0, cmp.Or(err, noPolicy(r))
	}
	policy := rows[0]
	columns, err := decidingColumns(s, c, r.OID)
	if err = cmp.Or(err, checkPolicy(c, r, policy.Text(0))); err != nil {
		return 0, err
	}
	column := ext.QuoteName(policy.Text(0))
	expired := " FROM " + scanOf(c, r) + " WHERE " + column + " OPERATOR(pg_catalog.<) $1"
	if columns != nil {
		args := append([]string{ext.QuoteLiteral(textutil.JSON(columns)) + "::pg_catalog.text"}, sliceutil.Map(columns, ext.QuoteName)...)
		expired += fmt.Sprintf(" AND NOT datapunk_compliance.is_held(%d, %s)", r.OID, strings.Join(args, ", "))
	}
	if batch {
		expired += fmt.Sprintf(" AND %s OPERATOR(pg_catalog.<=) (SELECT pg_catalog.max(%[1]s) FROM (SELECT %[1]s%s ORDER BY 1 LIMIT %d) b)", column, expired, batchRows)
	}
	err = s.As(r.Owner, func() error {
		err := cmp.Or(s.Env().Settings.Set("search_path", policy.Text(1), true), s.Env().Settings.Set("timezone", "UTC", true))
		if err == nil {
			deleted, err = s.Run(ext.Query{SQL: "DELETE" + expired, Args: policy[2:]})
		}
		return err
	})
	if err == nil {
		_, err = s.System("UPDATE datapunk_compliance.policies SET last_run = now(), deleted_rows = deleted_rows + $2 WHERE relation = $1::oid", r.OID, deleted)
	}
	return deleted, err
}

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: "retention launcher"}, func(s ext.Session) error {
		rows, err := s.System("SELECT id, relation::text, pg_get_userbyid(owner), schedule, relation::oid::text FROM datapunk_compliance.policies")
		for _, r := range rows {
			login := ext.Login{Database: database, Application: "retention"}
			var id int64
			var table, tableOID string
			var every time.Duration
			if err := r.Scan(&id, &table, &login.Role, &every, &tableOID); err != nil {
				return err
			}
			jobs = append(jobs, ext.Job{ID: id, Name: "retention of " + table, Owner: login.Role, Schedule: ext.Every(every),
				Overlap: ext.OverlapSkip, Retries: 2, MaxRunning: 2,
				Run: func(ctx context.Context, run ext.JobRun) (string, error) {
					return runJob(ctx, h, login, tableOID, run)
				}})
		}
		more, failure := recompressionJobs(s)
		jobs = append(jobs, more...)
		return cmp.Or(err, failure)
	})
	return jobs, err
}

func runJob(ctx context.Context, h ext.Host, login ext.Login, regclass string, run ext.JobRun) (string, error) {
	var total int64
	for deleted := int64(1); deleted > 0; total += deleted {
		run.Progress(total, 0)
		if err := ext.WithSession(ctx, h, login, func(s ext.Session) (err error) {
			deleted, err = expire(s, regclass, true)
			return err
		}); err != nil {
			return "", err
		}
	}
	return fmt.Sprint("DELETE ", total), nil
}

var policiesView = ext.View{OID: 15328, Name: "retention_policies", Grantee: ext.Public, Comment: "The retention policies of the tables that the role may read.",
	Columns: []ext.Column{
		{Name: "relation", Type: ext.Regclass, Comment: "The table."},
		{Name: "time_column", Type: types.Text, Comment: "The column that gives a row's age."},
		{Name: "drop_after", Type: types.IntervalType, Comment: "The age at which a row is deleted."},
		{Name: "schedule_interval", Type: types.IntervalType, Comment: "How often the job runs."},
		{Name: "owner", Type: types.Text, Comment: "The role as which the job logs in."},
		{Name: "last_run", Type: types.Timestamptz, Comment: "Its last success. datapunk.jobs has the failures."},
		{Name: "deleted_rows", Type: types.Int8, Comment: "By all runs, without cascades."}},
	Rows: func(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
		return extsql.Stored(s, extension, `SELECT relation::oid, time_column, drop_after::text, schedule, pg_get_userbyid(owner), last_run, deleted_rows
			FROM datapunk_compliance.policies WHERE has_table_privilege($1::oid, relation, 'SELECT') ORDER BY id`, s.User().OID)
	}}
