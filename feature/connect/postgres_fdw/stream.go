package postgres_fdw

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/kv"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/safesql"
)

// stream reads the changes of a replication slot, and watches the definitions of their tables.
type stream struct {
	*connection
	side    *connection // for queries while the first connection streams
	host    ext.Host
	request fdw.ChangeRequest // with the latest states

	tables    []*followed
	owners    map[types.OID][]int // the tables to which a relation belongs
	states    map[int]string      // that have changed since the last batch
	counted   map[[2]int]int64    // rows of evidence, by table and partition
	nextCheck time.Time
	checksum  string      // of the catalog, see checkIfAltered
	checked   kv.Position // the last position before which that was called
	migrating bool        // the columns of a table have changed, so the batch has to end
	postponed *int64      // the line of the current message, if it is a change that has to follow that batch

	position, acknowledged kv.Position
	until                  kv.Position // or 0
	feed
}

func parseLSN(text string) (kv.Position, error) {
	var high, low uint32
	if _, err := fmt.Sscanf(text, "%X/%X\n", &high, &low); err != nil {
		return 0, connector.BadPosition(text, "an LSN")
	}
	return kv.Position(high)<<32 | kv.Position(low), nil
}

// Changes implements fdw.ChangeSource.
func (wrapper) Changes(env *function.Env, r fdw.ChangeRequest) (_ fdw.Stream, err error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	r.Tables = slices.Clone(r.Tables)
	x := &stream{host: s.Host(), request: r, states: map[int]string{}, counted: map[[2]int]int64{}, feed: feed{relations: map[types.OID]*relation{}}}
	x.tables = make([]*followed, len(r.Tables))
	if x.position, err = parseLSN(r.Position); err == nil && r.Until != "" {
		x.until, err = parseLSN(r.Until)
	}
	if x.acknowledged, x.checked = x.position, x.position; err != nil {
		return nil, err
	}
	if x.side, err = dialSource(env, r, false); err != nil {
		return nil, err
	}
	if x.connection, err = dialSource(env, r, true); err != nil {
		x.side.Close()
		return nil, err
	}
	checkHistory := func(context.Context) error { return x.checkHistory(env) }
	for _, step := range []func(context.Context) error{x.checkSlot, checkHistory, x.checkTables, x.trimPublication, x.startFeed} {
		if err := step(env.Context); err != nil {
			x.Close()
			return nil, err
		}
	}
	return x, nil
}

// Close implements fdw.Stream.
func (x *stream) Close() {
	x.side.Close()
	x.connection.Close()
}

// checkSlot is needed because START_REPLICATION silently skips to a slot that is further. It also waits a moment for the sender of
// the previous stream to end.
func (x *stream) checkSlot(ctx context.Context) error {
	pauses := retry.Policy{First: 10 * time.Millisecond, Max: 2 * time.Second}
	for n := 0; ; n++ {
		active, err := x.side.row(ctx, 1, fmt.Sprintf(`SELECT bool_or(active) FROM pg_replication_slots, pg_publication
			WHERE slot_name = %[1]s AND confirmed_flush_lsn <= '%[2]v' AND wal_status IS DISTINCT FROM 'lost' AND pubname = %[1]s`,
			ext.QuoteLiteral(x.request.Consumer), x.position))
		if err != nil || active[0] == "" {
			return cmp.Or[error](err, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the slot and publication \"%s\" no longer have the changes after %v",
				x.request.Consumer, x.position).WithHint("Copy the tables again with datapunk.resync_pipeline."))
		} else if pause := pauses.Limit(n); active[0] == "f" || pause == pauses.Max || !x.host.Sleep(ctx, pause) {
			return nil
		}
	}
}

// trimPublication removes the tables that are no longer followed. It also has partitions published as themselves, since otherwise
// PostgreSQL does not send their truncation.
func (x *stream) trimPublication(ctx context.Context) error {
	name := x.request.Consumer
	row, err := x.side.row(ctx, 2, fmt.Sprintf(`SELECT pubviaroot, (SELECT string_agg('ONLY ' || prrelid::regclass::text, ', ') FROM pg_publication_rel
		WHERE prpubid = p.oid AND prrelid NOT IN (%s)) FROM pg_publication p WHERE pubname = %s`, oidList(x.tables), ext.QuoteLiteral(name)))
	if err == nil && row[0] == "t" {
		err = x.side.Exec(ctx, "ALTER PUBLICATION "+ext.QuoteName(name)+" SET (publish_via_partition_root = false)")
	}
	if err == nil && row[1] != "" {
		_, err = x.side.query(ctx, "ALTER PUBLICATION "+ext.QuoteName(name)+" DROP TABLE "+row[1])
	}
	return err
}

// checkInterval is the least time between two checks of the tables. They take at most a twentieth of the time.
const checkInterval = 2 * time.Second

// checkTables checks all tables.
func (x *stream) checkTables(ctx context.Context) error {
	start, all := x.host.Now(), make([]int, len(x.tables))
	for i := range all {
		all[i] = i
	}
	err := x.check(ctx, all)
	x.nextCheck = start.Add(max(checkInterval, 20*x.host.Now().Sub(start)))
	return err
}

// checksumSQL is much cheaper than definitionsSQL, and changes with all DDL that can change values.
const checksumSQL = `SELECT concat_ws(' ',
	(SELECT sum(hashtext(concat_ws(' ', oid, relfilenode, relname, relnamespace, relispartition))) FROM pg_class WHERE oid IN (%[1]s)),
	(SELECT sum(hashtext(concat_ws(' ', attrelid, attnum, attname, atttypid, atttypmod))) FROM pg_attribute WHERE attrelid IN (%[2]s) AND attnum > 0),
	(SELECT sum(inhrelid::int8) FROM pg_inherits WHERE inhparent IN (%[1]s)),
	(SELECT sum(hashtext(concat_ws(' ', oid, enumlabel))) FROM pg_enum))`

// checkIfAltered checks all tables if a checksum of their catalog has changed.
func (x *stream) checkIfAltered(ctx context.Context) error {
	relations := safesql.Map(slices.Sorted(maps.Keys(x.owners)), func(oid types.OID) safesql.SQL { return safesql.Int(int64(oid)) })
	row, err := x.side.row(ctx, 1, fmt.Sprintf(checksumSQL, safesql.Join(append(relations, safesql.Int(0)), ", "), oidList(x.tables)))
	if err != nil || row[0] == x.checksum {
		return err
	}
	x.checksum = row[0]
	return x.checkTables(ctx)
}

// checkBeforeCommit keeps a transaction from committing without its migration of a table that has no rows in the log. Up to a
// snapshot, whose locks keep the catalog as it is, the first check is enough.
func (x *stream) checkBeforeCommit(ctx context.Context) error {
	if x.position == x.checked || x.until != 0 {
		return nil
	}
	if x.current.Commit >= x.checked {
		if err := x.awaitVisible(ctx, true); err != nil {
			return err
		}
	}
	x.checked = x.position
	return x.checkIfAltered(ctx)
}

// check reads the definitions of some tables, and compares them with their states.
func (x *stream) check(ctx context.Context, indexes []int) error {
	r := x.request
	r.Tables = nil
	for _, i := range indexes {
		r.Tables = append(r.Tables, x.request.Tables[i])
	}
	definitions, err := x.side.definitions(ctx, r)
	var recopy *connector.Recopy // of all tables, since a migration often rewrites several
	for k := 0; err == nil && k < len(indexes); k++ {
		err = x.update(ctx, indexes[k], definitions[k])
		if one, ok := errors.AsType[*connector.Recopy](err); ok {
			recopy, err = cmp.Or(recopy, &connector.Recopy{Drift: one.Drift}), nil
			recopy.Tables = append(recopy.Tables, one.Tables...)
		}
	}
	if err != nil {
		return err
	} else if recopy != nil {
		return recopy
	}
	x.owners = map[types.OID][]int{}
	for i, t := range x.tables {
		for _, l := range t.Leaves {
			x.owners[l.OID] = append(x.owners[l.OID], i)
		}
		if t.Kind == "p" {
			x.owners[t.OID] = append(x.owners[t.OID], i)
		}
	}
	for _, i := range indexes {
		x.noteStrangers(x.tables[i])
		x.remember(x.tables[i])
	}
	return nil
}

// update takes a table's definition from the catalog.
func (x *stream) update(ctx context.Context, index int, now definition) error {
	request := x.request.Tables[index]
	t := newFollowed(index, request, now)
	var old definition
	if json.Unmarshal([]byte(request.State), &old) != nil { // there is none
		old = now
	}
	switch {
	case request.Skip:
		x.tables[index] = t
		return nil
	case old.Dropped:
		x.tables[index] = newFollowed(index, request, old)
		return nil
	case now.OID == 0 && old.OID != 0:
		t.definition, t.pending = old, &pendingShape{dropped: true}
	default:
		t.Strangers = old.Strangers
		if err := t.compare(ctx, x.side, &old); err != nil {
			return err
		} else if err := t.checkUsable(); err != nil { // it waits for its copy until it is usable again
			return &connector.Recopy{Tables: []int{index}, Drift: pgerr.Of(err)}
		}
		t.holdBack(&old)
	}
	if err := x.locatePending(ctx, t); err != nil {
		return err
	}
	x.migrating = x.migrating || !reflect.DeepEqual(t.Columns, old.Columns)
	x.replace(t.redeclared(request.Table))
	return nil
}

// replace installs a table. Its records keep their description if that is unchanged, since a new one ends a run of them.
func (x *stream) replace(t *followed) {
	if last := x.tables[t.table.Index]; last != nil && reflect.DeepEqual(last.table, t.table) {
		t.table = last.table
	}
	x.tables[t.table.Index] = t
	x.remember(t)
}

// remember has a table's definition stored with the next position.
func (x *stream) remember(t *followed) {
	if i, state := t.table.Index, t.encode(); state != x.request.Tables[i].State && !x.request.Tables[i].Skip {
		x.request.Tables[i].State, x.states[i] = state, state
	}
}

// noteStrangers lets a partitioned table tell a removed table's changes from those of a partition that has come and gone.
func (x *stream) noteStrangers(t *followed) {
	if t.Kind != "p" {
		return
	}
	for oid, owners := range x.owners {
		if !slices.Contains(owners, t.table.Index) {
			t.Strangers = append(t.Strangers, oid)
		}
	}
	slices.Sort(t.Strangers)
	t.Strangers = slices.Compact(t.Strangers)
}
