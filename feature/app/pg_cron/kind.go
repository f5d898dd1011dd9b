package cron

import (
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
)

var objectKinds = []ext.ObjectKind{{
	Name: "cron job", NameColumns: []string{"jobname", "username"}, Creator: "cron.schedule", PlainDump: true, Database: "database",
	Work: object.ColumnSwitch("cron.job", "jobid", "active"),
	// As in pg_cron, a command means what its names mean when it runs.
	Root: ext.ObjectTable{Name: "cron.job", Rules: jobRules, Owner: "username", Status: []string{"nodename", "nodeport"},
		References: []ext.Reference{{Column: "command", Form: ext.SQLText, OnDrop: ext.Warn}}},
}}

var jobRules = ext.ObjectRules{Check: checkDatabase}

// checkDatabase requires the privilege to schedule a job that would run in another database.
func checkDatabase(s ext.Session, r ext.Record) error {
	if database, here := r["database"], s.Database().Name; database == "" || database == here || !reaches(s.Host(), here, database) {
		return nil
	}
	rows, err := s.System("SELECT has_function_privilege($1::oid, 'cron.schedule_in_database'::regproc::oid, 'EXECUTE')", s.User().OID)
	if err == nil && !rows[0].Bool(0) {
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied for function schedule_in_database")
	}
	return err
}
