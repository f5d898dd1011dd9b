package timescaledb

import (
	"math"

	"datapunk/catalog/partition"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// buckets is the result of gapfillSeries.
type buckets struct {
	grid
	at, end int64 // the empty buckets that remain
	own     int64
	ownNull bool
	pending bool // own is still to come
}

// gapfillSeries returns the bucket of a grouped row and the empty ones up to the next row, and for the first row also those before it.
// Its arguments are: the bucket, the previous and next one, the row count (null without any input), width, zone, and the bounds.
func gapfillSeries(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	own, previous, next := args[0], args[1], args[2]
	if args[4].Null(0) {
		return nil, invalid("invalid time_bucket_gapfill argument: bucket_width cannot be NULL")
	}
	g, err := newGrid(c.Return, args[4], args[5:6], 0)
	if err != nil {
		return nil, err
	}
	b := &buckets{grid: g, own: partition.Integer(own, 0), ownNull: own.Null(0), pending: !args[3].Null(0)}
	if b.at, b.end, err = gapfillRange(c, args[6:]); err != nil {
		return nil, err
	}
	if !g.finite(b.at) || !g.finite(b.end-1) {
		return nil, invalid("invalid time_bucket_gapfill argument: start and finish must be finite")
	}
	if b.at, err = g.bucket(b.at); err != nil {
		return nil, err
	}
	if b.ownNull { // it sorts last
		b.own = math.MaxInt64
	}
	if !previous.Null(0) {
		b.at = max(b.at, b.own)
	}
	if !next.Null(0) {
		b.end = min(b.end, partition.Integer(next, 0))
	}
	return b, nil
}

// gapfillRange evaluates the result of gapfill.bounds. Explicit arguments override the conditions.
func gapfillRange(c *function.Call, pairs []*vector.Vector) (start, finish int64, err error) {
	start, finish = math.MinInt64, math.MaxInt64
	for k := 0; k < len(pairs); k += 2 {
		op, v := pairs[k].String(0), pairs[k+1]
		lower := op[0] == '>'
		if v.Null(0) || k >= 4 && (lower && !pairs[1].Null(0) || !lower && !pairs[3].Null(0)) {
			continue
		}
		n, err := timeAs(c.Env, v, 0, c.Return)
		if err != nil {
			return 0, 0, err
		}
		past := op == ">" || op == "<="
		if c.Return == types.Date && !past { // a timestamp has been rounded down
			past = afterMidnight(c.Env, v)
		}
		if past && n < math.MaxInt64 {
			n++
		}
		if lower {
			start = max(start, n)
		} else {
			finish = min(finish, n)
		}
	}
	missing := "start"
	if start != math.MinInt64 {
		if missing = "finish"; finish != math.MaxInt64 {
			return start, finish, nil
		}
	}
	return 0, 0, invalid("missing time_bucket_gapfill argument: could not infer %s from WHERE clause", missing).
		WithHint("Pass a finite start and finish, or compare the time column with them in WHERE.")
}

func (b *buckets) Next(out []*vector.Vector, limit int) (n int, err error) {
	for ; n < limit && err == nil && (b.pending || b.at < b.end); n++ {
		value := b.at
		if b.pending && (b.own <= b.at || b.at >= b.end) {
			if value, b.pending = b.own, false; b.ownNull {
				out[0].SetNull(n)
				continue
			}
		}
		if partition.SetInteger(out[0], n, value); value == b.at {
			b.at, err = b.after(b.at)
		}
	}
	return n, err
}
