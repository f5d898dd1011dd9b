package cron

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// job is a row of cron.job.
type job struct {
	host                              ext.Host
	home                              string // the database that has the row
	id                                int64
	schedule, command, database, user string
	active                            bool
}

const otherDatabase = "only the jobs in the database that cron.database_name names may run in other databases"

// reaches reports whether a job that is stored in one database may run in another. A copy of a database has rows that name the
// original, and would run each job there a second time.
func reaches(h ext.Host, home, database string) bool {
	return home == database || home == h.Setting("cron.database_name")
}

// listJobs implements ext.Extension.Jobs.
func listJobs(ctx context.Context, h ext.Host, database string) (list []ext.Job, err error) {
	conn, err := h.Connect(ext.Login{Database: database, Application: "pg_cron scheduler"})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	const query = `SELECT jobid, schedule, command, database, username, active, jobname, nodename, rolsuper
		FROM cron.job LEFT JOIN pg_roles ON rolname::text = username`
	err = conn.Query(ctx, query, func(r ext.Row) error {
		j := job{host: h, home: database}
		var name, node string
		var superuser bool
		if err := r.Scan(&j.id, &j.schedule, &j.command, &j.database, &j.user, &j.active, &name, &node, &superuser); err != nil {
			return err
		}
		def, err := parseSchedule(j.schedule, h.Setting("cron.timezone"))
		def.ID, def.Name, def.Owner, def.Database, def.Run = j.id, name, j.user, j.database, j.run
		def.MaxRunning, _ = strconv.Atoi(h.Setting("cron.max_running_jobs"))
		switch {
		case err != nil:
			def.Paused = pgerr.Of(err).Message
		case !j.active:
			def.Paused = "the job is not active"
		case h.Setting("cron.launch_active_jobs") == "off":
			def.Paused = "cron.launch_active_jobs is off"
		case superuser && h.Setting("cron.enable_superuser_jobs") == "off":
			def.Paused = "cron.enable_superuser_jobs is off"
		case !reaches(h, database, j.database):
			def.Paused = fmt.Sprintf("cron.job.database is \"%s\", but %s", j.database, otherDatabase)
		case !slices.Contains([]string{"", "localhost", "127.0.0.1", "::1"}, node) && !strings.HasPrefix(node, "/"):
			def.Paused = "jobs on other servers (nodename) are not supported"
		}
		def.Stalled = def.Paused != "" && j.active && h.Setting("cron.launch_active_jobs") != "off"
		list = append(list, def)
		return nil
	})
	return list, err
}

// run runs the command once. A checkpoint commits with the command's first change, so a resumed run can tell whether the
// command has had any effect, and repeats it only if not.
func (j job) run(ctx context.Context, run ext.JobRun) (message string, err error) {
	if run.Resumed() {
		j.record(ctx, `UPDATE cron.job_run_details SET status = 'failed', return_message = 'server restarted' WHERE jobid = $1 AND status = 'running'`, j.id)
		if run.Checkpoint() != nil {
			return "", fmt.Errorf("server restarted after the command had committed; %w", ext.ErrNoRetry)
		}
	}
	shown := secret.RedactStatement(j.host, j.database, j.command)
	j.logf("starting: %s", shown)
	var pid any
	conn, err := j.host.Connect(ext.Login{Database: j.database, Role: j.user, Application: "pg_cron"})
	if err == nil {
		defer conn.Close()
		pid = conn.PID()
	}
	runID := j.record(ctx, `INSERT INTO cron.job_run_details (jobid, job_pid, database, username, command, status, start_time)
		VALUES ($1, $2, $3, $4, $5, 'running', now()) RETURNING runid`, j.id, pid, j.database, j.user, shown)
	if err == nil {
		message, err = j.execute(ctx, run, conn)
	}
	status := "succeeded"
	if err != nil {
		err = secret.RedactError(j.host, j.database, j.command, err)
		status, message = "failed", "ERROR:  "+ext.ErrorText(err)
	}
	j.logf("%s: %s", status, message)
	if runID != 0 {
		j.record(context.WithoutCancel(ctx), `WITH expired AS (DELETE FROM cron.job_run_details WHERE runid <= $1::bigint - $4::bigint)
			UPDATE cron.job_run_details SET status = $2, return_message = $3, end_time = now() WHERE runid = $1`,
			runID, status, message, j.host.Setting("cron.max_run_details"))
	}
	return message, err
}

func (j job) execute(ctx context.Context, run ext.JobRun, conn ext.Conn) (message string, err error) {
	if err := run.CheckpointOnCommit(conn, []byte{1}); err != nil {
		return "", err
	}
	tag, err := conn.Exec(ctx, safesql.Unchecked(j.command).String())
	if err == nil && conn.InTransaction() {
		err = errors.New("the command left a transaction open, which was rolled back")
	}
	switch rows, query := strings.CutPrefix(tag, "SELECT "); {
	case query && rows == "1":
		return "1 row", err
	case query:
		return rows + " rows", err
	}
	return tag, err
}

func (j job) logf(format string, args ...any) {
	if j.host.Setting("cron.log_statement") == "on" {
		j.host.Logf("cron job %d %s", j.id, fmt.Sprintf(format, args...))
	}
}

// recordTimeout keeps a role that has locked cron.job_run_details from holding up the jobs of others.
const recordTimeout = 5 * time.Second

// record changes cron.job_run_details and returns the number that the statement returns, or 0. A failure is only logged.
func (j job) record(ctx context.Context, sql string, args ...any) (returned int64) {
	if j.host.Setting("cron.log_run") == "off" {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	conn, err := j.host.Connect(ext.Login{Database: j.home, Application: "pg_cron scheduler"})
	if err == nil {
		defer conn.Close()
		err = conn.Query(ctx, sql, func(r ext.Row) error { returned = r.Int(0); return nil }, args...)
	}
	if err != nil && ctx.Err() != context.Canceled {
		j.host.Logf("could not record the run of cron job %d: %v", j.id, err)
	}
	return returned
}
