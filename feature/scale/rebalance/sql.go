package rebalance

import (
	"context"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv/shard/placement"
	"datapunk/types"
)

const extension, modeSetting, rateSetting = "rebalance", "datapunk.rebalance_mode", "datapunk.rebalance_rate"

func init() {
	ext.Register(ext.Extension{Name: extension, Start: start, Background: background, Settings: settings, BuiltinFunctions: functions, Views: views, Metrics: metrics})
}

var settings = []ext.Setting{
	{Name: modeSetting, Kind: "enum", Default: "off", Options: []string{"off", "auto"}, Context: "sighup",
		About: "Rebalances replicas, leaders and shards without a command. Cluster-wide."},
	{Name: rateSetting, Kind: "integer", Default: "32768", Unit: "kB", Max: 1<<31 - 1, Context: "sighup",
		About: "Sets how much a move of a shard or replica copies per second. Cluster-wide.", More: "0 means no limit."},
}

var (
	tableParameter = ext.Parameter{Name: "table_name", Type: ext.Regclass, Required: true, Comment: "A distributed table. Co-located tables follow it."}
	groupParameter = ext.Parameter{Name: "to_group", Type: types.Int4, Required: true, Comment: "A Raft group; 0 is the meta group."}
)

var functions = []ext.BuiltinFunction{
	{OID: 15736, Name: "move_shard", Impl: ext.Function(moveShard), Comment: "Moves a shard to another Raft group, online.",
		Parameters: []ext.Parameter{tableParameter, {Name: "bucket", Type: types.Int4, Required: true, Comment: "Any bucket of the shard."}, groupParameter}},
	{OID: 15737, Name: "split_shard", Impl: ext.Function(splitShard), Comment: "Splits a shard. No row moves.",
		Parameters: []ext.Parameter{tableParameter, {Name: "bucket", Type: types.Int4, Required: true, Comment: "The first bucket of the new shard."}}},
	{OID: 15738, Name: "move_database", Impl: ext.Function(moveDatabase), Comment: "Moves the ordinary tables of a database to a Raft group, online.",
		Parameters: []ext.Parameter{{Name: "name", Type: types.Text, Required: true, Comment: "The database."}, groupParameter}},
	{OID: 15739, Name: "rebalance_start", Impl: ext.Function(startJob), Returns: types.Int8,
		Comment: "Starts a rebalance in the background. Returns its job, or null if there is nothing to do."},
	{OID: 15740, Name: "rebalance_wait", Impl: ext.Function(waitForJob), Comment: "Waits for the latest rebalance, and fails if that has."},
	{OID: 15741, Name: "rebalance_stop", Impl: ext.Function(stopJob), Comment: "Cancels the running rebalance."},
	{OID: 15742, Name: "rebalance_plan", Grantee: ext.ReadAllStats, Impl: ext.SetFunction(planRows), Comment: "Lists the steps that a rebalance would take now.",
		Columns: []ext.Column{
			{Name: "step", Type: types.Int4, Comment: "Its position."},
			{Name: "action", Type: types.Text, Comment: "`split shard`, `move shards`, or a change of a group such as `move replica`."},
			{Name: "group_id", Type: types.Int4, Comment: "The group that changes, or has the shards."},
			{Name: "source", Type: types.Text, Comment: "A node or a group."},
			{Name: "target", Type: types.Text, Comment: "A node or a group."},
			{Name: "database", Type: types.Text, Comment: "That of the shards."},
			{Name: "colocation", Type: types.Int8, Comment: "As in `shards`."},
			{Name: "buckets", Type: types.Text, Comment: "The shards that move, or the one that is split off."},
			{Name: "bytes", Type: types.Int8, Comment: "How much is copied."},
			{Name: "reason", Type: types.Text, Comment: "Why."},
		}},
}

var views = []ext.View{
	{OID: 15744, Name: "shards", Grantee: ext.Public, Rows: shardRows, Comment: "The shards of this database's distributed and placed tables.",
		Columns: []ext.Column{
			{Name: "table_name", Type: ext.Regclass, Comment: "The table."},
			{Name: "shard_id", Type: types.Int8, Comment: "The table's OID times 1024, plus the first bucket."},
			{Name: "colocation", Type: types.Int8, Comment: "Tables with the same number have the same shards."},
			{Name: "first_bucket", Type: types.Int4, Comment: "The first hash value of the shard."},
			{Name: "last_bucket", Type: types.Int4, Comment: "The last one, at most 1023."},
			{Name: "group_id", Type: types.Int4, Comment: "The Raft group that has it."},
			{Name: "bytes", Type: types.Int8, Comment: "Its live rows and index entries, uncompressed."},
		}},
	{OID: 15748, Name: "hot_ranges", Grantee: ext.ReadAllStats, Rows: hotRows, Comment: "The shards of all databases, the busiest first.",
		Columns: []ext.Column{
			{Name: "database", Type: types.Text, Comment: "The database."},
			{Name: "tables", Type: types.Text, Comment: "The first five co-located tables."},
			{Name: "colocation", Type: types.Int8, Comment: "Tables with the same number have the same shards."},
			{Name: "first_bucket", Type: types.Int4, Comment: "The first hash value of the shard."},
			{Name: "last_bucket", Type: types.Int4, Comment: "The last one, at most 1023."},
			{Name: "group_id", Type: types.Int4, Comment: "The Raft group that has it."},
			{Name: "bytes", Type: types.Int8, Comment: "Its live rows and index entries, uncompressed."},
			{Name: "accesses_per_second", Type: types.Float8, Comment: "Keys read, locked or written through any node, averaged over about 30 seconds."},
			{Name: "hottest_bucket", Type: types.Int4, Comment: "The bucket with most of them."},
		}},
	{OID: 15752, Name: "rebalance_status", Grantee: ext.ReadAllStats, Rows: statusRows, Comment: "The running or last rebalance of the current leader.",
		Columns: []ext.Column{
			{Name: "job_id", Type: types.Int8, Comment: "Its number."},
			{Name: "state", Type: types.Text, Comment: "`running`, `finished`, `cancelled` or `failed`."},
			{Name: "started_at", Type: types.Timestamptz, Comment: "Its start."},
			{Name: "finished_at", Type: types.Timestamptz, Comment: "Its end."},
			{Name: "steps_done", Type: types.Int4, Comment: "Completed steps."},
			{Name: "steps_planned", Type: types.Int4, Comment: "All steps so far. Shards are planned once the groups are balanced."},
			{Name: "action", Type: types.Text, Comment: "That of the current step."},
			{Name: "error", Type: types.Text, Comment: "Why it failed."},
		}},
}

var metrics = []ext.MetricSet{
	{Name: "datapunk_rebalance", Rows: jobMetrics, Metrics: []ext.Metric{
		ext.Gauge.Named("running", "Whether this node is rebalancing."),
		ext.Counter.Named("moved_shards_total", "Shards that this node has moved."),
		ext.Counter.Named("splits_total", "Shards that this node has split off."),
		ext.Counter.Named("failures_total", "Rebalance jobs that have failed.")}},
	{Name: "datapunk_placement", Labels: []string{"group"}, Rows: groupMetrics, Metrics: []ext.Metric{
		ext.Gauge.Named("shards", "Shards in a Raft group. Co-located ones count once."),
		ext.Gauge.Named("accesses_per_second", "Keys read, locked or written in them.")}},
}

// withShard is Control for a function whose arguments begin with a table and a bucket.
func withShard(s ext.Session, args ext.Row, fn func(context.Context, *Rebalancer, uint32, placement.Bucket) error) error {
	table, _, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return err
	}
	if args.Int(1) < 0 || args.Int(1) >= placement.Buckets {
		return pgerr.Newf(pgerr.InvalidParameterValue, "bucket must be between 0 and %d", placement.Buckets-1)
	}
	return Control(s, func(ctx context.Context, r *Rebalancer) error {
		c, err := ColocationOf(s, table)
		if err != nil {
			return err
		}
		return fn(ctx, r, c.ID, placement.Bucket(args.Int(1)))
	})
}

func moveShard(s ext.Session, args ext.Row) (any, error) {
	return nil, withShard(s, args, func(ctx context.Context, r *Rebalancer, colocation uint32, b placement.Bucket) error {
		to, err := r.Group(ctx, args.Int(2))
		if err != nil {
			return err
		}
		return r.Move(ctx, colocation, b, to)
	})
}

func splitShard(s ext.Session, args ext.Row) (any, error) {
	return nil, withShard(s, args, func(ctx context.Context, r *Rebalancer, colocation uint32, b placement.Bucket) error {
		return r.Split(ctx, colocation, b)
	})
}

func startJob(s ext.Session, _ ext.Row) (any, error) {
	var id int64
	err := Control(s, func(ctx context.Context, r *Rebalancer) (err error) {
		id, err = r.Start(ctx, Options{})
		return err
	})
	return ext.NullIf(id, 0), err
}

func waitForJob(s ext.Session, _ ext.Row) (any, error) {
	return nil, Control(s, func(ctx context.Context, r *Rebalancer) error { return r.Wait(ctx) })
}

func stopJob(s ext.Session, _ ext.Row) (any, error) {
	return nil, Control(s, func(ctx context.Context, r *Rebalancer) error {
		r.Stop(ctx)
		return ctx.Err()
	})
}
