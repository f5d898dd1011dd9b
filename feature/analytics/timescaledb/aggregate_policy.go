package timescaledb

import (
	"encoding/json"
	"math"

	"datapunk/catalog"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/types"
)

// hasStart reports whether the configuration of a refresh policy has a start.
func hasStart(config string) bool {
	var settings map[string]any
	return json.Unmarshal([]byte(config), &settings) == nil && settings["start_offset"] != nil
}

// policyWindow returns the buckets between two offsets, which are null at an open end.
func policyWindow(s ext.Session, c catalog.Snapshot, a *aggregate, start, end any) (times partition.Range, err error) {
	times = partition.AllKeys
	if offset, ok := start.(string); ok {
		times.First, err = keyAtAge(s, c, a.view, offset)
	}
	if offset, ok := end.(string); ok && err == nil {
		times.Last, err = keyAtAge(s, c, a.view, offset)
		times.Last = max(times.Last, math.MinInt64+1) - 1
	}
	return times, err
}

// beginRefreshPolicy(view, start_offset, end_offset) validates a new policy, and stops the aggregate from following every commit.
func beginRefreshPolicy(s ext.Session, args ext.Row) (any, error) {
	view, c, err := maintainable(s, types.OID(args.Int(0)))
	if err != nil {
		return nil, err
	} else if !hasBuckets(s, c, view) {
		if args[1] != nil {
			err = refuseWindow(s, c, view)
		}
		return nil, err
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return nil, err
	}
	times, err := policyWindow(s, c, a, args[1], args[2])
	if err != nil {
		return nil, err
	}
	// A window of two buckets has a whole one at any time. Days and months vary in length, so the shortest count.
	width := float64(a.grid.width) + float64(a.grid.months)*28*day/float64(a.grid.unit())
	if a.grid.months == 0 && a.grid.width*a.grid.unit() >= day && isTime(a.grid.t) {
		width *= 23.0 / 24
	}
	if args[1] != nil && args[2] != nil && times.First > a.grid.least && float64(times.Last)-float64(times.First)+1 < 2*width {
		return nil, invalid("policy refresh window too small").WithDetail("The start and end offsets must cover at least two buckets.")
	}
	return nil, manage(s, view.OID)
}

// runRefreshPolicy(view, start_offset, end_offset) refreshes the window of a policy. With the further arguments (config, rest) it
// refreshes one batch, and returns the rest of the window for the next call, or null.
func runRefreshPolicy(s ext.Session, args ext.Row) (any, error) {
	view, c, err := maintainable(s, types.OID(args.Int(0)))
	if err != nil {
		return nil, err
	} else if !hasBuckets(s, c, view) {
		if args[1] != nil { // an earlier release accepted the policy
			return nil, refuseWindow(s, c, view)
		}
		return nil, catchUp(s, c, view, false)
	} else if err := manage(s, view.OID); err != nil { // a merge may have brought the policy alone
		return nil, err
	}
	a, err := aggregateOf(s, c, view)
	if err != nil {
		return nil, err
	}
	times, err := policyWindow(s, c, a, args[1], args[2])
	if err != nil {
		return nil, err
	}
	o, window := refreshOptions{}, a.inward(times)
	if len(args) > 3 {
		if o, err = parseBatching(args.Text(3)); err != nil {
			return nil, err
		} else if rest, ok := partition.ParseRanges(args.Text(4)); ok && rest != nil {
			window = window.Intersect(rest)
		}
		o.MaxBatches = 1
	}
	rest, err := refreshWindow(s, view.OID, window, o)
	return ext.NullIf(rest.String(), ""), err
}
