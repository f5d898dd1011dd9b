package session

import (
	"context"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/replication/decode"
	"datapunk/server/replication/slot"
	"datapunk/types"
)

// replication runs the functions of the stream, of slots, origins and subscriptions (function.Replication).
type replication struct{ s *Session }

// arguments are those of such a function.
type arguments []any

func (a arguments) text(i int) string          { return a[i].(string) }
func (a arguments) flag(i int) bool            { return a[i].(bool) }
func (a arguments) oid(i int) types.OID        { return types.OID(a[i].(int64)) }
func (a arguments) position(i int) kv.Position { return kv.Position(a[i].(int64)) }

// one is the result of a function with one row.
func one(values ...any) [][]any { return [][]any{values} }

// void is the result of a function without one.
func void(err error) ([][]any, error) { return one(nil), err }

// lsn is a position as a value, null for 0.
func lsn[P ~uint64](p P) any {
	if p == 0 {
		return nil
	}
	return int64(p)
}

// unlessZero is a number, or null for 0.
func unlessZero[N ~int32 | ~int64 | ~uint32](n N) any {
	if n == 0 {
		return nil
	}
	return int64(n)
}

// Call runs one by its pg_proc.prosrc.
func (x replication) Call(source string, values []any) ([][]any, error) {
	s, ctx, args := x.s, x.s.env.Context, arguments(values)
	stream := s.engine.DB.Stream()
	written, durable := stream.Ends()
	switch follows := s.engine.Follows(); {
	case source == "pg_promote":
		done, err := s.promote(ctx, args.flag(0), args[1].(int64))
		return one(done), err
	case strings.HasPrefix(source, "pg_last_") && !follows:
		return one(nil), nil
	case source == "pg_last_xact_replay_timestamp":
		return one(unlessZero(s.engine.role.replayed.Load())), nil
	case strings.HasPrefix(source, "pg_last_"):
		return one(lsn(written)), nil
	case follows && (strings.HasPrefix(source, "pg_current_wal") || source == "pg_switch_wal"):
		return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "recovery is in progress").WithHint("WAL control functions cannot be executed during recovery.")
	}
	switch source {
	case "pg_current_wal_lsn", "pg_current_wal_insert_lsn":
		return one(lsn(written)), nil
	case "pg_current_wal_flush_lsn":
		return one(lsn(durable)), nil
	case "pg_switch_wal": // there are no segments to switch, but all before the answer is durable
		return one(lsn(written)), stream.Flush()
	case "pg_walfile_name", "pg_walfile_name_offset": // monitors compare these, though there are no such files
		at := args.position(0)
		return one(walFile(at), int64(at%walFileBytes)), nil
	case "pg_control_system", "pg_control_checkpoint", "pg_control_init", "pg_control_recovery":
		return s.control(ctx, source, durable)
	case "pg_get_wal_replay_pause_state":
		if !s.engine.Follows() {
			return nil, pgerr.New(pgerr.ObjectNotInPrerequisiteState, "recovery is not in progress").
				WithHint("Recovery control functions can only be executed during recovery.")
		}
		return one("not paused"), nil
	case "pg_logical_emit_message_text", "pg_logical_emit_message_bytea":
		return s.emit(ctx, &note.Message{Database: s.database.OID, Transactional: args.flag(0), Prefix: args.text(1), Content: []byte(args.text(2))})
	case "pg_get_replica_identity_index":
		return s.identityIndex(args.oid(0))
	case "pg_get_replication_slots":
		return s.slotRows(), nil
	case "pg_stat_get_replication_slot":
		found, _ := s.engine.Slots.Find(args.text(0)) // one that is not there has counted nothing
		t := found.Totals
		return one(args[0], 0, 0, 0, 0, 0, 0, t.Transactions, t.Bytes, unlessZero(t.Reset)), nil
	case "pg_stat_reset_replication_slot":
		return void(s.resetSlots(args[0]))
	case "pg_stat_get_wal_senders":
		return s.senderRows()
	case "pg_stat_get_subscription", "pg_stat_get_subscription_stats", "pg_stat_reset_subscription_stats":
		return s.subscriptionCounts(source, args)
	}
	if rows, is, err := s.originFunction(ctx, source, args); is {
		return rows, err
	}
	return s.slotFunction(ctx, source, args)
}

// emit writes a message to the stream. A transaction has no position before its commit, so the answer is the stream's end.
func (s *Session) emit(ctx context.Context, m *note.Message) ([][]any, error) {
	txn := s.txn
	if !m.Transactional {
		own := s.engine.DB.NewSession()
		defer own.Close()
		txn = own.Begin(kv.TxnOptions{Durability: kv.Async})
	}
	err := txn.Note(m.Note(), false)
	if err == nil && !m.Transactional {
		_, err = txn.Commit(ctx)
	}
	end, _ := s.engine.DB.Stream().Ends()
	return one(lsn(end)), err
}

// identityIndex is pg_get_replica_identity_index.
func (s *Session) identityIndex(table types.OID) ([][]any, error) {
	snapshot, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	r := snapshot.Relation(table)
	if r == nil {
		return nil, pgerr.Newf(pgerr.InternalError, "could not open relation with OID %d", table)
	}
	if x := system.IdentityIndex(snapshot, r); x != nil {
		return one(x.OID), nil
	}
	return one(nil), nil
}

// resetSlots forgets what was counted for the slot of a name, or for all (nil).
func (s *Session) resetSlots(name any) error {
	list := s.engine.Slots.List()
	if name != nil {
		if list = slices.DeleteFunc(list, func(x slot.Slot) bool { return x.Name != name }); len(list) == 0 {
			return pgerr.Newf(pgerr.InvalidParameterValue, "replication slot \"%s\" does not exist", name)
		}
	}
	for _, x := range list {
		s.engine.Slots.Count(x.Name, func(t *slot.Totals) { *t = slot.Totals{Reset: int64(s.stmtTime)} })
	}
	return nil
}

// subscriptionCounts is the functions behind pg_stat_subscription and pg_stat_subscription_stats.
func (s *Session) subscriptionCounts(source string, args arguments) (rows [][]any, err error) {
	meant := func(oid types.OID) bool { return args[0] == nil || args.oid(0) == oid }
	if source == "pg_stat_reset_subscription_stats" {
		if args[0] == int64(0) {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid subscription OID 0")
		}
		snapshot, err := s.snapshot()
		if err != nil {
			return nil, err
		}
		for o := range snapshot.All(desc.ClassSubscription) {
			if meant(o.ID().OID) {
				s.engine.Subscribers.Reset(o.ID().OID, int64(s.stmtTime))
			}
		}
		return void(nil)
	}
	for _, w := range s.engine.Subscribers.List() {
		switch {
		case !meant(w.Subscription):
		case source == "pg_stat_get_subscription_stats":
			return one(w.Subscription, w.ApplyErrors, w.CopyErrors, unlessZero(w.Reset)), nil
		case w.PID != 0:
			rows = append(rows, []any{w.Subscription, unlessZero(w.Copying), w.PID, lsn(w.Received), unlessZero(w.Sent), unlessZero(w.Heard), lsn(w.Confirmed), unlessZero(w.Answered)})
		}
	}
	if source == "pg_stat_get_subscription_stats" {
		return one(args[0], 0, 0, nil), nil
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
