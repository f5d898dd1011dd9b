package routine

import (
	"cmp"
	"slices"
	"strconv"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Users' aggregates call their transition function for each row, as PostgreSQL's executor
// does: a strict one not for rows with nulls, and the first value is its first state unless
// the aggregate has one.

// aggregateImpl returns the implementation of a user-defined aggregate. One with the same support functions as a built-in
// aggregate uses that one's kernel. Otherwise all its functions need kernels.
func aggregateImpl(own *function.Registry, d *desc.Function) *function.Impl {
	a := d.Aggregate
	if f := own.Func(a.Func); f != nil {
		for _, same := range own.Funcs() {
			if g := same.Agg; g != nil && same.Impl != nil && g.Transition == a.Func && g.TransType == a.Type && types.FactOID(g.Row[4]) == a.Final && g.Row[20] == nullable(a.Initial) {
				return same.Impl
			}
		}
	}
	for _, oid := range []types.OID{a.Func, a.Final} {
		if f := own.Func(oid); f != nil && f.Impl == nil {
			return nil
		}
	}
	return &function.Impl{Agg: func(c *function.Call) (function.Aggregator, error) {
		if f := c.Env.Functions.Func(a.Func); f != nil && f.Library != "" && f.Impl != nil && f.Impl.Agg != nil {
			return f.Impl.Agg(c)
		}
		if a.Moving != nil && c.Moving {
			return newMoving(c, a)
		}
		return newStates(c, a, &a.Transition)
	}}
}

// facts is an aggregate as pg_aggregate has it.
func facts(d *desc.Function) *function.AggFacts {
	a, m := d.Aggregate, d.Aggregate.Moving
	if m == nil {
		if m = new(desc.Transition); a.Kind != 0 {
			m.Modify = 'w'
		}
	}
	letter := func(b, usual byte) string {
		b = cmp.Or(b, usual)
		return string(b)
	}
	number := func(n types.OID) string { return strconv.FormatUint(uint64(n), 10) }
	flag := func(b bool) string { return strconv.FormatBool(b)[:1] }
	kind := letter(a.Kind, 'n')
	return &function.AggFacts{Kind: kind[0], Direct: int(a.Direct), SortOp: a.SortOp, Transition: a.Func, TransType: a.Type,
		Row: []string{number(d.OID), kind, strconv.Itoa(int(a.Direct)), number(a.Func), number(a.Final), number(a.Combine), number(a.Serialize), number(a.Deserialize),
			number(m.Func), number(m.Inverse), number(m.Final), flag(a.Extra), flag(m.Extra), letter(a.Modify, 'r'), letter(m.Modify, 'r'), number(a.SortOp),
			number(a.Type), strconv.Itoa(int(a.Space)), number(m.Type), strconv.Itoa(int(m.Space)), nullable(a.Initial), nullable(m.Initial)}}
}

func nullable(s *string) string {
	if s == nil {
		return `\N`
	}
	return *s
}

// states are the states of an aggregate's groups.
type states struct {
	step, last *caller
	direct     int
	extra      bool
	t          *types.Type
	initial    *vector.Vector // nil: null
	values     *vector.Vector // of fixed width, by group
	bytes      [][]byte       // of other types
	state      []byte         // by group: unset, null or set
	held       int
	now        *vector.Vector
	given      []*vector.Vector // direct arguments, by group
	known      []bool           // whether they are
}

// The conditions of a group's state. An unset state takes the first row's value if the transition function is strict, and is
// otherwise null.
const (
	unset = iota
	null
	set
)

// caller calls one function with single values.
type caller struct {
	*function.Func
	call function.Call
	args []*vector.Vector
	out  *vector.Vector
}

func newCaller(c *function.Call, oid types.OID, args []*types.Type, result *types.Type) (*caller, error) {
	if oid == 0 {
		return nil, nil
	}
	f := c.Env.Functions.Func(oid)
	if f == nil || f.Impl == nil || f.Impl.Eval == nil {
		return nil, pgerr.Unsupported("aggregate %s", c.Func.Signature())
	}
	k := &caller{Func: readonly.Guard(f, c.Env), call: function.Call{Func: f, Args: args, Return: result, Mod: -1, Collation: c.Collation, Env: c.Env}, out: vector.New(result, 1)}
	for _, t := range args {
		v := vector.New(t, 1)
		v.Const = true
		k.args = append(k.args, v)
	}
	return k, nil
}

// give sets an argument to a row of a vector, or (nil) to null.
func (k *caller) give(arg int, v *vector.Vector, row int) {
	a := k.args[arg]
	a.Init(a.Type, 1)
	a.Const = true
	if v == nil {
		a.SetNull(0)
	} else {
		a.Set(0, v, row)
	}
}

// run calls the function; the result lives until the next call.
func (k *caller) run() (*vector.Vector, error) {
	k.out.Init(k.call.Return, 1)
	if k.Strict {
		for _, a := range k.args {
			if a.Null(0) {
				k.out.SetNull(0)
				return k.out, nil
			}
		}
	}
	err := k.Impl.Eval(&k.call, k.args, []int32{0}, k.out)
	return k.out, vector.WithoutRow(err)
}

func newStates(c *function.Call, a *desc.Aggregate, t *desc.Transition) (*states, error) {
	s := &states{direct: int(a.Direct), extra: t.Extra}
	var err error
	if s.t, err = stateType(c, t.Type); err != nil {
		return nil, err
	}
	if s.step, err = newCaller(c, t.Func, append([]*types.Type{s.t}, c.Args[s.direct:]...), s.t); err != nil {
		return nil, err
	}
	args := append([]*types.Type{s.t}, c.Args[:s.direct]...)
	if s.extra {
		args = append(args, c.Args[s.direct:]...)
	}
	if s.last, err = newCaller(c, t.Final, args, c.Return); err != nil {
		return nil, err
	}
	if t.Initial != nil {
		s.initial = vector.New(s.t, 1)
		if err := format.ParseText(c.Env.Format, s.t, -1, *t.Initial, s.initial, 0); err != nil {
			return nil, err
		}
	}
	s.values, s.now = vector.New(s.t, 1), vector.New(s.t, 1)
	for _, t := range c.Args[:s.direct] {
		s.given = append(s.given, vector.New(t, 1))
	}
	return s, nil
}

// stateType returns the type of the state, which may depend on the arguments.
func stateType(c *function.Call, oid types.OID) (*types.Type, error) {
	t := c.Env.Names.TypeByOID(oid)
	if !t.Polymorphic() {
		return t, nil
	}
	for i, d := range c.Func.Args {
		given := c.Args[min(i, len(c.Args)-1)]
		switch {
		case d == t:
			return given, nil
		case d == types.AnyArray || d == types.AnyCompatibleArray:
			return given.Root().Elem, nil
		case d.Polymorphic() && (t == types.AnyArray || t == types.AnyCompatibleArray):
			return c.Env.Names.TypeByOID(given.Array), nil
		case d.Polymorphic():
			return given, nil
		}
	}
	return nil, pgerr.Unsupported("aggregate %s", c.Func.Signature())
}

// Grow implements function.Aggregator.
func (s *states) Grow(n int) {
	for len(s.state) < n {
		if s.state = append(s.state, unset); s.t.Phys == types.Bytes {
			s.bytes = append(s.bytes, nil)
		}
		if s.initial != nil {
			s.put(len(s.state)-1, s.initial, 0)
		}
	}
}

// put keeps the state of a group.
func (s *states) put(group int, v *vector.Vector, row int) {
	if v.Null(row) {
		s.state[group] = null
		return
	}
	s.state[group] = set
	if s.t.Phys == types.Bytes {
		s.held += len(v.Bytes(row)) - len(s.bytes[group])
		s.bytes[group] = append(s.bytes[group][:0], v.Bytes(row)...)
		return
	}
	s.values.Grow(group + 1)
	s.values.Set(group, v, row)
}

// get returns the state of a group as a single value.
func (s *states) get(group int) *vector.Vector {
	s.now.Init(s.t, 1)
	switch {
	case s.state[group] != set:
		s.now.SetNull(0)
	case s.t.Phys == types.Bytes:
		s.now.SetBytes(0, s.bytes[group])
	default:
		s.now.Set(0, s.values, group)
	}
	return s.now
}

// Add calls the transition function for each row.
func (s *states) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for k, row := range sel {
		if s.direct > 0 {
			s.learn(int(groups[k]), args[:s.direct], int(row))
		}
		if _, err := s.add(int(groups[k]), args[s.direct:], int(row), s.step); err != nil {
			return err
		}
	}
	return nil
}

// learn notes the direct arguments of a group, which are the same in all its rows.
func (s *states) learn(group int, direct []*vector.Vector, row int) {
	for len(s.known) <= group {
		s.known = append(s.known, false)
	}
	if s.known[group] {
		return
	}
	s.known[group] = true
	for i, v := range s.given {
		v.Grow(group + 1)
		v.Set(group, direct[i], row)
	}
}

// Expect ignores the row count.
func (s *states) Expect(int32, int64) {}

// Empty notes the direct arguments of a group without rows.
func (s *states) Empty(group int32, direct []*vector.Vector) error {
	s.learn(int(group), direct, 0)
	return nil
}

// add calls a transition function, or its inverse, for one row; done is false if it was passed over.
func (s *states) add(group int, args []*vector.Vector, row int, step *caller) (done bool, err error) {
	if step.Strict {
		if slices.ContainsFunc(args, func(a *vector.Vector) bool { return a.Null(row) }) {
			return false, nil
		}
		switch s.state[group] {
		case unset:
			s.put(group, args[0], row)
			return true, nil
		case null:
			return false, nil
		}
	}
	step.give(0, s.get(group), 0)
	for i, a := range args {
		step.give(i+1, a, row)
	}
	v, err := step.run()
	if err != nil {
		return false, err
	}
	s.put(group, v, 0)
	return true, nil
}

// Merge is never called, since these aggregates do not run in parallel.
func (s *states) Merge(function.Aggregator, int, int) error {
	return pgerr.Internal("states of users' aggregates cannot be merged")
}

// Result calls the final function, whose further arguments are null.
func (s *states) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		v := s.get(first + i)
		if s.last != nil {
			s.last.give(0, v, 0)
			for k := 1; k < len(s.last.args); k++ {
				if k <= s.direct {
					s.last.give(k, s.given[k-1], first+i)
				} else {
					s.last.give(k, nil, 0)
				}
			}
			var err error
			if v, err = s.last.run(); err != nil {
				return err
			}
		}
		out.Set(i, v, 0)
	}
	return nil
}

// Size estimates the bytes held.
func (s *states) Size() int { return s.held + len(s.state)*32 }

// movingStates has the states for a moving window frame, for which an aggregate may have separate functions.
type movingStates struct {
	*states
	inverse *caller
	rows    int // that are in the state
}

func newMoving(c *function.Call, a *desc.Aggregate) (*movingStates, error) {
	s, err := newStates(c, a, a.Moving)
	if err != nil {
		return nil, err
	}
	m := &movingStates{states: s}
	m.inverse, err = newCaller(c, a.Moving.Inverse, append([]*types.Type{s.t}, c.Args...), s.t)
	return m, err
}

// Add adds rows of the only group.
func (m *movingStates) Add(_ []int32, args []*vector.Vector, sel []int32) error {
	for _, row := range sel {
		done, err := m.add(0, args, int(row), m.step)
		if err != nil {
			return err
		}
		if done {
			m.rows++
		}
		if done && m.state[0] == null {
			return pgerr.New(pgerr.NullValueNotAllowed, "moving-aggregate transition function must not return null")
		}
	}
	return nil
}

// Remove calls the inverse transition function. A null result means that the row cannot be removed.
func (m *movingStates) Remove(_ int32, args []*vector.Vector, row int32) error {
	if m.inverse.Strict {
		if slices.ContainsFunc(args, func(a *vector.Vector) bool { return a.Null(int(row)) }) {
			return nil
		}
	}
	if m.rows--; m.rows == 0 {
		m.state[0] = unset
		if m.initial != nil {
			m.put(0, m.initial, 0)
		}
		return nil
	}
	if _, err := m.add(0, args, int(row), m.inverse); err != nil {
		return err
	}
	if m.state[0] == null {
		return function.ErrStartAgain
	}
	return nil
}
