package cron

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
)

// refuse returns an error with the SQLSTATE that pg_cron gives most of its own.
func refuse(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InternalError, format, args...)
}

// scheduleUnnamed implements cron.schedule(schedule, command).
func scheduleUnnamed(s ext.Session, args ext.Row) (any, error) {
	return insertJob(s, nil, job{schedule: args.Text(0), command: args.Text(1), active: true})
}

// scheduleNamed implements cron.schedule(job_name, schedule, command), and cron.schedule_in_database with its database, username
// and active.
func scheduleNamed(s ext.Session, args ext.Row) (any, error) {
	for i, name := range []string{"job_name", "schedule", "command"} {
		if args[i] == nil {
			return nil, refuse("%s can not be NULL", name)
		}
	}
	args = append(args, nil, nil, nil)
	return insertJob(s, args[0], job{schedule: args.Text(1), command: args.Text(2), database: args.Text(3), user: args.Text(4), active: args[5] != false})
}

// insertJob adds a job, or changes the user's job of the same name. The name is nil for none.
func insertJob(s ext.Session, name any, j job) (any, error) {
	if _, err := parseSchedule(j.schedule, s.Setting("cron.timezone")); err != nil {
		return nil, err
	}
	if j.user != "" && !s.Superuser() {
		return nil, refuse("must be superuser to create a job for another role")
	}
	j.database, j.user = cmp.Or(j.database, s.Database().Name), cmp.Or(j.user, s.User().Name)
	if err := checkLogin(s, j.database, j.user); err != nil {
		return nil, err
	}
	rows, err := s.System(`INSERT INTO cron.job (jobname, schedule, command, database, username, active) VALUES ($1, $2, $3, $4, $5, $6)
		ON CONFLICT (jobname, username) DO UPDATE SET schedule = $2, command = $3, database = $4 RETURNING jobid`,
		name, j.schedule, j.command, j.database, j.user, j.active)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	return rows[0][0], nil
}

// checkLogin refuses a job that could not run.
func checkLogin(s ext.Session, database, user string) error {
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	role, _ := c.Find(desc.Lookup{Class: desc.ClassRole, Name: user}).(*desc.Role)
	db, _ := c.Find(desc.Lookup{Class: desc.ClassDatabase, Name: database}).(*desc.Database)
	switch {
	case role == nil:
		return refuse("role \"%s\" does not exist", user)
	case !role.Login:
		return refuse("role \"%s\" can not log in", user).WithDetail("Jobs may only be run by roles that have the LOGIN attribute.")
	case role.Superuser && s.Setting("cron.enable_superuser_jobs") == "off":
		return refuse("cannot schedule jobs as superuser").WithDetail("cron.enable_superuser_jobs is off.")
	case db == nil:
		return pgerr.Newf(pgerr.InvalidCatalogName, "database \"%s\" does not exist", database)
	}
	if held, _ := privilege.Held(c, role.OID, db.Owner, 'd', db.Grants); held&desc.Connect == 0 {
		return refuse("User %s does not have CONNECT privilege on %s", user, database)
	}
	if !reaches(s.Host(), s.Database().Name, database) {
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, otherDatabase).WithHint("Create the extension in database \"%s\" and schedule the job there.", database)
	}
	_, err = object.LockRole(s, role.OID)
	return err
}

// alterJob implements cron.alter_job(job_id, schedule, command, database, username, active).
func alterJob(s ext.Session, args ext.Row) (any, error) {
	switch {
	case args[0] == nil:
		return nil, refuse("job_id can not be NULL")
	case args[4] != nil && !s.Superuser():
		return nil, refuse("must be superuser to alter username")
	case !slices.ContainsFunc(args[1:], func(arg any) bool { return arg != nil }):
		return nil, refuse("no updates specified").WithHint("You must specify at least one job attribute to change when calling alter_job")
	case args[1] != nil:
		if _, err := parseSchedule(args.Text(1), s.Setting("cron.timezone")); err != nil {
			return nil, err
		}
	}
	rows, err := s.System(`UPDATE cron.job SET schedule = coalesce($2, schedule), command = coalesce($3, command),
		database = coalesce($4, database), username = coalesce($5, username), active = coalesce($6::boolean, active)
		WHERE jobid = $1 AND ($7 OR username = $8) RETURNING database, username`, append(args, s.Superuser(), s.User().Name)...)
	switch {
	case err != nil:
		return nil, err
	case len(rows) == 0:
		return nil, refuse("Job %d does not exist or you don't own it", args[0])
	case args[3] == nil && args[4] == nil:
		return nil, nil
	}
	return nil, checkLogin(s, rows[0].Text(0), rows[0].Text(1))
}

// unschedule implements cron.unschedule(job_id). Removing another role's job needs DELETE on cron.job.
func unschedule(s ext.Session, args ext.Row) (any, error) {
	rows, err := s.System(`DELETE FROM cron.job WHERE jobid = $1 RETURNING username = $2 OR has_table_privilege($2::name, tableoid, 'DELETE')`,
		args[0], s.User().Name)
	switch {
	case err != nil:
		return nil, err
	case len(rows) == 0:
		return nil, refuse("could not find valid entry for job %d", args[0])
	case !rows[0].Bool(0):
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "permission denied for table job")
	}
	return true, nil
}

// unscheduleNamed implements cron.unschedule(job_name).
func unscheduleNamed(s ext.Session, args ext.Row) (any, error) {
	rows, err := s.System(`DELETE FROM cron.job WHERE jobname = $1 AND username = $2 RETURNING jobid`, args[0], s.User().Name)
	if err == nil && len(rows) == 0 {
		err = refuse("could not find valid entry for job '%s'", args[0])
	}
	return true, err
}
