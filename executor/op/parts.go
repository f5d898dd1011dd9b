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

// Divisible is an operator whose rows several goroutines may find, each those of some parts: a table, or
// what is done to its rows one by one.
type Divisible interface {
	Operator
	// Divide cuts what is not read yet into parts, if that is worth it for work of this cost: else
	// it returns nil. Rows that agree in so many first columns of the table's key, or of a sort's, come together, in one part. Afterwards the
	// operator itself gives no more rows.
	Divide(cost float64, together int) (*Parts, error)
	// Twin makes an operator that does the same for part after part, with all that this one has
	// built, in an environment of its own. It may be nil where Divide is.
	Twin(env *Env) (Twin, error)
}

// Parts are the stretches of a table that make up its rows in their order.
type Parts struct {
	Spans   []kv.Span
	Workers int // goroutines that may read them
	Release func()
}

// Stretch is a part of what is no table: the things from one number up to another.
func Stretch(from, to int) kv.Span {
	return kv.Span{Start: binary.BigEndian.AppendUint64(nil, uint64(from)), End: binary.BigEndian.AppendUint64(nil, uint64(to))}
}

// Ends are the numbers of a Stretch.
func Ends(part kv.Span) (from, to int) {
	return int(binary.BigEndian.Uint64(part.Start)), int(binary.BigEndian.Uint64(part.End))
}

// Lending is an operator that is divided as a Divisible is, but cannot hand rows to another goroutine. It takes one above it
// that copies them (setop.Thin).
type Lending interface {
	Operator
	Divide(cost float64, together int) (*Parts, error)
	Lender(env *Env) (Lender, error)
}

// Lender gives the rows of one part at a time, which live until its next call. It is never opened.
type Lender interface {
	Operator
	// Take begins a part.
	Take(part kv.Span)
}

// Twin is a Lender whose rows can be handed to another goroutine.
type Twin interface {
	Lender
	// Into makes the next rows go to a batch that no later call touches: one that Into returned
	// before and whose rows have been read, or nil for a new one, which it returns.
	Into(b *vector.Batch) *vector.Batch
}

// Beside is an environment for another goroutine, for the outer rows and the filters of now. Its Resting are to be released
// there, and its Tally added to this one's once the goroutine has ended.
func (e *Env) Beside() *Env {
	env, values := *e, *e.Env
	values.Outer = maps.Clone(values.Outer)
	if values.Outer == nil {
		values.Outer = map[expr.ColumnID]*vector.Vector{}
	}
	env.KeyFilters = maps.Clone(e.KeyFilters)
	if env.KeyFilters == nil {
		env.KeyFilters = map[*plan.KeyFilter]*hash.Filter{}
	}
	env.Worst = nil // twins have it from the scans that they help
	env.Env, env.Resting, env.Tally = &values, new(Resting), new(tally.Session)
	return &env
}
