// Package command runs the commands of the replication protocol.
package command

import (
	"context"
	"strconv"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/guc"
	"datapunk/server/replication"
	"datapunk/server/replication/sender"
	"datapunk/server/snapshots"
)

// Session is what this package needs of a session.
type Session interface {
	PID() int32
	Database() *desc.Database
	Setting(name string) string
	DB() kv.DB
	Txn() kv.Txn
	Depth() int
	InBlock() bool
	Settings() *guc.Values
	Replication() *replication.Backend
	// Queried reports whether the transaction has run a query.
	Queried() bool
	MarkQueried()
	NodeSettings() knob.Source
	// LendSnapshot exports a snapshot until the connection's next command.
	LendSnapshot(ctx context.Context, at kv.Timestamp, cut *shard.Snapshot) (name string, err error)
}

// Run runs a command. reload applies changes of the configuration while it streams.
func Run(ctx context.Context, s Session, node *replication.Node, reload func(), c *sender.Command) error {
	switch c.Name {
	case sender.Identify:
		id, err := node.SystemID(ctx)
		if err != nil {
			return err
		}
		_, end := s.DB().Stream().Ends()
		return s.Replication().Reply([]string{"systemid", "timeline", "xlogpos", "dbname"}, strconv.FormatUint(id, 10), int32(1), end.String(), s.Database().Name)
	case sender.Create:
		return slotWithSnapshot(ctx, s, c)
	case sender.Alter:
		return node.Slots.SetFailover(ctx, c.Slot, s.PID(), c.Failover)
	case sender.Drop:
		return node.Slots.Drop(ctx, c.Slot, s.PID(), c.Wait)
	}
	return s.Replication().Stream(ctx, c, senderTimeout(s), reload)
}

// slotWithSnapshot is CREATE_REPLICATION_SLOT. Its snapshot sees exactly what the slot will not send.
func slotWithSnapshot(ctx context.Context, s Session, c *sender.Command) error {
	refuse := func(why string) error {
		return pgerr.Newf(pgerr.InternalError, "CREATE_REPLICATION_SLOT ... (SNAPSHOT '%s') %s", c.Snapshot, why)
	}
	var snapshot any // the name of an exported one
	var seen func(kv.Timestamp, *shard.Snapshot) error
	switch {
	case c.Snapshot == "nothing":
	case c.Snapshot == "export" && s.InBlock():
		return refuse("must not be called inside a transaction")
	case c.Snapshot == "export":
		seen = func(at kv.Timestamp, cut *shard.Snapshot) (err error) {
			snapshot, err = s.LendSnapshot(ctx, at, cut)
			return err
		}
	case !s.InBlock():
		return refuse("must be called inside a transaction")
	case s.Txn().Options().Isolation != kv.RepeatableRead:
		return refuse("must be called in REPEATABLE READ isolation mode transaction")
	case s.Queried():
		return refuse("must be called before any query")
	case s.Depth() > 0:
		return refuse("must not be called in a subtransaction")
	default:
		seen = func(at kv.Timestamp, cut *shard.Snapshot) error {
			if s.MarkQueried(); cut != nil {
				return shard.Of(s.Txn()).UseSnapshot(ctx, cut)
			}
			return snapshots.ReadAt(ctx, s.Txn(), at)
		}
	}
	at, err := s.Replication().CreateSlot(ctx, c, seen)
	if err != nil {
		return err
	}
	return s.Replication().Reply([]string{"slot_name", "consistent_point", "snapshot_name", "output_plugin"}, c.Slot, at.String(), snapshot, c.Plugin)
}

// senderTimeout gives wal_sender_timeout to any goroutine: the session's own, or else the node's of the moment.
func senderTimeout(s Session) func() time.Duration {
	in := func(from knob.Source) time.Duration {
		return time.Duration(knob.WALSenderTimeout.In(from)) * time.Millisecond
	}
	if !s.Settings().FollowsNode(knob.WALSenderTimeout.Name()) {
		own := in(s)
		return func() time.Duration { return own }
	}
	return func() time.Duration { return in(s.NodeSettings()) }
}
