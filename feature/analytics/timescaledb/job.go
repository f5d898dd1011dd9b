package timescaledb

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// schedule is due at start and at every multiple of an interval after it. Days and months are those of a time zone.
type schedule struct {
	start  time.Time
	first  time.Time // if not zero, it is due then and not before
	months int
	every  time.Duration // with months of 30 days
	zone   string        // "" for UTC
	drifts bool          // the interval counts from the end of a run
}

func (s schedule) Next(t time.Time) time.Time {
	if t.Before(s.first) {
		return s.first
	} else if t.Before(s.start) {
		return s.start
	} else if s.drifts {
		s.start = t
	}
	elapsed := t.UnixMicro() - s.start.UnixMicro()
	step := datetime.Interval{Months: int32(s.months)}
	if s.months == 0 && s.every%(24*time.Hour) != 0 {
		return t.Add(s.every - time.Duration(elapsed%s.every.Microseconds())*time.Microsecond).Truncate(time.Microsecond)
	} else if s.months == 0 {
		step.Days = int32(s.every / (24 * time.Hour))
	} else if s.drifts { // only then may months have days or a time
		rest := s.every - time.Duration(s.months)*30*24*time.Hour
		step.Days, step.Micros = int32(rest/(24*time.Hour)), (rest % (24 * time.Hour)).Microseconds()
	}
	zone, err := datetime.ZoneArgument(cmp.Or(s.zone, "UTC"), datetime.TimestampOf(t), false)
	for n := int32(elapsed / s.every.Microseconds() * 9 / 10); err == nil; n++ { // from a multiple that is surely not after t
		var next datetime.Timestamp
		if next, err = datetime.TimestampOf(s.start).AddIn(datetime.Interval{Months: n * step.Months, Days: n * step.Days, Micros: int64(n) * step.Micros}, zone); err == nil && next.GoTime().After(t) {
			return next.GoTime()
		}
	}
	return time.Time{}
}

func (s schedule) String() string {
	text := fmt.Sprintf("every %s from %s", s.every, s.start.Format(time.RFC3339))
	if s.months > 0 && s.every == time.Duration(s.months)*30*24*time.Hour {
		text = fmt.Sprintf("every %d months from %s", s.months, s.start.Format(time.RFC3339))
	}
	if s.zone != "" {
		text += " in " + s.zone
	}
	if s.drifts {
		text += ", drifting"
	}
	if !s.first.IsZero() {
		text += ", first at " + s.first.Format(time.RFC3339Nano)
	}
	return text
}

// The workers of aggregates always run, so the scheduled jobs have a limit of their own.
const maxJobs, maxScheduledJobs = 1000, 8

type jobSlots chan struct{}

func newJobSlots(ext.Host) (any, error) { return make(jobSlots, maxScheduledJobs), nil }

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: "timescaledb launcher"}, func(s ext.Session) error {
		rows, err := s.System(`SELECT id, application_name, rolname, CASE WHEN isfinite(initial_start) THEN initial_start ELSE now() END,
				(extract(year FROM schedule_interval) * 12 + extract(month FROM schedule_interval))::int, schedule_interval, max_runtime, max_retries,
				scheduled AND isfinite(initial_start) AND isfinite(next_run) IS NOT false, _timescaledb_functions.job_command(j), proc_schema <> '_timescaledb_functions',
				timezone, NOT fixed_schedule, coalesce(retry_period, '0'), proc_name = 'policy_retention',
				CASE WHEN isfinite(next_run) THEN next_run END
			FROM _timescaledb_config.bgw_job j JOIN pg_roles r ON r.oid = owner`)
		for _, r := range rows {
			var (
				when                         schedule
				maxRuntime                   time.Duration
				command                      string
				scheduled, custom, retention bool
			)
			job := ext.Job{Overlap: ext.OverlapSkip, MaxRunning: maxJobs}
			if err := r.Scan(&job.ID, &job.Name, &job.Owner, &when.start, &when.months, &when.every, &maxRuntime, &job.Retries,
				&scheduled, &command, &custom, &when.zone, &when.drifts, &job.RetryPeriod, &retention, &when.first); err != nil {
				return err
			}
			job.Schedule, job.Drifts, job.Start = when, when.drifts, cmp.Or(when.first, when.start)
			job.Run = func(ctx context.Context, run ext.JobRun) (string, error) {
				if custom || !retention { // retention does little work, and may wait for hours behind a dump
					release, err := takeSlot(ctx, h)
					if err != nil {
						return "", err
					}
					defer release()
				}
				return runJob(ctx, h, run, custom, ext.Login{Database: database, Role: job.Owner, Application: job.Name}, safesql.Unchecked(command).String(), maxRuntime)
			}
			if !scheduled {
				job.Paused = "not scheduled"
			} else if isRestoring(s) {
				job.Paused = restoring.Name + " is on"
			}
			jobs = append(jobs, job)
		}
		if err != nil {
			return err
		}
		c, err := s.Catalog()
		if err == nil {
			jobs = append(jobs, workers(s, database, c)...)
		}
		return err
	})
	return jobs, err
}

func takeSlot(ctx context.Context, h ext.Host) (release func(), _ error) {
	slots, err := h.State(extension)
	if err != nil {
		return nil, err
	}
	select {
	case slots.(jobSlots) <- struct{}{}:
		return func() { <-slots.(jobSlots) }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func runJob(ctx context.Context, h ext.Host, run ext.JobRun, userDefined bool, login ext.Login, command string, limit time.Duration) (string, error) {
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	conn, err := h.Connect(login)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if userDefined {
		err = run.CheckpointOnCommit(conn, []byte{1})
	} else {
		_, err = conn.Exec(ctx, ext.WorkerSettings+"; SET timescaledb_job.may_commit = on")
	}
	if err != nil {
		return "", err
	}
	tag, err := conn.Exec(ctx, command)
	return tag, secret.RedactError(h, login.Database, command, err)
}

// jobChanged is the row trigger of the table of jobs.
func jobChanged(env *function.Env, f *function.Firing) ([]*vector.Vector, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	if s.OnCommit(s.Host().Jobs().Reload); f.New == nil {
		return nil, nil
	}
	owner, routine, config := slices.Index(f.Columns, "owner"), slices.Index(f.Columns, "proc_name"), slices.Index(f.Columns, "config")
	if min(owner, routine, config) < 0 || f.New[owner].Type.OID != types.OIDRegrole || f.New[owner].Null(0) {
		return nil, invalid("\"%s\" is not the table of jobs", f.Table)
	}
	role := types.OID(vector.Of[int64](f.New[owner])[0])
	if err := checkSetRole(s, role); err != nil {
		return nil, err
	} else if _, exists := env.Names.RoleName(role); exists { // a dump may have a job whose owner was dropped
		if _, err := object.LockRole(s, role); err != nil {
			return nil, err
		}
	}
	job := ext.RowOf(env.Format, f.New, 0)
	// A restore inserts the policies that earlier releases accepted. Those fail when they run.
	if job.Text(routine) == "policy_refresh_continuous_aggregate" && f.Old != nil && ext.RowOf(env.Format, f.Old, 0).Text(config) != job.Text(config) && hasStart(job.Text(config)) {
		if at := slices.Index(f.Columns, "relation"); at >= 0 && f.New[at].Type == ext.Regclass && !f.New[at].Null(0) {
			if view, c, err := aggregateByOID(s, types.OID(partition.Integer(f.New[at], 0))); err == nil && !hasBuckets(s, c, view) {
				return nil, refuseWindow(s, c, view)
			}
		}
	}
	return nil, nil
}

// checkSetRole requires that the current role may become the owner of a job. The row policy only asks for the owner's privileges,
// but a job also has the owner's attributes, such as CREATEROLE.
func checkSetRole(s ext.Session, owner types.OID) error {
	c, err := s.Catalog()
	if err != nil || s.Superuser() || privilege.CanSet(c, s.User().OID, owner) {
		return err
	}
	return pgerr.New(pgerr.InsufficientPrivilege, "must be able to SET ROLE to the owner of the job")
}

// jobStatus is jobRuns without its last columns.
func jobStatus(s ext.Session, _ ext.Row) ([]ext.Row, error) {
	rows, err := jobRuns(s, nil)
	for i := range rows {
		rows[i] = rows[i][:8]
	}
	return rows, err
}

// jobRuns returns a row for each recent run of the jobs that the current role sees, or one without a run.
func jobRuns(s ext.Session, _ ext.Row) (rows []ext.Row, err error) {
	visible := map[int64]bool{}
	if _, err := s.Run(ext.Query{SQL: "SELECT id FROM _timescaledb_config.bgw_job", Each: func(r ext.Row) error {
		visible[r.Int(0)] = true
		return nil
	}}); err != nil {
		return nil, err
	}
	jobs, err := s.Host().Jobs().Status(s.Context(), true)
	for _, j := range jobs {
		if j.Extension != extension || j.Key.Database != uint32(s.Database().OID) || !visible[j.Key.ID] {
			continue
		}
		if len(j.History) == 0 {
			j.History = []ext.JobAttempt{j.Last}
		}
		for _, a := range j.History {
			rows = append(rows, ext.Row{j.Key.ID, j.State, j.Next, a.Run, a.Started, a.Ended, ext.NullIf(a.Outcome, ""), a.Message, a.Attempt, ext.NullIf(a.Code, "")})
		}
	}
	return rows, err
}

// afterDDL removes the policies of dropped relations, and keeps chunks with the owner of their hypertable.
func afterDDL(s ext.Session, c *ext.DDLCommand) (err error) {
	if err := followTables(s, c); err != nil {
		return err
	}
	if err := followAggregates(s, c); err != nil {
		return err
	}
	if err := followIntegerNow(s, c); err != nil {
		return err
	}
	if err := followSchemas(s, c); err != nil {
		return err
	}
	if c.Scripted || c.After.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) == nil {
		return nil
	}
	if err := guardChunkSchema(s, c); err != nil {
		return err
	}
	if err := followChunks(s, c); err != nil {
		return err
	}
	for _, id := range c.Changed {
		switch before, after := c.Before.Relation(id.OID), c.After.Relation(id.OID); {
		case id.Class != desc.ClassRelation || before == nil || before.Partition == nil && before.Kind != desc.MatView:
		case after == nil:
			_, err = s.System("DELETE FROM _timescaledb_config.bgw_job WHERE relation::oid = $1::oid", id.OID)
		case partition.Parameter(after.Options, partition.CompressibleParameter) == "off" &&
			partition.Parameter(before.Options, partition.CompressibleParameter) != "off":
			if _, err = ext.SystemIfInstalled(s, extension, "DELETE FROM _timescaledb_config.bgw_job WHERE relation::oid = $1::oid AND is_default", id.OID); err == nil {
				err = followOwner(s, c.After, before, after)
			}
		default:
			err = followOwner(s, c.After, before, after)
		}
		if err != nil {
			return err
		}
	}
	return keepDiverting(s, c)
}

// runJobNow is run_job.
func runJobNow(s ext.Session, args ext.Row) (any, error) {
	return nil, runForJob(s, args, `SELECT owner::oid, _timescaledb_functions.job_command(j) FROM _timescaledb_config.bgw_job j
		WHERE id = $1::int AND pg_has_role($2::oid, owner::oid, 'USAGE')`)
}

// checkJob calls the routine that validates a job's configuration, if it has one.
func checkJob(s ext.Session, args ext.Row) (any, error) {
	return nil, runForJob(s, args, `SELECT owner::oid, _timescaledb_functions.check_command(j) FROM _timescaledb_config.bgw_job j
		WHERE id = $1::int AND pg_has_role($2::oid, owner::oid, 'USAGE')`)
}

// runForJob runs a command as the owner of a job, in the caller's transaction. The query returns those two for the job and the current role.
func runForJob(s ext.Session, args ext.Row, query string) error {
	rows, err := s.System(query, args[0], s.User().OID)
	if err != nil {
		return err
	} else if rows == nil {
		return pgerr.Newf(pgerr.UndefinedObject, "job %d not found", args.Int(0))
	} else if rows[0][1] == nil {
		return nil
	}
	job, command := rows[0], safesql.Unchecked(rows[0].Text(1)).String()
	if owner := types.OID(job.Int(0)); owner != s.User().OID {
		if err := checkSetRole(s, owner); err != nil {
			return err
		}
		return runAs(s, owner, command)
	}
	_, err = s.Run(ext.Query{SQL: command, UserSQL: true})
	return err
}
