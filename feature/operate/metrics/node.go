package metrics

import (
	"datapunk/ext"
	"datapunk/internal/sliceutil"
)

// nodeSets describe the parts of a node that PostgreSQL does not have.
var nodeSets = []ext.MetricSet{
	{Name: "datapunk_sessions", Rows: sessionRows, Metrics: []ext.Metric{
		gauge.Named("open", "Sessions of clients."),
		gauge.Named("active", "Sessions that run a statement."),
		gauge.Named("waiting", "Sessions that wait for a lock.")}},
	{Name: "datapunk_logins", Labels: []string{"method"}, Rows: loginRows, Metrics: []ext.Metric{
		counter.Named("succeeded_total", "Clients that this node has authenticated."),
		counter.Named("failed_total", "Clients that this node has refused.")}},
	{Name: "datapunk_storage", Rows: storageRows, Metrics: []ext.Metric{
		gauge.Named("used_bytes", "Size of the LSM tree and its WAL."),
		gauge.Named("free_bytes", "Free space of the file system."),
		gauge.Named("capacity_bytes", "Size of the file system."),
		gauge.Named("memtable_bytes", "Size of the memtables."),
		gauge.Named("read_amplification", "Sorted runs that a read may have to search."),
		counter.Named("compactions_total", "Compactions."),
		gauge.Named("compaction_debt_bytes", "Estimated bytes that are waiting for compaction."),
		gauge.Named("block_cache_bytes", "Size of the cached blocks."),
		counter.Named("block_cache_hits_total", "Blocks found in the cache."),
		counter.Named("block_cache_misses_total", "Blocks read from files."),
		counter.Named("merged_index_entries_total", "Changes merged into vector and BM25 indexes.")}},
	{Name: "datapunk_raft", Rows: raftRows, Metrics: []ext.Metric{
		gauge.Named("is_leader", "Whether this node leads."),
		gauge.Named("has_leader", "Whether this node knows a leader."),
		gauge.Named("term", "The current term."),
		gauge.Named("commit_index", "The last entry known to be committed."),
		gauge.Named("applied_index", "The last applied entry."),
		gauge.Named("log_bytes", "Size of the Raft log."),
		gauge.Named("lag_entries", "Committed entries that this node, or the leader's slowest follower, has not applied.")}},
	{Name: "datapunk_quorum", Query: `SELECT voters, alive, may_fail FROM pg_datapunk.quorum_status`, Metrics: []ext.Metric{
		gauge.Named("voters", "Nodes that vote."),
		gauge.Named("alive_voters", "Voters that answer."),
		gauge.Named("failure_tolerance", "Voters that may fail before writes stop.")}},
	{Name: "datapunk_archive", Metrics: []ext.Metric{
		gauge.Named("enabled", "Whether datapunk.archive is set."),
		gauge.Named("failing", "Whether archiving fails."),
		maxGauge.Named("through_timestamp_seconds", "The time up to which all commits are archived."),
		maxGauge.Named("last_backup_timestamp_seconds", "The time of the last base backup.")},
		Query: `SELECT state <> 'off', state = 'failing', archived_through, last_backup FROM pg_datapunk.archive_status`},
	{Name: "datapunk_health", Labels: []string{"check"},
		Metrics: []ext.Metric{maxGauge.Named("state", "A check of datapunk.health: 0 ok, 1 warning, 2 failing.")},
		Query:   `SELECT name, max(CASE state WHEN 'ok' THEN 0 WHEN 'failing' THEN 2 ELSE 1 END) FROM pg_datapunk.health GROUP BY 1`},
	{Name: "datapunk_jobs", Labels: []string{"datname", "extension"}, Metrics: []ext.Metric{
		gauge.Named("defined", "Background jobs."),
		gauge.Named("running", "Jobs that run now."),
		gauge.Named("paused", "Jobs that are paused."),
		gauge.Named("failed", "Jobs whose last run failed.")},
		Query: `SELECT datname, extension, count(*), count(*) FILTER (WHERE state = 'running'), count(*) FILTER (WHERE state = 'paused'),
			count(*) FILTER (WHERE last_outcome = 'failed') FROM pg_datapunk.jobs GROUP BY 1, 2`},
}

func sessionRows(s ext.Session) ([]ext.Row, error) {
	a := s.Host().Monitor().Activity()
	return []ext.Row{{a.Sessions, a.Active, a.Waiting}}, nil
}

func loginRows(s ext.Session) (rows []ext.Row, err error) {
	return sliceutil.Map(s.Host().Monitor().Activity().Logins, func(l ext.Logins) ext.Row { return ext.Row{l.Method, l.Succeeded, l.Failed} }), nil
}

func storageRows(s ext.Session) ([]ext.Row, error) {
	x := s.Host().Monitor().Storage()
	return []ext.Row{{x.UsedBytes, x.FreeBytes, x.CapacityBytes, x.MemtableBytes, x.ReadAmplification, x.Compactions, x.CompactionDebtBytes,
		x.CacheBytes, x.CacheHits, x.CacheMisses, x.MergedIndexEntries}}, nil
}

func raftRows(s ext.Session) ([]ext.Row, error) {
	if r := s.Host().Monitor().Raft(); r.Member {
		return []ext.Row{{r.Leads, r.HasLeader, r.Term, r.Committed, r.Applied, r.LogBytes, r.Lag}}, nil
	}
	return nil, nil
}
