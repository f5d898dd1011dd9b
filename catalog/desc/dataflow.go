package desc

import (
	"slices"
	"strings"

	"datapunk/types"
)

// Dataflow describes the state of an incremental materialized view. The state is a relation of StateKind in pg_toast, so that it
// is copied, branched and dropped like any storage, but neither dumped nor readable.
type Dataflow struct {
	// Log marks the invalidation log of a windowed aggregate, which has no circuit.
	Log         bool      `json:"log,omitempty"`
	View        types.OID `json:"view"`
	Feeds       []Feed    `json:"feeds,omitempty"`
	Fingerprint string    `json:"fingerprint"`
	Deferred    bool      `json:"deferred,omitempty"`
	// RetainsStates is set once the state has partial aggregates in place of the rows of dropped partitions.
	RetainsStates bool `json:"retains_states,omitempty"`
}

// Feed is one reference of the view's query to a table.
type Feed struct {
	Table   types.OID `json:"table"`
	Only    bool      `json:"only,omitempty"`
	Columns []int16   `json:"columns,omitempty"`
}

// The storage parameters of incremental views.
const (
	IncrementalParameter = "datapunk.incremental"
	KeepDroppedParameter = "datapunk.keep_dropped"
)

// Maintenance says when a materialized view is brought up to date.
type Maintenance uint8

// The kinds of maintenance.
const (
	Manual Maintenance = iota
	Immediate
	Deferred
)

// Maintenance returns the meaning of IncrementalParameter.
func (r *Relation) Maintenance() Maintenance {
	switch {
	case r.parameterIs(IncrementalParameter, "deferred"):
		return Deferred
	case r.parameterIs(IncrementalParameter, trueWords...):
		return Immediate
	}
	return Manual
}

// KeepsDropped returns the value of KeepDroppedParameter.
func (r *Relation) KeepsDropped() bool { return r.parameterIs(KeepDroppedParameter, trueWords...) }

var trueWords = []string{"on", "true", "yes", "1"}

func (r *Relation) parameterIs(name string, values ...string) bool {
	return slices.ContainsFunc(r.Options, func(option string) bool {
		key, value, _ := strings.Cut(option, "=")
		return key == name && slices.Contains(values, strings.ToLower(value))
	})
}
