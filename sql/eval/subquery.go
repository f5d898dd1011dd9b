package eval

import (
	"errors"
	"slices"

	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/types/array"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// subquery is a query in an expression. A subquery that mentions nothing of the
// batch is run once and its value kept.
type subquery struct {
	n        *expr.Subquery
	env      *Env
	plan     Subplan
	inputs   []input // outer columns that the batch carries
	volatile bool    // the operand of ANY or ALL is, so each row has its own result
	output
	value  *vector.Vector // of a subquery without outer columns
	epoch  uint64
	during uint64 // the execution that value is of
	tests  []*Eval
	layout Layout
	opened uint64 // the execution that set, runs and none belong to
	set    Set
	left   []*Eval // of the set
	runs   int
	none   *vector.Vector // the answer for keys that are not in a set with values
}

// InitPlans has the step that computes each uncorrelated subquery for all of its occurrences: in index keys, filters, rechecks and
// the scans of partitions (E4). Only the session's goroutine uses it. The planner materializes the rows of ANY and ALL.
type InitPlans map[*expr.Subquery]*subquery

// initPlan returns the step that computes the value of s, which may be s itself.
func (s *subquery) initPlan() *subquery {
	if s.plan != nil || s.env.InitPlans == nil || len(s.n.Outer)+len(s.n.Tests) > 0 {
		return s
	}
	if first := s.env.InitPlans[s.n]; first != nil {
		return first
	}
	s.env.InitPlans[s.n] = s
	return s
}

// input is an outer column that the subquery references, with its index in the batch.
type input struct {
	id    expr.ColumnID
	place int
}

func (c *compiler) subquery(n *expr.Subquery) (step, error) {
	s := &subquery{n: n, env: c.env, layout: c.layout, volatile: slices.ContainsFunc(n.Tests, Volatile)}
	c.subqueries = append(c.subqueries, s)
	need := append([]expr.ColumnID(nil), n.Outer...)
	if n.Kind == expr.Any || n.Kind == expr.All {
		set := map[expr.ColumnID]bool{}
		for _, t := range n.Tests {
			expr.Columns(t, set)
		}
		for id := range set {
			need = append(need, id)
		}
	}
	for _, id := range need {
		place, ok := c.layout[id]
		if in := (input{id, place}); ok && !slices.Contains(s.inputs, in) {
			s.inputs = append(s.inputs, in)
		}
	}
	if !n.Assigned || c.assigned == nil {
		return s, nil
	}
	a := c.assigned[n]
	if a == nil {
		a = &assigned{subquery: s}
		c.assigned[n] = a
	}
	a.readers++
	return a, nil
}

// Settled has the results of subqueries for parallel workers, since only the session's goroutine may run them.
type Settled struct {
	Values map[*expr.Subquery]*vector.Vector // of those that depend on no row
	Sets   map[*expr.Subquery]Subplan        // for ANY and ALL, with their sets built
}

var errSpilled = errors.New("eval: a set in a temporary file cannot be shared")

// Settle runs the expression's subqueries unless they were run before. Each has one value, or a set that answers for all rows.
func (e *Eval) Settle(into Settled) error {
	for _, s := range e.subqueries {
		if len(s.inputs) > 0 {
			if err := s.open(); err != nil {
				return err
			}
			if s.set == nil {
				return pgerr.Internal("a subquery that depends on rows has no set")
			}
			if err := s.set.Make(); err != nil {
				return err
			}
			if s.set.Spilled() {
				return errSpilled
			}
			into.Sets[s.n] = s.plan
			continue
		}
		v, err := s.eval(&vector.Batch{N: 1}, vector.Sequence(nil, 1))
		if err != nil {
			return err
		}
		into.Values[s.n] = vector.NewConst(v, 0)
	}
	return nil
}

// assigned is the subquery of SET (a, b) = (SELECT …). It runs once for each row, and each column reads its field once.
type assigned struct {
	*subquery
	readers int
	rows    vector.Vector
	left    []int  // the number of columns that have yet to read each row
	unread  int    // the sum of left
	run     uint64 // the execution that all this is of
}

func (a *assigned) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	if a.readers == 1 || len(sel) == 0 {
		return a.subquery.eval(b, sel)
	}
	n := rowsFor(b, sel)
	if a.unread == 0 || a.run != a.env.Execution {
		a.rows.Init(a.n.T, n)
		clear(a.left)
		a.unread, a.run = 0, a.env.Execution
	}
	a.rows.Grow(n)
	a.left = append(a.left, make([]int, max(0, n-len(a.left)))...)
	var fresh []int32
	for _, i := range sel {
		if a.left[i] == 0 {
			fresh = append(fresh, i)
			continue
		}
		a.left[i]--
		a.unread--
	}
	if len(fresh) == 0 {
		return &a.rows, nil
	}
	v, err := a.subquery.eval(b, fresh)
	if v == nil {
		return nil, err
	}
	failed, _ := err.(*vector.RowError)
	for _, i := range fresh {
		if failed != nil && int(i) >= failed.Row {
			break
		}
		a.rows.Set(int(i), v, int(i))
		a.left[i] = a.readers - 1
		a.unread += a.readers - 1
	}
	return &a.rows, err
}

func (s *subquery) open() error {
	if s.plan != nil {
		if s.opened != s.env.Execution {
			s.opened, s.set, s.runs, s.none = s.env.Execution, s.plan.Set(), 0, nil
		}
		return nil
	}
	if s.env.Subplan == nil {
		return pgerr.New(pgerr.FeatureNotSupported, "cannot use subquery here")
	}
	plan, err := s.env.Subplan(s.n)
	if err != nil {
		return err
	}
	s.plan, s.opened = plan, s.env.Execution
	if s.n.Kind == expr.Any || s.n.Kind == expr.All {
		layout := Layout{}
		for i, id := range plan.Columns() {
			layout[id] = i
		}
		for _, t := range s.n.Tests {
			e, err := Compile(t, layout, s.env)
			if err != nil {
				return err
			}
			s.tests = append(s.tests, e)
		}
	}
	if s.set = plan.Set(); s.set != nil {
		for _, l := range s.set.Left() {
			e, err := Compile(l, s.layout, s.env)
			if err != nil {
				return err
			}
			s.left = append(s.left, e)
		}
	}
	return nil
}

func (s *subquery) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	s = s.initPlan()
	if err := s.open(); err != nil {
		return nil, err
	}
	if len(sel) == 0 {
		s.out.Init(s.n.T, rowsFor(b, sel))
		return &s.out, nil
	}
	if len(s.inputs) == 0 && !s.volatile {
		// The operand of ANY and ALL may be of a query around, too.
		if s.value == nil || s.during != s.env.Execution || s.epoch != s.env.Epoch && (len(s.n.Outer) > 0 || len(s.n.Tests) > 0) {
			out := vector.New(s.n.T, 1)
			if err := s.one(out, 0); err != nil {
				return out, &vector.RowError{Row: int(sel[0]), Err: vector.WithoutRow(err)}
			}
			out.Const = true
			s.value, s.epoch, s.during = out, s.env.Epoch, s.env.Execution
		}
		return s.value, nil
	}
	s.out.Init(s.n.T, rowsFor(b, sel))
	var failed *vector.RowError
	if s.runs += len(sel); s.set != nil && s.runs > s.set.After() {
		switch rest, row, err := s.look(b, sel); {
		case err != nil && len(s.n.Outer) > 0 && avoidable(err):
			s.set = nil
		case err != nil:
			return nil, err
		case len(s.n.Outer) > 0 && s.env.FallsBack(optimization.HashedSubplan):
			s.set = nil
			s.out.Init(s.n.T, rowsFor(b, sel))
		case len(rest) == 0:
			return result(&s.out, row)
		default:
			sel, failed = rest, row
		}
	}
	if s.env.Outer == nil {
		s.env.Outer = map[expr.ColumnID]*vector.Vector{}
	}
	saved := make([]*vector.Vector, len(s.inputs))
	for k, in := range s.inputs {
		saved[k] = s.env.Outer[in.id]
	}
	defer func() {
		for k, in := range s.inputs {
			s.env.Outer[in.id] = saved[k]
		}
		s.env.Epoch++
	}()
	valued := s.set != nil && s.runs > s.set.After() && s.set.Values() != nil
	if valued && s.none == nil {
		none, err := s.set.None()
		if err != nil {
			return nil, err
		}
		if none != nil {
			defer func(p Subplan) { s.plan = p }(s.plan)
			s.plan = none
		}
	}
	for _, i := range sel {
		if valued && s.none != nil {
			s.out.Set(int(i), s.none, 0)
			continue
		}
		if err := full(&s.out, i); err != nil {
			return &s.out, err
		}
		for _, in := range s.inputs {
			s.env.Outer[in.id] = vector.NewConst(b.Cols[in.place], int(i))
		}
		s.env.Epoch++
		if err := s.one(&s.out, int(i)); err != nil {
			return &s.out, &vector.RowError{Row: int(i), Err: vector.WithoutRow(err)}
		}
		if valued {
			s.none = vector.NewConst(&s.out, int(i))
		}
	}
	return result(&s.out, failed)
}

// avoidable reports whether the runs of a correlated subquery may not meet an error of its set: they need not read the
// value that caused it, and need less memory and temporary space.
func avoidable(err error) bool {
	class := pgerr.Of(vector.WithoutRow(err)).Code.Class()
	return class == "21" || class == "22" || class == "53"
}

// one runs the subquery for the current outer values, and writes row i.
func (s *subquery) one(out *vector.Vector, i int) error {
	switch s.n.Kind {
	case expr.Exists:
		found := false
		err := s.plan.Run(func(b *vector.Batch) (bool, error) {
			found = found || b.Rows() > 0
			return !found, nil
		})
		vector.Of[bool](out)[i] = found
		return err
	case expr.Scalar, expr.MultiColumn:
		n := 0
		err := s.plan.Run(func(b *vector.Batch) (bool, error) {
			if b.Rows() == 0 {
				return true, nil
			}
			if n += b.Rows(); n > 1 {
				return false, pgerr.New(pgerr.CardinalityViolation, "more than one row returned by a subquery used as an expression")
			}
			if s.n.Kind == expr.MultiColumn {
				out.SetBytes(i, record.Append(nil, b.Cols[:len(s.plan.Columns())], b.Row(0)))
			} else {
				out.Set(i, b.Cols[0], b.Row(0))
			}
			return true, nil
		})
		if n == 0 {
			out.SetNull(i)
		}
		return err
	case expr.ArrayOf:
		return s.collect(out, i)
	}
	return s.quantified(out, i)
}

func (s *subquery) collect(out *vector.Vector, i int) error {
	elem := s.n.T.Root().Elem
	var all *vector.Vector
	var arrays []*vector.Vector
	n := 0
	var grown budget.Growth
	const each = 16 // bytes for an element, apart from its heap
	err := s.plan.Run(func(b *vector.Batch) (bool, error) {
		v := b.Cols[0]
		if err := grown.Add(2 * (v.HeapBytes() + each*b.Rows())); err != nil { // once more for the array
			return false, err
		}
		if v.Type.IsArray() && !v.Type.IsVector() {
			for k := range b.Rows() {
				arrays = append(arrays, vector.NewConst(v, b.Row(k)))
				if err := checkAccumulated(arrays[0], arrays[len(arrays)-1]); err != nil {
					return false, err
				}
			}
			return true, nil
		}
		if all == nil {
			all = vector.New(elem, vector.Size)
		}
		all.Grow(n + b.Rows())
		for k := range b.Rows() {
			all.Set(n, v, b.Row(k))
			n++
		}
		return true, nil
	})
	switch {
	case err != nil:
		return err
	case arrays != nil:
		value, err := nest(elem, arrays, 0)
		if err != nil {
			return err
		}
		out.SetBytes(i, value)
	case n == 0:
		out.SetBytes(i, array.Append(nil, elem.OID, nil, vector.New(elem, 1), nil))
	default:
		if err := budget.Check(2 * int64(all.HeapBytes()+each*n)); err != nil {
			return err
		}
		out.SetBytes(i, array.FromVector(elem.OID, all, n))
	}
	return nil
}

// checkAccumulated checks the next array of ARRAY(SELECT …), whose rules are stricter than those of ARRAY[…].
func checkAccumulated(first, next *vector.Vector) error {
	if next.Null(0) {
		return pgerr.New(pgerr.NullValueNotAllowed, "cannot accumulate null arrays")
	}
	_, want, _ := array.Header(first.Bytes(0))
	if len(want) == 0 {
		return pgerr.New(pgerr.ArraySubscriptError, "cannot accumulate empty arrays")
	}
	if _, dims, _ := array.Header(next.Bytes(0)); !slices.Equal(dims, want) {
		return pgerr.New(pgerr.ArraySubscriptError, "cannot accumulate arrays of different dimensionality")
	}
	return nil
}

// quantified is ANY or ALL: true, false or null by comparing with each row.
func (s *subquery) quantified(out *vector.Vector, i int) error {
	all := s.n.Kind == expr.All
	decided, null := false, false
	look := func(b *vector.Batch) (bool, error) {
		sel := b.Selection(nil)
		for _, t := range s.tests {
			v, err := t.Run(b, sel)
			if err != nil {
				return false, err
			}
			for _, r := range sel {
				k := v.Index(int(r))
				if v.Nulls.Get(k) {
					null = true
				} else if vector.Of[bool](v)[k] != all {
					decided = true
					return false, nil
				}
			}
		}
		return true, nil
	}
	err := s.plan.Run(look)
	if err != nil {
		return err
	}
	switch {
	case decided:
		vector.Of[bool](out)[i] = !all
	case null:
		out.SetNull(i)
	default:
		vector.Of[bool](out)[i] = all
	}
	return nil
}

// look answers rows by the set. It returns those for which a comparison with each of the
// set's rows must decide: where one of several values is null.
func (s *subquery) look(b *vector.Batch, sel []int32) (rest []int32, failed *vector.RowError, err error) {
	keys := make([]*vector.Vector, len(s.left))
	for k, e := range s.left {
		if keys[k], err = upTo(e.root, b, &sel, &failed); err != nil {
			return nil, nil, err
		}
	}
	found, err := s.set.Find(keys, rowsFor(b, sel), sel)
	if err != nil {
		return nil, nil, err
	}
	if values := s.set.Values(); values != nil {
		return s.values(values, found, sel), failed, nil
	}
	out, all, empty, nulls := vector.Of[bool](&s.out), s.n.Kind == expr.All, s.set.Empty(), s.set.Nulls()
	if !nulls && !slices.ContainsFunc(keys, func(v *vector.Vector) bool { return len(v.Nulls) > 0 }) {
		for k, i := range sel {
			out[i] = (found[k] >= 0) != all
		}
		return nil, failed, nil
	}
	for k, i := range sel {
		null := false
		for _, v := range keys {
			null = null || v.Null(int(i))
		}
		there := !null && found[k] >= 0
		switch {
		case s.n.Kind == expr.Exists, there, empty:
			out[i] = there != all
		case !null && !nulls:
			out[i] = all
		case len(keys) == 1:
			s.out.SetNull(int(i))
		default:
			out[i], rest = all, append(rest, i)
		}
	}
	if set, ok := s.set.(PartialMatcher); ok && rest != nil {
		var matched []int32
		matched, rest, err = set.PartialMatches(keys, rowsFor(b, sel), rest)
		for _, i := range matched {
			s.out.SetNull(int(i))
		}
	}
	return rest, failed, err
}

// values answers rows from the values of a set. All rows whose keys are missing have the same answer, that of an aggregate over
// no rows. It returns the first of them, for which the caller runs the subquery.
func (s *subquery) values(values *vector.Vector, found, sel []int32) (rest []int32) {
	for k, i := range sel {
		switch {
		case found[k] >= 0:
			s.out.Set(int(i), values, int(found[k]))
		case s.none != nil:
			s.out.Set(int(i), s.none, 0)
		default:
			rest = append(rest, i)
		}
	}
	return rest
}
