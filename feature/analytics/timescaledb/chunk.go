package timescaledb

import (
	"fmt"
	"math"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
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
}

// partitions returns those by time. With a hash dimension, the chunks are their partitions.
func (x selection) partitions(c catalog.Snapshot) (list []*desc.Relation) {
	for _, oid := range partition.Of(c, x.table).Ranges() {
		if keys := partition.RangeOf(keyType(x.table), c.Relation(oid).Bound); x.keys.First <= keys.First && keys.Last <= x.keys.Last {
			list = append(list, c.Relation(oid))
		}
	}
	return list
}

func (x selection) chunks(c catalog.Snapshot) (names []ext.Row) {
	for _, part := range x.partitions(c) {
		for _, chunk := range partition.Under(c, part).Leaves {
			names = append(names, ext.Row{ext.QualifiedName(c, chunk)})
		}
	}
	return names
}

// withCutoffs makes the kernel of a function (relation, older_than, newer_than, …, created_before, created_after).
func withCutoffs(fn func(ext.Session, catalog.Snapshot, selection, ext.Row) ([]ext.Row, error)) function.SetKernel {
	return func(call *function.Call, args []*vector.Vector) (function.Rows, error) {
		return ext.SetFunction(func(s ext.Session, row ext.Row) ([]ext.Row, error) {
			if row[len(row)-2] != nil || row[len(row)-1] != nil {
				return nil, pgerr.Unsupported("selecting chunks by created_before or created_after")
			}
			r, c, err := timeSeries(s, row.Text(0))
			if err != nil {
				return nil, err
			}
			t, err := timeType(s, c, r)
			if err != nil {
				return nil, err
			}
			x := selection{r, partition.AllKeys, row[1] != nil || row[2] != nil}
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

// showChunks locks the hypertable, so that retention cannot drop the chunks before the caller has used them.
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
	return x.chunks(c), nil
}

func dropChunks(s ext.Session, c catalog.Snapshot, x selection, args ext.Row) (names []ext.Row, err error) {
	if !x.bounded {
		return nil, invalid("invalid time range for dropping chunks").WithHint("Pass older_than or newer_than.")
	}
	if isAggregate(x.table) {
		return dropBuckets(s, c, x)
	}
	if len(x.partitions(c)) == 0 { // most runs of a policy need no lock
		return nil, privilege.Relation(x.table).Owned(c, s.User().OID)
	}
	if x.table, c, err = lockOwned(s, c, x.table); err != nil {
		return nil, err
	}
	if err := followAll(s, c, x.table); err != nil {
		return nil, err
	}
	names = x.chunks(c)
	for i := 0; i < len(names) && args.Bool(3); i++ {
		notice(s, "dropping chunk %s", names[i].Text(0))
	}
	for _, part := range x.partitions(c) {
		chunk := ext.RelationName(c, part).String()
		steps := []string{"ALTER TABLE " + ext.QualifiedName(c, x.table) + " DETACH PARTITION " + chunk, "DROP TABLE " + chunk}
		if len(x.table.References) == 0 { // otherwise DETACH checks that no row is referenced
			steps = steps[1:]
		}
		if err := run(s, steps...); err != nil {
			return nil, err
		}
	}
	return names, nil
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
