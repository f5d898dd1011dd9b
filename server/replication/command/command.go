// Package command runs the commands of the replication protocol.
package command

import (
	"context"
	"strconv"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/replication"
	"datapunk/server/replication/sender"
	"datapunk/server/session/snapshots"
	"datapunk/server/settings/guc"
	"datapunk/sql/stmtenv"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Settings     *guc.Values
	Replication  *replication.Backend
	NodeSettings setting.Source

	// LendSnapshot exports a snapshot until the connection's next command.
	LendSnapshot func(ctx context.Context, at kv.Timestamp, cut *shard.Snapshot) (name string, err error)
}

// Run runs a command. reload applies changes of the configuration while it streams.
func Run(ctx context.Context, env *Env, node *replication.Node, reload func(), c *sender.Command) error {
	switch c.Name {
	case sender.Identify:
		id, err := node.SystemID(ctx)
		if err != nil {
			return err
		}
		_, end := env.DB.Stream().Ends()
		return env.Replication.Reply([]string{"systemid", "timeline", "xlogpos", "dbname"}, strconv.FormatUint(id, 10), int32(1), end.String(), env.Database.Name)
	case sender.Create:
		return slotWithSnapshot(ctx, env, c)
	case sender.Alter:
		return node.Slots.SetFailover(ctx, c.Slot, env.PID, c.Failover)
	case sender.Drop:
		return node.Slots.Drop(ctx, c.Slot, env.PID, c.Wait)
	}
	return env.Replication.Stream(ctx, c, senderTimeout(env), reload)
}

// slotWithSnapshot is CREATE_REPLICATION_SLOT. Its snapshot sees exactly what the slot will not send.
func slotWithSnapshot(ctx context.Context, env *Env, c *sender.Command) error {
	refuse := func(why string) error {
		return pgerr.Newf(pgerr.InternalError, "CREATE_REPLICATION_SLOT ... (SNAPSHOT '%s') %s", c.Snapshot, why)
	}
	var snapshot any // the name of an exported one
	var seen func(kv.Timestamp, *shard.Snapshot) error
	switch {
	case c.Snapshot == "nothing":
	case c.Snapshot == "export" && env.InBlock():
		return refuse("must not be called inside a transaction")
	case c.Snapshot == "export":
		seen = func(at kv.Timestamp, cut *shard.Snapshot) (err error) {
			snapshot, err = env.LendSnapshot(ctx, at, cut)
			return err
		}
	case !env.InBlock():
		return refuse("must be called inside a transaction")
	case env.Txn.Options().Isolation != kv.RepeatableRead:
		return refuse("must be called in REPEATABLE READ isolation mode transaction")
	case env.Queried:
		return refuse("must be called before any query")
	case env.Depth() > 0:
		return refuse("must not be called in a subtransaction")
	default:
		seen = func(at kv.Timestamp, cut *shard.Snapshot) error {
			if env.Queried = true; cut != nil {
				return shard.Of(env.Txn).UseSnapshot(ctx, cut)
			}
			return snapshots.ReadAt(ctx, env.Txn, at)
		}
	}
	at, err := env.Replication.CreateSlot(ctx, c, seen)
	if err != nil {
		return err
	}
	return env.Replication.Reply([]string{"slot_name", "consistent_point", "snapshot_name", "output_plugin"}, c.Slot, at.String(), snapshot, c.Plugin)
}

// senderTimeout returns a function that any goroutine may call for wal_sender_timeout: the session's own value, or else the
// node's current one.
func senderTimeout(env *Env) func() time.Duration {
	in := func(from setting.Source) time.Duration {
		return time.Duration(setting.WALSenderTimeout.In(from)) * time.Millisecond
	}
	if !env.Settings.FollowsNode(setting.WALSenderTimeout.Name()) {
		own := in(env)
		return func() time.Duration { return own }
	}
	return func() time.Duration { return in(env.NodeSettings) }
}
