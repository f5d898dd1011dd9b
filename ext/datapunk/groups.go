package datapunk

import (
	"datapunk/ext"
	"datapunk/types"
)

var raftGroups = ext.View{
	OID: 15584, Name: "raft_groups", Grantee: ext.ReadAllStats, Rows: adminRows(Admin.RaftGroups),
	Comment: "The replicas of all Raft groups. Empty on a standalone node.",
	Columns: []ext.Column{
		column("group_id", types.Int4, "The group's number; 0 is the meta group."),
		column("node", types.Int8, "The number of the replica's node."),
		column("address", types.Text, "The node's address."),
		column("state", types.Text, "leader, follower, learner or down."),
		column("behind", types.Int8, "The number of Raft log entries that it has not applied, or null if that is unknown."),
		column("bytes", types.Int8, "The size of its data files, without logs and what is still in memory."),
		column("commit_rate", types.Float8, "Recent commits per second, for the leader of a data group."),
		column("region", types.Text, "The node's region."),
		column("zone", types.Text, "The node's availability zone."),
		column("error", types.Text, "Why the replica of a data group has stopped, or cannot follow."),
	},
}

var recoverGroups = ext.Procedure{
	OID: 15588, Name: "recover_groups", Run: func(s ext.Session, args ext.Row) error { return admin(s).RecoverGroups(args.Bool(0)) },
	Comment:    "Makes each data group that has lost its majority go on from its best replica, and removes its lost nodes from the cluster." + topLevel,
	Parameters: []ext.Parameter{optional("accept_loss", types.BoolType, "Whether to do it. By default it only says what it would do.")},
}

var groupMetrics = []ext.MetricSet{
	{Name: "datapunk_group", Labels: []string{"group"}, Rows: func(s ext.Session) ([]ext.Row, error) { return admin(s).GroupMetrics() }, Metrics: []ext.Metric{
		ext.Gauge.Named("running", "Whether this node's replica of a data group runs."),
		ext.Gauge.Named("is_leader", "Whether it leads."),
		ext.Gauge.Named("has_leader", "Whether it knows a leader."),
		ext.Gauge.Named("term", "The current term."),
		ext.Gauge.Named("commit_index", "The last entry known to be committed."),
		ext.Gauge.Named("applied_index", "The last applied entry."),
		ext.Gauge.Named("log_bytes", "Size of the Raft log."),
		ext.Gauge.Named("data_bytes", "Size of the data files.")}},
	{Name: "datapunk_shard", Rows: func(s ext.Session) ([]ext.Row, error) { return admin(s).ShardMetrics() }, Metrics: []ext.Metric{
		ext.Counter.Named("one_phase_commits_total", "Routed transactions that committed in one group."),
		ext.Counter.Named("two_phase_commits_total", "Transactions that committed in several groups."),
		ext.Counter.Named("recovered_transactions_total", "Transactions in doubt that were resolved without their coordinator."),
		ext.Counter.Named("snapshots_total", "Snapshots across groups."),
		ext.Counter.Named("remote_calls_total", "Calls of transactions to groups on other nodes."),
		ext.Counter.Named("deadlocks_total", "Deadlocks across groups."),
		ext.Counter.Named("moved_bytes_total", "Bytes copied by shard moves."),
		ext.Gauge.Named("in_doubt_transactions", "Transactions in doubt in the groups that this node leads.")}},
}
