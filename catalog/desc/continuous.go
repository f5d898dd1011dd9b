package desc

import (
	"strconv"
	"strings"
)

// The storage parameters of continuous aggregates (decision 074).
const (
	BucketColumnParameter  = "datapunk.bucket_column"  // the number of the column that has the start of each bucket
	RealTimeParameter      = "datapunk.real_time"      // queries compute the buckets above the watermark
	DroppedRangesParameter = "datapunk.dropped_ranges" // the times whose source rows were dropped
	FollowParameter        = "datapunk.follow"         // whether commits are applied in the background
	TimeZoneParameter      = "datapunk.time_zone"      // in which the query runs, if not UTC
)

// HiddenBucketColumn is the name of the shadow column that has the buckets if the query does not select them.
const HiddenBucketColumn = "datapunk_bucket"

// FollowsCommits reports whether a continuous aggregate applies every commit in the background. Otherwise it changes
// only by a refresh. Release 0.5 stored "always" for some, which their worker replaces by "on".
func (r *Relation) FollowsCommits() bool {
	return r.parameterIs(FollowParameter, "on") || r.parameterIs(FollowParameter, "always")
}

// BucketColumn returns the value of BucketColumnParameter, or 0.
func (r *Relation) BucketColumn() int16 {
	if r.Kind != MatView {
		return 0
	}
	for _, option := range r.Options {
		if value, found := strings.CutPrefix(option, BucketColumnParameter+"="); found {
			n, _ := strconv.ParseInt(value, 10, 16)
			return int16(n)
		}
	}
	return 0
}

// RealTime returns the value of RealTimeParameter.
func (r *Relation) RealTime() bool {
	return r.BucketColumn() > 0 && r.parameterIs(RealTimeParameter, trueWords...)
}

// Windowed reports whether a relation is a continuous aggregate. With a bucket column, only an incremental view of an earlier release
// that awaits its conversion is not.
func (r *Relation) Windowed() bool { return r.BucketColumn() > 0 && r.Maintenance() == Manual }

// HasDroppedRanges reports whether a windowed aggregate may have buckets that its source cannot reproduce.
func (r *Relation) HasDroppedRanges() bool {
	for _, option := range r.Options {
		if strings.HasPrefix(option, DroppedRangesParameter+"=") {
			return r.Windowed()
		}
	}
	return false
}
