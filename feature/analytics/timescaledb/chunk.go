package timescaledb

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// chunkRanges lists the chunks of a hypertable or an aggregate with their bounds, as timestamps and as integers (null at an open
// end), and whether they are compressed.
func chunkRanges(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	r := c.Relation(types.OID(args.Int(0)))
	if r == nil {
		return nil, nil
	}
	for _, chunk := range chunksOf(c, r) {
		row := ext.Row{chunk.OID, nil, nil, nil, nil, isCompressed(chunk)}
		keys := partition.RangeWithin(c, chunk, r.OID)
		for k, n := range []int64{keys.First, keys.Last + 1} {
			switch {
			case n == math.MinInt64:
			case isInteger(keyType(r)):
				row[3+k] = n
			default:
				row[1+k] = string(datetime.AppendJSONTimestampTZ(nil, datetime.Timestamp(n*(&grid{t: keyType(r)}).unit()), datetime.FixedZone(0)))
			}
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// selection is the chunks of a hypertable, or the buckets of an aggregate, that lie entirely within some keys.
type selection struct {
	table   *desc.Relation
	keys    partition.Range
	bounded bool
	// created, if not nil, selects chunks by their creation time instead.
	created func(c catalog.Snapshot, part *desc.Relation) bool
}

// partitions returns those by time. With a hash dimension, the chunks are their partitions.
func (x selection) partitions(c catalog.Snapshot) (list []*desc.Relation) {
	for _, oid := range partition.Of(c, x.table).Ranges() {
		part := c.Relation(oid)
		if keys := partition.RangeOf(keyType(x.table), part.Bound); x.keys.First <= keys.First && keys.Last <= x.keys.Last && (x.created == nil || x.created(c, part)) {
			list = append(list, part)
		}
	}
	return list
}

func chunkNames(c catalog.Snapshot, parts []*desc.Relation) (names []ext.Row) {
	for _, part := range parts {
		for _, chunk := range partition.Under(c, part).Leaves {
			names = append(names, ext.Row{ext.QualifiedName(c, chunk)})
		}
	}
	return names
}

// createdWithin returns the test for created_before and created_after, either of which may be null. With a hash dimension,
// all chunks of a time range must pass it.
func createdWithin(s ext.Session, c catalog.Snapshot, bounds []*vector.Vector) (func(catalog.Snapshot, *desc.Relation) bool, error) {
	if err := ext.CheckMigrated(c, extension); err != nil {
		return nil, err
	}
	times := []int64{math.MaxInt64, math.MinInt64}
	for i, v := range bounds {
		var err error
		if v.Null(0) {
			continue
		} else if times[i], err = cutoff(s, v, types.Timestamptz); err != nil {
			return nil, err
		}
	}
	if times[0] <= times[1] {
		return nil, invalid("invalid time range").WithHint("created_before must be later than created_after.")
	}
	rows, err := s.System("SELECT _timescaledb_functions.upgraded_at()")
	if err != nil {
		return nil, err
	}
	return func(c catalog.Snapshot, part *desc.Relation) bool {
		for _, chunk := range partition.Under(c, part).Leaves {
			at := rows[0][0].(time.Time)
			if micros, err := strconv.ParseInt(partition.Parameter(chunk.Options, partition.CreatedParameter), 10, 64); err == nil {
				at = time.UnixMicro(micros)
			}
			if key := int64(datetime.TimestampOf(at)); key <= times[1] || times[0] <= key {
				return false
			}
		}
		return true
	}, nil
}

// withCutoffs makes the kernel of a function (relation, older_than, newer_than, …, created_before, created_after).
func withCutoffs(fn func(ext.Session, catalog.Snapshot, selection, ext.Row) ([]ext.Row, error)) function.SetKernel {
	return func(call *function.Call, args []*vector.Vector) (function.Rows, error) {
		return ext.SetFunction(func(s ext.Session, row ext.Row) ([]ext.Row, error) {
			r, c, err := timeSeries(s, row.Text(0))
			if err != nil {
				return nil, err
			}
			t, err := timeType(s, c, r)
			if err != nil {
				return nil, err
			}
			x := selection{table: r, keys: partition.AllKeys, bounded: row[1] != nil || row[2] != nil}
			switch last := len(row) - 1; {
			case row[last-1] == nil && row[last] == nil:
			case x.bounded:
				return nil, invalid("cannot specify \"older_than\" or \"newer_than\" together with \"created_before\" or \"created_after\"")
			case isAggregate(r):
				return nil, pgerr.Unsupported("created_before or created_after for a continuous aggregate")
			default:
				x.bounded = true
				x.created, err = createdWithin(s, c, args[last-1:])
			}
			if row[1] != nil {
				x.keys.Last, err = cutoff(s, args[1], t)
				x.keys.Last = max(x.keys.Last, math.MinInt64+1) - 1
			}
			if row[2] != nil && err == nil {
				x.keys.First, err = cutoff(s, args[2], t)
				if t == types.Date && afterMidnight(s.Env(), args[2]) {
					x.keys.First++
				}
			}
			if err != nil {
				return nil, err
			}
			if x.keys.First > x.keys.Last {
				return nil, invalid("invalid time range").WithHint("older_than must be later than newer_than.")
			}
			return fn(s, c, x, row)
		}).Set(call, args)
	}
}

// cutoff converts a time, or an interval before now, to a key.
func cutoff(s ext.Session, v *vector.Vector, key *types.Type) (n int64, err error) {
	if v.Type != types.IntervalType || !isTime(key) {
		return timeAs(s.Env(), v, 0, key)
	}
	age := intervalAt(v, 0)
	// JSON has the ISO form under every DateStyle.
	rows, err := s.System("SELECT to_json(now() - (make_interval(0, $1::int, 0, $2::int) + $3 * interval '1 microsecond')) #>> '{}'", age.Months, age.Days, age.Micros)
	if err != nil {
		return 0, err
	}
	out := vector.New(key, 1)
	err = ext.SetValue(s.Env().Format, out, 0, rows[0][0])
	return partition.Integer(out, 0), err
}

// showChunks keeps retention from dropping the chunks before the caller has used them.
func showChunks(s ext.Session, c catalog.Snapshot, x selection, _ ext.Row) ([]ext.Row, error) {
	if isAggregate(x.table) {
		return showBuckets(s, c, x)
	}
	lock := safesql.Format("LOCK TABLE ONLY %s IN ACCESS SHARE MODE", ext.RelationName(c, x.table)).String()
	err := s.As(desc.Superuser, func() error { return run(s, lock) })
	if err == nil {
		x.table, c, err = hypertable(s, fmt.Sprint(uint32(x.table.OID)))
	}
	if err != nil {
		return nil, err
	}
	timeout, err := s.System("SELECT current_setting('lock_timeout')::interval")
	if err != nil {
		return nil, err
	}
	parts := x.partitions(c)
	for _, part := range parts {
		if err := s.Store().LockRelation(s.Context(), existenceLock(s, part), kv.AccessShare, kv.Wait{Timeout: timeout[0][0].(time.Duration).Milliseconds()}); err != nil {
			return nil, err
		}
	}
	if c, err = s.Catalog(); err != nil {
		return nil, err
	}
	return chunkNames(c, slices.DeleteFunc(parts, func(r *desc.Relation) bool { return c.Relation(r.OID) == nil })), nil
}

func dropChunks(s ext.Session, c catalog.Snapshot, x selection, args ext.Row) (names []ext.Row, err error) {
	if !x.bounded {
		return nil, invalid("invalid time range for dropping chunks").WithHint("Pass older_than, newer_than, created_before or created_after.")
	}
	if isAggregate(x.table) {
		return dropBuckets(s, c, x)
	}
	if names, err = dropPartitions(s, x.table.OID, x.partitions); err != nil {
		return nil, err
	}
	for i := 0; i < len(names) && args.Bool(3); i++ {
		notice(s, "dropping chunk %s", names[i].Text(0))
	}
	return names, nil
}

// dropPartitions drops some partitions of a hypertable, and returns the names of their chunks. It blocks only the users of those.
func dropPartitions(s ext.Session, oid types.OID, selected func(catalog.Snapshot) []*desc.Relation) (names []ext.Row, _ error) {
	var table *desc.Relation
	var c catalog.Snapshot
	reload := func() (err error) {
		if table, c, err = hypertable(s, fmt.Sprint(uint32(oid))); err != nil {
			return err
		}
		return privilege.Relation(table).Owned(c, s.User().OID)
	}
	if err := reload(); err != nil || len(selected(c)) == 0 { // most runs of a policy need no lock
		return nil, err
	}
	err := withLocks(s, func(l *locker) error {
		if err := reload(); err != nil {
			return err
		} else if err := followAll(s, c, table); err != nil { // a refresh locks its log before the chunks, too
			return err
		} else if err := l.lock(relationLock(s, table), ddl.RemovalMode(c, table)); err != nil {
			return err
		} else if err := reload(); err != nil {
			return err
		}
		parts := selected(c)
		for _, part := range parts {
			if err := l.lockChunk(part); err != nil {
				return err
			}
		}
		if err := reload(); err != nil {
			return err
		} else if err := followAll(s, c, table); err != nil {
			return err
		}
		x, err := l.lockDescriptors(table)
		if err != nil {
			return err
		}
		names = chunkNames(c, parts)
		for _, part := range parts {
			if err := x.ReleasePartition(part.OID); err != nil {
				return err
			} else if err := run(s, safesql.Format("DROP TABLE %s", ext.RelationName(c, c.Relation(part.OID))).String()); err != nil {
				return err
			}
		}
		return nil
	})
	return names, err
}

// dropChunk is drop_chunk(chunk).
func dropChunk(s ext.Session, args ext.Row) (any, error) {
	chunk, c, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	table := hypertableOf(c, chunk)
	if table == nil || table == chunk {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a chunk", chunk.Name)
	}
	names, err := dropPartitions(s, table.OID, func(c catalog.Snapshot) []*desc.Relation {
		if now := c.Relation(chunk.OID); now != nil && now.Bound != nil {
			return []*desc.Relation{now}
		}
		return nil
	})
	return names != nil, err
}

// followOwner gives the chunks of a hypertable to its new owner.
func followOwner(s ext.Session, c catalog.Snapshot, before, after *desc.Relation) error {
	if before.Owner == after.Owner || !partition.Automatic(after) {
		return nil
	}
	for _, chunk := range partition.Under(c, after).All[1:] {
		if chunk.Owner != before.Owner {
			continue
		}
		if err := run(s, safesql.Format("ALTER TABLE %s OWNER TO %s", ext.RelationName(c, chunk), safesql.Ident(c.Role(after.Owner).Name)).String()); err != nil {
			return err
		}
	}
	_, err := s.System(`UPDATE _timescaledb_config.bgw_job SET owner = $1::oid WHERE relation::oid = $2::oid AND owner::oid = $3::oid
		AND proc_schema = '_timescaledb_functions'`, after.Owner, after.OID, before.Owner)
	return err
}
