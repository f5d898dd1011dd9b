package datapunk

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// visibleJob is a job that the current role may see.
type visibleJob struct {
	ext.JobStatus
	database string
	owned    bool // the role has the privileges of its owner
}

// row returns the columns that identify the job, followed by others.
func (j *visibleJob) row(others ...any) ext.Row {
	return append(ext.Row{j.database, j.Extension, j.Key.ID, ext.NullIf(j.Name, "")}, others...)
}

func ownsJob(s ext.Session, c catalog.Snapshot, job *ext.JobStatus) bool {
	owner := c.Find(desc.Lookup{Class: desc.ClassRole, Name: job.Owner})
	return s.Superuser() || owner != nil && privilege.Inherits(c, s.User().OID, owner.ID().OID)
}

func visibleJobs(s ext.Session, history bool) (list []visibleJob, err error) {
	c, err := s.Catalog()
	if err != nil || s.Host() == nil {
		return nil, err
	}
	seesAll := privilege.Inherits(c, s.User().OID, system.ReadAllStats)
	all, err := s.Host().Jobs().Status(s.Context(), history)
	for _, job := range all {
		database := c.Get(desc.ClassDatabase, types.OID(job.Key.Database))
		if owned := ownsJob(s, c, &job); database != nil && (owned || seesAll) {
			list = append(list, visibleJob{job, database.Lookup().Name, owned})
		}
	}
	return list, err
}

func jobRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	list, err := visibleJobs(s, false)
	for _, j := range list {
		var done any
		if j.Done != 0 || j.Total != 0 {
			done = j.Done
		}
		rows = append(rows, j.row(j.Owner, ext.NullIf(j.Schedule, ""), j.State, ext.NullIf(j.Paused, ""), j.Next,
			done, ext.NullIf(j.Total, 0), j.Last.Started, ext.NullIf(j.Last.Outcome, ""), ext.NullIf(j.Last.Message, "")))
	}
	return rows, err
}

func jobRunRows(s ext.Session, _ func(string) bool) (rows []ext.Row, err error) {
	list, err := visibleJobs(s, true)
	for _, j := range list {
		for _, a := range j.History {
			rows = append(rows, j.row(a.Run, a.Attempt, a.Due, a.Started, a.Ended, a.Outcome, ext.NullIf(a.Message, "")))
		}
	}
	return rows, err
}

// ownedJob returns the job that the arguments of cancel_job or run_job name.
func ownedJob(s ext.Session, args ext.Row) (*visibleJob, error) {
	if s.Setting("transaction_read_only") == "on" { // as on a standby, which runs no jobs
		return nil, pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot start or cancel a job in a read-only transaction")
	}
	id := args.Int(0)
	list, err := visibleJobs(s, false)
	list = slices.DeleteFunc(list, func(j visibleJob) bool {
		return j.Key.ID != id || types.OID(j.Key.Database) != s.Database().OID || args[1] != nil && j.Extension != args.Text(1)
	})
	switch {
	case err != nil:
		return nil, err
	case len(list) == 0:
		return nil, pgerr.Newf(pgerr.UndefinedObject, "job %d does not exist in this database, or belongs to another role", id).
			WithHint("A job appears in datapunk.jobs shortly after the transaction that creates it has committed.")
	case len(list) > 1:
		return nil, pgerr.Newf(pgerr.AmbiguousParameter, "several extensions have a job %d", id).
			WithHint("Name one, as in extension => '%s'.", list[0].Extension)
	case !list[0].owned:
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of job %d", id)
	}
	return &list[0], nil
}

func cancelJob(s ext.Session, args ext.Row) error {
	j, err := ownedJob(s, args)
	if err == nil && !s.Host().Jobs().Cancel(j.Key) {
		notice := pgerr.Newf(pgerr.SuccessfulCompletion, "job %d is not running", j.Key.ID)
		notice.Severity = "NOTICE"
		s.Notice(notice)
	}
	return err
}

func runJob(s ext.Session, args ext.Row) error {
	j, err := ownedJob(s, args)
	switch {
	case err != nil || s.Host().Jobs().Trigger(j.Key):
		return err
	case j.Paused != "":
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "job %d is paused: %s", j.Key.ID, j.Paused)
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "job %d is being changed or loaded", j.Key.ID).WithHint("Try again.")
}
