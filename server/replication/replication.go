// Package replication is the SQL interface of logical replication: slots, origins, subscriptions, publication checks and the WAL
// functions. Its subpackages decode, send and apply the changes.
package replication

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/store"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/monitor/stats"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication/decode"
	"datapunk/server/replication/slot"
	"datapunk/server/replication/subscriber"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	// Backend is the session's published status.
	Backend *stats.Backend

	Results func() client.Results
	DDL     func(ctx context.Context, w catalog.Writer) *ddl.Executor
	Promote func(ctx context.Context, wait bool, seconds int64) (bool, error)
	// Debug writes to the server log only.
	Debug func(message string, args ...any)
}

// Node is the replication state of one node.
type Node struct {
	DB      kv.DB
	Catalog *store.Store
	// Slots and Subscribers are nil on a node that does not serve clients.
	Slots       *slot.Slots
	Subscribers *subscriber.Workers
	Start       datetime.Timestamp
	Now         func() datetime.Timestamp
	Follows     func() bool
	SystemID    func(context.Context) (uint64, error)
	Backends    func() []*stats.Backend
	Peers       func() []stats.Peer
	// LastReplay is the commit time of the last transaction that a follower has replayed, in µs since 2000.
	LastReplay atomic.Int64
	// Standby is nil unless the node was started as one.
	Standby Standby

	origins origins
}

// Backend is the replication state of one session. It implements function.Replication.
type Backend struct {
	env    *Env
	node   *Node
	origin sessionOrigin
}

// New returns the Backend of a session.
func New(env *Env, node *Node) Backend { return Backend{env: env, node: node} }

func notReadOnly(command string) error {
	return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", command)
}

// arguments are the arguments of a replication function.
type arguments []any

func (a arguments) text(i int) string          { return a[i].(string) }
func (a arguments) flag(i int) bool            { return a[i].(bool) }
func (a arguments) oid(i int) types.OID        { return types.OID(a[i].(int64)) }
func (a arguments) position(i int) kv.Position { return kv.Position(a[i].(int64)) }

// oneRow returns the result of a function with one row.
func oneRow(values ...any) [][]any { return [][]any{values} }

// void returns the result of a function without one.
func void(err error) ([][]any, error) { return oneRow(nil), err }

// lsn returns a position as a value, null for 0.
func lsn[P ~uint64](p P) any {
	if p == 0 {
		return nil
	}
	return int64(p)
}

// nullIfZero returns a number, or null for 0.
func nullIfZero[N ~int32 | ~int64 | ~uint32](n N) any {
	if n == 0 {
		return nil
	}
	return int64(n)
}

// Call runs a function, identified by its pg_proc.prosrc.
func (b *Backend) Call(source string, values []any) ([][]any, error) {
	ctx, args := b.env.Context(), arguments(values)
	stream := b.node.DB.Stream()
	written, durable := stream.Ends()
	switch follows := b.node.Follows(); {
	case source == "pg_promote":
		done, err := b.env.Promote(ctx, args.flag(0), args[1].(int64))
		return oneRow(done), err
	case strings.HasPrefix(source, "pg_last_") && !follows:
		return oneRow(nil), nil
	case source == "pg_last_xact_replay_timestamp":
		return oneRow(nullIfZero(b.node.LastReplay.Load())), nil
	case source == "pg_last_wal_receive_lsn" && b.node.OnStandby():
		return oneRow(lsn(max(written, b.node.Standby.Received()))), nil
	case strings.HasPrefix(source, "pg_last_"):
		return oneRow(lsn(written)), nil
	case follows && (strings.HasPrefix(source, "pg_current_wal") || source == "pg_switch_wal"):
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "recovery is in progress").WithHint("WAL control functions cannot be executed during recovery.")
	}
	switch source {
	case "pg_current_wal_lsn", "pg_current_wal_insert_lsn":
		return oneRow(lsn(written)), nil
	case "pg_current_wal_flush_lsn":
		return oneRow(lsn(durable)), nil
	case "pg_switch_wal": // there are no segments to switch, but all before the result is durable
		return oneRow(lsn(written)), stream.Flush()
	case "pg_walfile_name", "pg_walfile_name_offset": // monitors compare these, though there are no such files
		at := args.position(0)
		snapshot, err := b.env.Catalog()
		if err != nil {
			return nil, err
		}
		if compat.WALFileBoundary.In(snapshot.Level()) {
			return oneRow(walFile(at+1), int64(at%walFileBytes)), nil
		}
		return oneRow(walFile(at), int64(at%walFileBytes)), nil
	case "pg_control_system", "pg_control_checkpoint", "pg_control_init", "pg_control_recovery":
		return b.control(ctx, source, durable)
	case "pg_get_wal_replay_pause_state", "pg_is_wal_replay_paused", "pg_wal_replay_pause", "pg_wal_replay_resume":
		return b.pauseFunction(source)
	case "pg_logical_emit_message_text", "pg_logical_emit_message_bytea":
		m := &note.Message{Database: b.env.Database.OID, Transactional: args.flag(0), Prefix: args.text(1), Content: []byte(args.text(2))}
		return b.emit(ctx, m, len(args) > 3 && args.flag(3))
	case "pg_get_publication_tables":
		return b.tablesOfPublications(args[0].([]*string))
	case "pg_get_replica_identity_index":
		return b.identityIndex(args.oid(0))
	case "pg_get_replication_slots":
		return b.slotRows(), nil
	case "pg_stat_get_replication_slot":
		found, _ := b.node.Slots.Find(args.text(0)) // a missing slot has zero counts
		t := found.Totals
		return oneRow(args[0], 0, 0, 0, 0, 0, 0, t.Transactions, t.Bytes, nullIfZero(t.Reset)), nil
	case "pg_stat_reset_replication_slot":
		return void(b.resetSlots(args[0]))
	case "pg_stat_get_wal_senders":
		return b.senderRows()
	case "pg_stat_get_subscription", "pg_stat_get_subscription_stats", "pg_stat_reset_subscription_stats":
		return b.subscriptionCounts(source, args)
	}
	if rows, is, err := b.originFunction(ctx, source, args); is {
		return rows, err
	}
	return b.slotFunction(ctx, source, args)
}

// emit writes a message to the stream. A transaction has no position before its commit, so the result is the stream's end.
func (b *Backend) emit(ctx context.Context, m *note.Message, flush bool) ([][]any, error) {
	txn := b.env.Txn
	if !m.Transactional {
		own := b.node.DB.NewSession()
		defer own.Close()
		txn = own.Begin(kv.TxnOptions{Durability: kv.Async})
	}
	err := txn.Note(m.Note(), false)
	if err == nil && !m.Transactional {
		if _, err = txn.Commit(ctx); err == nil && flush {
			err = b.node.DB.Stream().Flush()
		}
	}
	end, _ := b.node.DB.Stream().Ends()
	return oneRow(lsn(end)), err
}

// identityIndex implements pg_get_replica_identity_index.
func (b *Backend) identityIndex(table types.OID) ([][]any, error) {
	snapshot, err := b.env.Catalog()
	if err != nil {
		return nil, err
	}
	r := snapshot.Relation(table)
	if r == nil {
		return nil, pgerr.Newf(pgerr.InternalError, "could not open relation with OID %d", table)
	}
	if x := system.IdentityIndex(snapshot, r); x != nil {
		return oneRow(x.OID), nil
	}
	return oneRow(nil), nil
}

// resetSlots resets the statistics of the named slot, or of all slots if name is nil.
func (b *Backend) resetSlots(name any) error {
	list := b.node.Slots.List()
	if name != nil {
		if list = slices.DeleteFunc(list, func(x slot.Slot) bool { return x.Name != name }); len(list) == 0 {
			return pgerr.Newf(pgerr.InvalidParameterValue, "replication slot \"%s\" does not exist", name)
		}
	}
	for _, x := range list {
		b.node.Slots.Count(x.Name, func(t *slot.Totals) { *t = slot.Totals{Reset: int64(b.env.StatementTime)} })
	}
	return nil
}

// subscriptionCounts implements the functions behind pg_stat_subscription and pg_stat_subscription_stats.
func (b *Backend) subscriptionCounts(source string, args arguments) (rows [][]any, err error) {
	meant := func(oid types.OID) bool { return args[0] == nil || args.oid(0) == oid }
	if source == "pg_stat_reset_subscription_stats" {
		if args[0] == int64(0) {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid subscription OID 0")
		}
		snapshot, err := b.env.Catalog()
		if err != nil {
			return nil, err
		}
		for o := range snapshot.All(desc.ClassSubscription) {
			if meant(o.ID().OID) {
				b.node.Subscribers.Reset(o.ID().OID, int64(b.env.StatementTime))
			}
		}
		return void(nil)
	}
	for _, w := range b.node.Subscribers.List() {
		switch {
		case !meant(w.Subscription):
		case source == "pg_stat_get_subscription_stats":
			return oneRow(w.Subscription, w.ApplyErrors, w.CopyErrors, nullIfZero(w.Reset)), nil
		case w.PID != 0:
			rows = append(rows, []any{w.Subscription, nullIfZero(w.Copying), w.PID, lsn(w.Received), nullIfZero(w.Sent), nullIfZero(w.Heard), lsn(w.Confirmed), nullIfZero(w.Answered)})
		}
	}
	if source == "pg_stat_get_subscription_stats" {
		return oneRow(args[0], 0, 0, nil), nil
	}
	return rows, nil
}

// pluginOptions pairs the texts that a function was given for an output plugin.
func pluginOptions(texts []*string) (options []decode.Option, err error) {
	if slices.Contains(texts, nil) {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "array must not contain nulls")
	}
	if len(texts)%2 != 0 {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "array must have even number of elements")
	}
	for pair := range slices.Chunk(texts, 2) {
		options = append(options, decode.Option{Name: *pair[0], Value: pair[1]})
	}
	return options, nil
}
