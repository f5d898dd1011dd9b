package replication

import (
	"context"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/server/replication/decode"
	"datapunk/server/replication/pgoutput"
	"datapunk/server/replication/sender"
	"datapunk/server/replication/slot"
	"datapunk/server/replication/testdecoding"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// plugins are the output plugins by name.
var plugins = map[string]decode.Plugin{"pgoutput": pgoutput.Start, "test_decoding": testdecoding.Start}

// slotFunction runs the functions that make, read and drop slots.
func (b *Backend) slotFunction(ctx context.Context, source string, args arguments) ([][]any, error) {
	snapshot, err := b.env.Catalog()
	if err != nil {
		return nil, err
	}
	if me := snapshot.Role(b.env.User.OID); me == nil || !me.Superuser && !me.Replication {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser or replication role to use replication slots")
	}
	if err := privilege.CheckUnmasked(snapshot, b.env.User.OID, "use replication slots"); err != nil {
		return nil, err
	}
	if t := shard.Of(b.env.Txn); t.Remote() && !t.Options().Observes {
		return nil, shard.ErrNeedsLeader("using replication slots")
	} else if b.node.Follows() {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "logical decoding cannot be used while in recovery")
	}
	if args[0] == nil {
		return nil, pgerr.New(pgerr.NullValueNotAllowed, "slot name must not be null")
	}
	name := args.text(0)
	switch source {
	case "pg_create_physical_replication_slot":
		return nil, sender.Physical("a physical replication slot")
	case "pg_create_logical_replication_slot":
		at, err := b.CreateSlot(ctx, &sender.Command{Slot: name, Plugin: args.text(1), Temporary: args.flag(2), TwoPhase: args.flag(3),
			Failover: len(args) > 4 && args.flag(4)}, nil)
		return oneRow(name, lsn(at)), err
	case "pg_copy_logical_replication_slot_a", "pg_copy_logical_replication_slot_b", "pg_copy_logical_replication_slot_c":
		return b.copySlot(args)
	case "pg_drop_replication_slot":
		return void(b.node.Slots.Drop(ctx, name, b.env.PID, false))
	case "pg_replication_slot_advance":
		return b.advanceSlot(ctx, name, args.position(1))
	}
	return b.slotChanges(ctx, args, strings.Contains(source, "_get_"), strings.Contains(source, "_binary_"))
}

// mayDecode checks that a slot of a name and a plugin may be created.
func (b *Backend) mayDecode(name, plugin string) error {
	switch {
	case setting.WALLevel.In(b.env) != "logical":
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "logical decoding requires wal_level >= logical")
	case plugins[plugin] == nil:
		return pgerr.Unsupported("the output plugin \"%s\"", plugin).WithHint("There are pgoutput and test_decoding.")
	case !b.env.Superuser() && !slices.Contains(format.SplitNames(setting.OutputPluginLibraries.In(b.env)), plugin):
		return pgerr.Newf(pgerr.InsufficientPrivilege, "library \"%s\" may not be used as an output plugin", plugin)
	}
	return ddlbind.SlotName(name)
}

// CreateSlot creates a logical slot in the session's database. seen, if not nil, gets the snapshot that has exactly the commits
// before the slot: a cut if the database has placed storages, and otherwise a timestamp.
func (b *Backend) CreateSlot(ctx context.Context, c *sender.Command, seen func(kv.Timestamp, *shard.Snapshot) error) (kv.Position, error) {
	if err := b.mayDecode(c.Slot, c.Plugin); err != nil {
		return 0, err
	}
	if c.TwoPhase {
		return 0, pgerr.Unsupported("decoding of prepared transactions before their commit (two_phase)")
	}
	if b.env.Txn != nil && b.env.Txn.Assigned() != 0 { // it would wait for itself
		return 0, pgerr.New(pgerr.ActiveSqlTransaction, "cannot create logical replication slot in transaction that has performed writes")
	}
	if c.Failover && c.Temporary {
		return 0, pgerr.New(pgerr.FeatureNotSupported, "cannot enable failover for a temporary replication slot")
	}
	d := slot.Definition{Plugin: c.Plugin, Database: b.env.Database.OID, Temporary: c.Temporary, Failover: c.Failover}
	return b.node.Slots.Create(ctx, c.Slot, d, b.env.PID, func(at kv.Timestamp) error {
		use := func(cut *shard.Snapshot) error {
			if seen == nil {
				return nil
			}
			return seen(at, cut)
		}
		if db, ok := b.node.DB.(*shard.DB); ok {
			return db.StartSlot(ctx, kv.SlotHoldPrefix+c.Slot, uint32(d.Database), use)
		}
		return use(nil)
	})
}

// DropTemporarySlots drops the session's temporary slots.
func (b *Backend) DropTemporarySlots() {
	if b.node.Slots != nil {
		b.node.Slots.Leave(b.env.PID)
	}
}

// copySlot implements pg_copy_logical_replication_slot.
func (b *Backend) copySlot(args arguments) ([][]any, error) {
	from, err := b.node.Slots.Find(args.text(0))
	if err != nil {
		return nil, err
	}
	d := from.Definition
	d.Failover = false
	if d.Database = b.env.Database.OID; len(args) > 2 {
		d.Temporary = args.flag(2)
	}
	if len(args) > 3 {
		d.Plugin = args.text(3)
	}
	if err := b.mayDecode(args.text(1), d.Plugin); err != nil {
		return nil, err
	}
	if d.Database != from.Database && shard.Of(b.env.Txn).Placement().Has(uint32(d.Database)) { // its earlier writes were not mirrored
		return nil, pgerr.Unsupported("copying another database's replication slot into a database with distributed tables")
	}
	at, err := b.node.Slots.Copy(from.Name, args.text(1), d, b.env.PID)
	return oneRow(args[1], lsn(at)), err
}

// acquireSlot takes a slot of the session's database, which the caller has to release.
func (b *Backend) acquireSlot(ctx context.Context, name string) (slot.Slot, error) {
	x, err := b.node.Slots.Acquire(ctx, name, b.env.PID, false)
	switch {
	case err != nil:
		return x, err
	case x.Database != b.env.Database.OID:
		err = pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "replication slot \"%s\" was not created in this database", name)
	case x.Lost:
		err = slot.Gone(name, kv.ErrGone)
	default:
		return x, nil
	}
	b.node.Slots.Release(name)
	return x, err
}

// streamEnd makes all commits so far readable, and returns the position of their end.
func (b *Backend) streamEnd() (kv.Position, error) {
	stream := b.node.DB.Stream()
	written, durable := stream.Ends()
	if durable >= written {
		return durable, nil
	}
	return written, stream.Flush()
}

// advanceSlot implements pg_replication_slot_advance.
func (b *Backend) advanceSlot(ctx context.Context, name string, to kv.Position) ([][]any, error) {
	if to == 0 {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid target WAL LSN")
	}
	x, err := b.acquireSlot(ctx, name)
	if err != nil {
		return nil, err
	}
	defer b.node.Slots.Release(name)
	end, err := b.streamEnd()
	if err != nil {
		return nil, err
	}
	if to = min(to, end); to < x.Position {
		return nil, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot advance replication slot to %v, minimum is %v", to, x.Position)
	}
	return oneRow(name, lsn(to)), b.node.Slots.Confirm(name, to)
}

// decoder begins to read an acquired slot.
func (b *Backend) decoder(ctx context.Context, x slot.Slot, options []decode.Option, sink decode.Sink) (*decode.Decoder, decode.Output, error) {
	out, err := plugins[x.Plugin](pluginSession{b}, options, sink)
	if err != nil {
		e := pgerr.Of(err)
		e.Where = "slot \"" + x.Name + "\", output plugin \"" + x.Plugin + "\", in the startup callback"
		return nil, nil, e
	}
	d, err := decode.New(ctx, b.node.DB.Stream(), b.node.Catalog, x.Database, x.Position, out)
	return d, out, slot.Gone(x.Name, err)
}

var errEnoughChanges = errors.New("session: as many changes as were asked for")

// changeBytes is the approximate memory of a result row, apart from its data.
const changeBytes = 128

// slotChanges implements pg_logical_slot_get_changes and its variants. The slot advances only if all rows fit in memory.
func (b *Backend) slotChanges(ctx context.Context, args arguments, consume, binary bool) (rows [][]any, err error) {
	if args[3] == nil {
		return nil, pgerr.New(pgerr.NullValueNotAllowed, "options array must not be null")
	}
	options, err := pluginOptions(args[3].([]*string))
	if err != nil {
		return nil, err
	}
	x, err := b.acquireSlot(ctx, args.text(0))
	if err != nil {
		return nil, err
	}
	defer b.node.Slots.Release(x.Name)
	var taken budget.Growth
	d, out, err := b.decoder(ctx, x, options, func(at kv.Position, xid kv.XID, data []byte) error {
		if !binary && (!utf8.Valid(data) || slices.Contains(data, 0)) { // a message may have any bytes
			return pgerr.New(pgerr.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\"").WithHint("Read the slot's binary changes.")
		}
		rows = append(rows, []any{int64(at), int64(uint32(xid)), string(data)})
		return taken.Add(len(data) + changeBytes)
	})
	if err != nil {
		return nil, err
	}
	if out.Binary() && !binary {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "logical decoding output plugin \"%s\" produces binary output, but function "+
			"\"pg_logical_slot_%s_changes(name,pg_lsn,integer,text[])\" expects textual data", x.Plugin, map[bool]string{true: "get", false: "peek"}[consume])
	}
	end, err := b.streamEnd()
	if err != nil {
		return nil, err
	}
	if args[1] != nil && args.position(1) != 0 {
		end = min(end, args.position(1))
	}
	d.Done = func(t *decode.Transaction) error {
		b.node.Slots.Decoded(x.Name, t.End-t.Start)
		if most, _ := args[2].(int64); most > 0 && int64(len(rows)) >= most {
			return errEnoughChanges
		}
		return nil
	}
	if err := d.Run(ctx, end); err != nil && err != errEnoughChanges {
		return nil, slot.Gone(x.Name, err)
	}
	if consume {
		return rows, b.node.Slots.Confirm(x.Name, d.Position())
	}
	return rows, nil
}

// slotRows implements pg_get_replication_slots.
func (b *Backend) slotRows() (rows [][]any) {
	end, _ := b.node.DB.Stream().Ends()
	for _, x := range b.node.Slots.List() {
		restart, status, safe := lsn(x.Position), "reserved", any(nil)
		if x.Lost {
			restart, status = nil, "lost"
		} else if most := setting.MaxSlotWALKeepSize.In(b.env); most >= 0 {
			safe = most<<20 - int64(end-x.Position)
		}
		rows = append(rows, []any{x.Name, x.Plugin, "logical", x.Database, x.Temporary, x.User != 0, nullIfZero(x.User), nil, nil, restart, lsn(x.Position), status, safe, false})
	}
	return rows
}

// SlotTimes returns the name, inactive_since and failover of each slot.
func (b *Backend) SlotTimes() (rows [][]any) {
	for _, x := range b.node.Slots.List() {
		row := []any{x.Name, nil, x.Failover}
		if x.User == 0 {
			row[1] = int64(x.Released)
		}
		rows = append(rows, row)
	}
	return rows
}

// pluginSession is the session as output plugins see it (decode.Session).
type pluginSession struct{ *Backend }

func (d pluginSession) Format() *format.Context           { return d.env.Format() }
func (d pluginSession) Encoding() *charset.Set            { return d.env.Encoding }
func (d pluginSession) Debug(message string, args ...any) { d.env.Debug(message, args...) }

func (d pluginSession) Latest() (catalog.Snapshot, error) {
	return d.node.Catalog.Latest(d.env.Database.OID)
}

func (d pluginSession) TypeName(c catalog.Snapshot, t *types.Type) string {
	elem := t
	if t.IsArray() {
		elem = t.Elem
	}
	if elem.Schema == types.PgCatalog {
		return format.TypeName(t, -1)
	}
	for _, schema := range d.env.SearchPath(c, true) {
		if found := c.TypeNamed(schema, elem.Name); found != nil && found.OID == elem.OID {
			return format.TypeName(t, -1)
		} else if found != nil {
			break
		}
	}
	return format.QuoteIdent(c.Schema(elem.Schema).Name) + "." + format.TypeName(t, -1)
}

func (d pluginSession) Condition(c catalog.Snapshot, table *desc.Relation, stored string) (func(decode.Row) (bool, error), error) {
	cols := bind.StoredColumns(table, c.Type)
	condition, err := d.env.Binder("", c).Running(stored, cols)
	if err != nil {
		return nil, err
	}
	layout := eval.Layout{}
	for i, col := range cols {
		layout[col.ID] = i
	}
	compiled, err := eval.Compile(condition, layout, &eval.Env{Env: &d.env.Eval})
	if err != nil {
		return nil, err
	}
	first := []int32{0}
	return func(row decode.Row) (bool, error) {
		v, err := compiled.Run(&vector.Batch{Cols: row, N: 1}, first)
		return err == nil && !v.Null(0) && vector.Of[bool](v)[v.Index(0)], err
	}, nil
}
