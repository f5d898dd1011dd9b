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
)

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

// Windowed reports whether a relation is a continuous aggregate whose buckets are recomputed from an invalidation log.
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
