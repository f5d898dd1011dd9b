package timescaledb

import (
	"encoding/json"
	"math"

	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/types"
)

// importState is import_state(aggregate, invalid, source_chunks), which takes over TimescaleDB's view of an aggregate whose buckets
// have been inserted. invalid has the first and last time of each range in its logs, and source_chunks the start and end of each chunk
// that the aggregate's source has there.
func importState(s ext.Session, args ext.Row) (any, error) {
	view, c, err := ext.Relation(s, args.Text(0))
	if err != nil {
		return nil, err
	} else if err := privilege.Relation(view).Owned(c, s.User().OID); err != nil {
		return nil, err
	} else if _, _, err := maintainable(s, view.OID); err != nil {
		return nil, err
	} else if !view.Windowed() || view.View.Empty {
		return nil, invalid("\"%s\" is not a populated continuous aggregate", view.Name)
	}
	return nil, withRefresher(s, view.OID, func(r *refresher) error {
		logged, err := importedRanges(args.Text(1), r.grid.t, 0)
		if err != nil {
			return err
		}
		chunks, err := importedRanges(args.Text(2), r.grid.t, 1)
		if err != nil {
			return err
		}
		gaps := allTimes.Minus(chunks)
		stored, err := r.stored(r.outward(gaps))
		if err != nil {
			return err
		}
		// TimescaleDB logs the range of a chunk that it drops. Other gaps within a bucket, such as the future of the newest, never had rows.
		lost := stored.Minus(r.outward(chunks)).Union(stored.Intersect(gaps).Intersect(logged)...)
		r.state.Invalid = r.outward(logged.Minus(lost))
		r.state.Covered, r.state.Due, r.state.Held = allTimes.Minus(r.state.Invalid), nil, nil
		return r.addDropped(s, lost...)
	})
}

// importedRanges converts a JSON array of pairs of TimescaleDB's times. The second of a pair lies beyond the range by past.
func importedRanges(text string, t *types.Type, past int64) (ranges partition.Ranges, _ error) {
	var pairs [][]int64
	if err := json.Unmarshal([]byte(text), &pairs); err != nil {
		return nil, invalid("invalid list of ranges: %v", err)
	}
	for _, pair := range pairs {
		if len(pair) != 2 {
			return nil, invalid("a range must have two times")
		}
		if pair[1] != math.MaxInt64 && pair[1] != math.MinInt64 {
			pair[1] -= past
		}
		if pair[0] <= pair[1] {
			ranges = append(ranges, partition.Range{First: importedKey(pair[0], t), Last: importedKey(pair[1], t)})
		}
	}
	return ranges.Union(), nil
}

// importedKey converts an integer, or microseconds since 1970. The ends of the type's range become open.
func importedKey(time int64, t *types.Type) int64 {
	const unixEpoch = -10957 * day
	if !isInteger(t) && time != math.MaxInt64 {
		if time = max(time, math.MinInt64-unixEpoch+day) + unixEpoch; t == types.Date {
			time = (time - (time%day+day)%day) / day
		}
	}
	switch least, greatest := partition.Limits(t); {
	case time <= least:
		return math.MinInt64
	case time >= greatest:
		return math.MaxInt64
	}
	return time
}
