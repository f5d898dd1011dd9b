package timescaledb

import (
	"encoding/json"
	"math"

	"datapunk/catalog/partition"
)

// refreshOptions are those of a call or a policy. Without any, the whole window is one batch.
type refreshOptions struct {
	BucketsPerBatch *int32 `json:"buckets_per_batch"`
	MaxBatches      int32  `json:"max_batches_per_execution"`
	NewestFirst     *bool  `json:"refresh_newest_first"`

	force, verbose bool
}

// parseBatching reads the options from a JSON object, or from "".
func parseBatching(text string) (o refreshOptions, _ error) {
	const usualBatch = 10
	if err := json.Unmarshal([]byte(text), &o); text != "" && err != nil {
		return o, invalid("invalid options for a refresh").
			WithDetail("buckets_per_batch and max_batches_per_execution are integers, and refresh_newest_first is a Boolean.")
	} else if o.BucketsPerBatch != nil && *o.BucketsPerBatch < 0 {
		return o, invalid("invalid buckets per batch")
	} else if o.MaxBatches < 0 {
		return o, invalid("invalid max batches per execution")
	}
	if o.BucketsPerBatch == nil && (o.MaxBatches > 0 || o.NewestFirst != nil) {
		o.BucketsPerBatch = new(int32(usualBatch))
	}
	return o, nil
}

// nextBatch returns the part of a window, at one of its ends, that has the next buckets to compute.
func (r *refresher) nextBatch(window partition.Ranges, o refreshOptions) partition.Ranges {
	work := window.Intersect(r.outward(r.rawTimes(r.s, r.c)))
	if !o.force {
		work = work.Intersect(r.state.Invalid)
	}
	if o.BucketsPerBatch == nil || *o.BucketsPerBatch == 0 || work == nil || work[0].First == math.MinInt64 || work[len(work)-1].Last == math.MaxInt64 {
		return window
	}
	batch := partition.AllKeys
	for n := int32(0); n < *o.BucketsPerBatch && work != nil && r.s.Context().Err() == nil; n++ {
		if o.NewestFirst == nil || *o.NewestFirst {
			batch.First = r.start(work[len(work)-1].Last)
		} else {
			batch.Last = r.end(work[0].First)
		}
		work = work.Minus(partition.Ranges{batch})
	}
	if work == nil {
		return window
	}
	return window.Intersect(partition.Ranges{batch})
}
