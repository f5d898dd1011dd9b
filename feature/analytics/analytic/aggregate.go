package analytic

import (
	"slices"
	"unsafe"

	"datapunk/feature/analytics/analytic/sketch"
	"datapunk/internal/budget"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// state constrains a pointer to the state of a group. The zero value is empty.
type state[S any] interface {
	*S
	Merge(*S) error
	Size() int
}

// aggregator implements function.Aggregator with one state for each group. A group without rows yields null.
type aggregator[S any, P state[S]] struct {
	add      func(P, row) error
	finish   func(P, *function.Env) (any, error) // may be followed by more rows, in a window
	required []int

	env    *function.Env
	groups []P
	size   int
	memory budget.Growth
}

// aggregate declares an aggregate.
func aggregate[S any, P state[S]](l *library, declaration string, add func(P, row) error, finish func(P, *function.Env) (any, error)) {
	s := parseSignature(declaration)
	l.createAggregate(s, func(c *function.Call) (function.Aggregator, error) {
		return &aggregator[S, P]{add: add, finish: finish, required: s.required, env: c.Env}, nil
	})
}

// summarize declares an aggregate whose state is its result.
func summarize[S any, P state[S]](l *library, declaration string, add func(P, row) error) {
	aggregate(l, declaration, add, func(s P, _ *function.Env) (any, error) { return s, nil })
}

// mergeStored is the transition of rollup.
func mergeStored[S any, P interface {
	state[S]
	sketch.Summary
}](s P, r row) error {
	other := P(new(S))
	if err := r.decode(0, other); err != nil {
		return err
	}
	return s.Merge(other)
}

func (a *aggregator[S, P]) Grow(n int) {
	a.groups = append(a.groups, make([]P, max(n-len(a.groups), 0))...)
}

func (a *aggregator[S, P]) Size() int     { return a.size + 8*len(a.groups) }
func (*aggregator[S, P]) Orderless() bool { return true }

// update changes a group, and accounts for its memory.
func (a *aggregator[S, P]) update(group int, change func(P) error) error {
	before := 0
	if a.groups[group] == nil {
		a.groups[group] = new(S)
	} else {
		before = a.groups[group].Size()
	}
	if err := change(a.groups[group]); err != nil {
		return err
	}
	grown := a.groups[group].Size() - before
	a.size += grown
	return a.memory.Add(grown)
}

func (a *aggregator[S, P]) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for k, i := range sel {
		if r := (row{args: args, i: int(i), env: a.env}); r.has(a.required...) {
			if err := a.update(int(groups[k]), func(s P) error { return a.add(s, r) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func (a *aggregator[S, P]) Merge(other function.Aggregator, from, to int) error {
	if o := other.(*aggregator[S, P]).groups[from]; o != nil {
		return a.update(to, func(s P) error { return s.Merge(o) })
	}
	return nil
}

// StateTypes implements function.Storable for the aggregates whose state is a summary.
func (a *aggregator[S, P]) StateTypes() []*types.Type {
	if _, ok := any(P(nil)).(sketch.Summary); !ok {
		return nil
	}
	return []*types.Type{types.Builtin(types.OIDBytea)}
}

func (a *aggregator[S, P]) SaveState(group int, out []*vector.Vector) {
	if s := a.groups[group]; s == nil {
		out[0].SetNull(0)
	} else {
		out[0].SetBytes(0, sketch.EncodeState(any(s).(sketch.Summary)))
	}
}

func (a *aggregator[S, P]) MergeState(group int, state []*vector.Vector) error {
	if state[0].Null(0) {
		return nil
	}
	other := P(new(S))
	if err := sketch.DecodeState(state[0].Bytes(0), any(other).(sketch.Summary)); err != nil {
		return err
	}
	return a.update(group, func(s P) error { return s.Merge(other) })
}

func (a *aggregator[S, P]) Result(first, n int, out *vector.Vector) (err error) {
	for i, s := range a.groups[first : first+n] {
		var result any
		if s != nil {
			if result, err = a.finish(s, a.env); err != nil {
				return err
			}
		}
		setResult(out, i, result)
	}
	return nil
}

// collection is the state of an aggregate that has to sort its items. All rows of a group must have the same options.
type collection[T any, O comparable] struct {
	items   []T
	options O
	started bool
}

func (c *collection[T, O]) Size() int { return 64 + cap(c.items)*int(unsafe.Sizeof(c.items[0])) }

func (c *collection[T, O]) Merge(o *collection[T, O]) error { return c.add(o.options, o.items...) }

func (c *collection[T, O]) add(options O, items ...T) error {
	if c.started && c.options != options {
		return invalid("the options of an aggregate must be the same in all rows of a group")
	}
	if n := len(c.items) + len(items); n > cap(c.items) {
		memory, err := budget.NewClaim(int64(n+n/4) * int64(unsafe.Sizeof(items[0])))
		if err != nil {
			return err
		}
		defer memory.Release()
	}
	c.items, c.options, c.started = append(c.items, items...), options, true
	return nil
}

// sort orders the items, unless the statement is cancelled.
func (c *collection[T, O]) sort(env *function.Env, compare func(a, b T) int) (err error) {
	compared := 0
	slices.SortFunc(c.items, func(a, b T) int {
		if err != nil {
			return 0 // ends the sort in linear time
		} else if compared++; compared&0xfff == 0 {
			err = env.Interrupt()
		}
		return compare(a, b)
	})
	return err
}
