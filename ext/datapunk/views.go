package datapunk

import (
	"datapunk/ext"
	"datapunk/internal/clusterversion"
	"datapunk/types"
)

var views = []ext.View{
	{
		OID: 15010, Name: "nodes", Grantee: ext.ReadAllStats, Rows: adminRows(Admin.Nodes),
		Comment: "The members of the cluster. Empty on a standalone node.",
		Columns: []ext.Column{
			column("id", types.Int8, "The node's number."),
			column("address", types.Text, "The address at which other nodes reach it."),
			column("role", types.Text, "leader, voter, or spare (a Raft learner)."),
			column("state", types.Text, "Its condition; ready if all is well."),
			column("behind", types.Int8, "The number of Raft log entries that it has not applied, or null if that is unknown."),
			column("zone", types.Text, "Its availability zone."),
			column("version", types.Text, "The version of its binary."),
			column("sessions", types.Int4, "The number of its sessions."),
			column("advice", types.Text, "What an operator should do, if anything."),
			column("region", types.Text, "Its region."),
		},
	},
	{
		OID: 15042, Name: "cluster_version", Grantee: ext.Public, Rows: clusterVersionRows,
		Comment: "The progress of a rolling upgrade, in one row.",
		Columns: []ext.Column{
			column("version", types.Int4, "The cluster version, whose features may be used."),
			column("required_version", types.Int4, "What a node needs to join or return. Null on a standalone node."),
			column("node_version", types.Int4, "That of this node's binary."),
			column("oldest_node", types.Int8, "The member with the oldest binary, or null if none is older than this node's."),
		},
	},
	{
		OID: 15014, Name: "quorum_status", Grantee: ext.ReadAllStats, Rows: adminRows(Admin.QuorumStatus),
		Comment: "The state of the Raft quorum, in one row. Empty on a standalone node.",
		Columns: []ext.Column{
			column("state", types.Text, "The condition of the cluster."),
			column("leader", types.Int8, "The leader's number, or null if there is none."),
			column("term", types.Int8, "The current Raft term."),
			column("voters", types.Int4, "The number of voting members."),
			column("alive", types.Int4, "How many of them are alive."),
			column("may_fail", types.Int4, "How many more can fail without loss of the quorum."),
			column("advice", types.Text, "What an operator should do, if anything."),
		},
	},
	{
		OID: 15018, Name: "health", Grantee: ext.ReadAllStats, Rows: healthRows,
		Comment: "The node's health checks.",
		Columns: []ext.Column{
			column("name", types.Text, "What was checked."),
			column("state", types.Text, "ok, warning or failing."),
			column("detail", types.Text, "What the check found."),
			column("remedy", types.Text, "What an operator should do."),
		},
	},
	{
		OID: 15022, Name: "archive_status", Grantee: ext.ReadAllStats, Rows: adminRows(Admin.ArchiveStatus),
		Comment: "The state of continuous archiving on the primary, in one row.",
		Columns: []ext.Column{
			column("target", types.Text, "The value of datapunk.archive."),
			column("state", types.Text, "The state of the archiver."),
			column("archived_through", types.Timestamptz, "The time up to which commits are archived."),
			column("last_backup", types.Timestamptz, "The time of the latest base backup."),
			column("error", types.Text, "Why archiving fails, if it does."),
		},
	},
	{
		OID: 15026, Name: "corruption", Grantee: ext.Public, Rows: adminRows(Admin.Corruption),
		Comment: "Known damage, with a row for each object that it may affect. Only superusers see the objects of other databases.",
		Columns: []ext.Column{
			column("file", types.Text, "The damaged file."),
			column("file_offset", types.Int8, "The position of the damage in bytes, if it is known."),
			column("reason", types.Text, "What is wrong."),
			column("detected", types.Timestamptz, "When it was found."),
			column("kind", types.Text, "The kind of the affected object."),
			column("datname", types.Name, "The object's database."),
			column("relation", types.Text, "The object's name."),
			column("advice", types.Text, "How to repair it."),
		},
	},
	{
		OID: 15030, Name: "segments", Grantee: ext.Public, Rows: segmentRows,
		Comment: "The column segments of the tables of which the current role may read all rows.",
		Columns: []ext.Column{
			column("relid", types.Builtin(types.OIDOid), "The table's OID."),
			column("schemaname", types.Name, "The table's schema."),
			column("relname", types.Name, "The table's name."),
			column("segment", types.Int4, "The segment's number, from 1."),
			column("rows", types.Int8, "The number of its rows."),
			column("changed_rows", types.Int8, "The number of rows in its key range that changed since it was built."),
			column("bytes", types.Int8, "The size of its encoded columns."),
			column("disk_bytes", types.Int8, "Its approximate size on disk."),
			column("encodings", types.Text, "The encodings of each column."),
		},
	},
	{
		OID: 15034, Name: "jobs", Grantee: ext.Public, Rows: jobRows,
		Comment: "The background jobs of all databases. A role sees those whose owner's privileges it has; pg_read_all_stats sees all.",
		Columns: []ext.Column{
			column("datname", types.Name, "The job's database."),
			column("extension", types.Text, "The extension that defines the job."),
			column("job_id", types.Int8, "The job's number within its database and extension."),
			column("name", types.Text, "The job's name, if it has one."),
			column("owner", types.Name, "The role that owns the job."),
			column("schedule", types.Text, "When the job is due."),
			column("state", types.Text, "scheduled, running, retrying, paused or idle."),
			column("paused_because", types.Text, "Why the job is paused, if it is."),
			column("next_run", types.Timestamptz, "The time of the next run or retry."),
			column("progress_done", types.Int8, "The work that the current run has reported as done. Known on the primary only."),
			column("progress_total", types.Int8, "The total work of the current run, if it is known."),
			column("last_started", types.Timestamptz, "When the latest attempt started."),
			column("last_outcome", types.Text, "Its outcome, as in job_runs."),
			column("last_message", types.Text, "Its result or error message."),
		},
	},
	{
		OID: 15038, Name: "job_runs", Grantee: ext.Public, Rows: jobRunRows,
		Comment: "The recent attempts of the jobs that datapunk.jobs shows.",
		Columns: []ext.Column{
			column("datname", types.Name, "The job's database."),
			column("extension", types.Text, "The extension that defines the job."),
			column("job_id", types.Int8, "The job's number within its database and extension."),
			column("name", types.Text, "The job's name, if it has one."),
			column("run", types.Int8, "The number of the run, from 1."),
			column("attempt", types.Int4, "The number of the attempt within the run, from 1."),
			column("due", types.Timestamptz, "When the run was due."),
			column("started", types.Timestamptz, "When the attempt started."),
			column("ended", types.Timestamptz, "When it ended."),
			column("outcome", types.Text, "running, succeeded, failed, cancelled or interrupted."),
			column("message", types.Text, "Its result or error message."),
		},
	},
	{
		OID: 15300, Name: "settings_history", Grantee: ext.ReadAllStats, Rows: adminRows(Admin.SettingsHistory),
		Comment: "The last 1000 changes of this node's configuration.",
		Columns: []ext.Column{
			column("id", types.Int8, "The number of the change on this node."),
			column("changed_at", types.Timestamptz, "When it was made or noticed."),
			column("changed_by", types.Name, "The role, if it was made in SQL on this node."),
			column("name", types.Text, "The setting."),
			column("old_value", types.Text, "Null if it was not set. Secrets are hidden."),
			column("new_value", types.Text, "Null if it was reset."),
			column("source", types.Text, "ALTER SYSTEM, configuration file, command line, cluster, or revert of another change."),
		},
	},
	{
		OID: 15304, Name: "backups", Grantee: ext.ReadAllStats, Rows: adminRows(Admin.Backups),
		Comment: "The base backups in datapunk.archive. Empty without an archive.",
		Columns: []ext.Column{
			column("taken_at", types.Timestamptz, "The time of the backup."),
			column("bytes", types.Int8, "The size of its files when they are restored."),
			column("added_bytes", types.Int8, "What it added to the target, after compression and deduplication."),
			column("archived", types.BoolType, "Whether archiving was on, so that a restore can continue past it."),
			column("name", types.Text, "Its manifest in the target."),
			column("target", types.Text, "The value of datapunk.archive."),
			column("error", types.Text, "Why its manifest cannot be read, if so."),
		},
	},
}

func adminRows(list func(Admin) ([]ext.Row, error)) func(ext.Session, func(string) bool) ([]ext.Row, error) {
	return func(s ext.Session, _ func(string) bool) ([]ext.Row, error) { return list(admin(s)) }
}

func segmentRows(s ext.Session, wanted func(string) bool) ([]ext.Row, error) {
	return admin(s).Segments(wanted)
}

func clusterVersionRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	v := ext.ClusterVersion(s.Host())
	return []ext.Row{{int64(v.Active), ext.NullIf(int64(v.Required), 0), int64(clusterversion.Current), ext.NullIf(int64(v.Oldest), 0)}}, nil
}
