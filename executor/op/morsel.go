package op

import (
	"encoding/binary"
	"maps"

	"datapunk/executor/hash"
	"datapunk/executor/tally"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// Splittable is an operator whose output workers can produce in parallel, morsel by morsel: a scan, or a pipeline of
// operators above one.
type Splittable interface {
	Operator
	// Split divides the operator's unread input into morsels, the ranges of rows that workers process one at a time.
	// The operator itself then no longer returns those rows. Split returns nil if parallelism is impossible or does not
	// pay off.
	Split(SplitRequest) (*Morsels, error)
	// Clone returns a copy of the operator for one parallel worker, which runs in env and shares read-only state such
	// as a hash table with the original. It may return nil for an operator that Split would refuse to divide.
	Clone(env *Env) (Clone, error)
}

// SplitRequest holds the parameters of Split.
type SplitRequest struct {
	// Cost is the estimated cost of all the work that workers would do on the rows.
	Cost float64
	// KeyPrefix, if not 0, requires that rows which agree in this many leading columns of the table's key, or of the
	// sort key, fall into the same morsel. An aggregation uses it to keep each group within one morsel.
	KeyPrefix int
	// Morsels, if not 0, is the approximate number of morsels wanted by a caller that has already reserved workers. The
	// result may then have one morsel, or none.
	Morsels int
}

// Morsels is an operator's input cut into spans, in row order, with the workers reserved for them.
type Morsels struct {
	Spans   []kv.Span
	Workers int // number of reserved workers
	Release func()
}

// RangeMorsel encodes the index range [from, to) as a morsel, for inputs other than tables.
func RangeMorsel(from, to int) kv.Span {
	return kv.Span{Start: binary.BigEndian.AppendUint64(nil, uint64(from)), End: binary.BigEndian.AppendUint64(nil, uint64(to))}
}

// MorselRange decodes a morsel made by RangeMorsel.
func MorselRange(part kv.Span) (from, to int) {
	return int(binary.BigEndian.Uint64(part.Start)), int(binary.BigEndian.Uint64(part.End))
}

// Clone is a per-worker operator clone. It returns the rows of one morsel at a time, and is never opened. Its rows are
// valid until the next call, unless SetOutput has provided a batch.
type Clone interface {
	Operator
	// StartMorsel positions the clone at the start of a morsel, so that the following calls of Next return its rows.
	StartMorsel(part kv.Span)
	// SetOutput makes the next call of Next write its rows to b, so that they stay valid while the worker goes on. b is
	// either a batch that SetOutput returned earlier and whose rows have been consumed, or nil to allocate a new one.
	// It returns the batch that will be used.
	SetOutput(b *vector.Batch) *vector.Batch
}

// ForWorker returns a copy of the environment for a parallel worker, with the current runtime filters and values of
// outer query columns. When the worker ends, it must release the copy's Retained list, and the caller must add the
// copy's statistics (Tally) to e.Tally.
func (e *Env) ForWorker() *Env {
	env, values := *e, *e.Env
	values.InitPlans = nil
	values.Env, values.Outer = values.Env.ForWorker(), maps.Clone(values.Outer)
	if values.Outer == nil {
		values.Outer = map[expr.ColumnID]*vector.Vector{}
	}
	env.RuntimeFilters = maps.Clone(e.RuntimeFilters)
	if env.RuntimeFilters == nil {
		env.RuntimeFilters = map[*plan.RuntimeFilter]*hash.Filter{}
	}
	env.Cutoffs = nil // clones get their cutoff from the original scan
	env.Env, env.Retained, env.Tally = &values, new(ReleaseList), new(tally.Session)
	return &env
}
