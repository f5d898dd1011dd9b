package dataflow

import (
	"cmp"
	"crypto/sha256"

	"datapunk/internal/threshold"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// partials maintains aggregates that have no inverse, but a state that can be stored and merged (function.Storable). An insertion
// is added to the stored state of its group. A deletion rebuilds that from the group's rows and its retained state.
type partials struct {
	env   *function.Env
	calls []*expr.Aggregate
	// inputs computes the filter and the arguments of each call.
	inputs evaluator
	// columns has those of all states, and widths their number for each call.
	columns []*types.Type
	widths  []int
	// retained has, by group, the state of the rows that Summarize has removed or Merge has added.
	retained multiset
}

// newPartials returns nil unless all aggregates have partial states.
func (c *Circuit) newPartials(cols []logical.Col, aggregates []logical.Target) *partials {
	if c.err != nil {
		return nil
	}
	p := &partials{env: c.env.Eval.Env, retained: multiset{c, retainedSection}}
	var inputs []expr.Expr
	for _, t := range aggregates {
		call := t.Expr.(*expr.Aggregate)
		if call.Distinct || len(call.Order) > 0 || call.Func.Impl == nil || call.Func.Impl.Agg == nil {
			return nil
		}
		a, err := p.newAggregator(call)
		storable, ok := a.(function.Storable)
		if err != nil || !ok || storable.StateTypes() == nil {
			return nil
		}
		p.calls, p.columns, p.widths = append(p.calls, call), append(p.columns, storable.StateTypes()...), append(p.widths, len(storable.StateTypes()))
		if inputs = append(inputs, call.Filter); call.Filter == nil {
			inputs[len(inputs)-1] = expr.NewConst(types.BoolType, true)
		}
		for _, argument := range call.Args {
			inputs = append(inputs, filtered(argument, call.Filter))
		}
	}
	// Partial states are optional, so the fingerprint is that of a circuit without them.
	shape := c.shape
	c.shape = sha256.New()
	p.inputs, c.shape = c.evaluator(cols, inputs...), shape
	return p
}

func (p *partials) newAggregator(call *expr.Aggregate) (function.Aggregator, error) {
	site := &function.Call{Func: call.Func, Return: call.T, Mod: call.M, Collation: call.C, Variadic: call.Variadic, Env: p.env}
	for _, argument := range call.Args {
		site.Args, site.Collation = append(site.Args, argument.Type()), cmp.Or(site.Collation, argument.Collation())
	}
	return call.Func.Impl.Agg(site)
}

// partialStates has the states of some groups in memory.
type partialStates struct {
	*partials
	aggregators []function.Storable
	// rows wait to be added as a batch, each to its element of groups.
	rows   []change
	groups []int32
	bytes  int
}

func (p *partials) newStates() (*partialStates, error) {
	s := &partialStates{partials: p}
	for _, call := range p.calls {
		a, err := p.newAggregator(call)
		if err != nil {
			return nil, err
		}
		s.aggregators = append(s.aggregators, a.(function.Storable))
	}
	s.grow(1)
	return s, nil
}

func (s *partialStates) grow(groups int) {
	for _, a := range s.aggregators {
		a.Grow(groups)
	}
}

func (s *partialStates) size() (bytes int) {
	for _, a := range s.aggregators {
		bytes += a.Size()
	}
	return bytes
}

// add adds a row as often as its weight says. It takes effect by flush.
func (s *partialStates) add(group int, ch change) error {
	for range ch.weight {
		s.rows, s.groups, s.bytes = append(s.rows, ch), append(s.groups, int32(group)), s.bytes+len(ch.row)
		if len(s.rows) < vector.Size && s.bytes < threshold.DataflowBufferBytes/8 {
			continue
		}
		if err := s.flush(); err != nil {
			return err
		}
	}
	return nil
}

func (s *partialStates) flush() error {
	if len(s.rows) == 0 {
		return nil
	}
	values, err := s.inputs(s.rows)
	var groups, sel []int32
	for k := 0; k < len(s.calls) && err == nil; k++ {
		groups, sel = groups[:0], sel[:0]
		for i, group := range s.groups {
			if isTrue(values[0], i) {
				groups, sel = append(groups, group), append(sel, int32(i))
			}
		}
		end := 1 + len(s.calls[k].Args)
		err, values = s.aggregators[k].Add(groups, values[1:end], sel), values[end:]
	}
	s.rows, s.groups, s.bytes = s.rows[:0], s.groups[:0], 0
	return vector.WithoutRow(err)
}

// save returns the state of a group as a row.
func (s *partialStates) save(group int) []*vector.Vector {
	state := newRow(s.columns)
	for k, rest := 0, state; k < len(s.calls); k++ {
		s.aggregators[k].SaveState(group, rest[:s.widths[k]])
		rest = rest[s.widths[k]:]
	}
	return state
}

// merge adds a state to group 0.
func (s *partialStates) merge(state []*vector.Vector) (err error) {
	for k := 0; k < len(s.calls) && err == nil; k++ {
		err, state = s.aggregators[k].MergeState(0, state[:s.widths[k]]), state[s.widths[k]:]
	}
	return err
}

// restore returns the states of one group, from an encoded row or "".
func (p *partials) restore(stored string) (*partialStates, error) {
	s, err := p.newStates()
	if stored == "" || err != nil {
		return s, err
	}
	state := newRow(p.columns)
	if err := decode([]byte(stored), state, 0); err != nil {
		return nil, err
	}
	return s, s.merge(state)
}

// retain adds a state to the retained one of a group.
func (p *partials) retain(key string, state []*vector.Vector) error {
	e, err := p.retained.get(key)
	if err != nil {
		return err
	}
	s, err := p.restore(e.row)
	if err == nil {
		err = s.merge(state)
	}
	if err != nil {
		return err
	}
	p.retained.c.RetainsStates = true
	return p.retained.put(entry{key: key, change: change{encode(s.save(0), 0), 1}})
}

// addRow stores a change of a group's rows, and notes what it means for the partial state.
func (a *aggregation) addRow(key string, g *group, ch change) error {
	if g.partial == "" {
		return a.rows.adjust(key+identity(ch.row), ch, 0)
	}
	e, err := a.rows.add(key+identity(ch.row), ch, 0)
	if gained := max(e.weight, 0) - max(e.weight-ch.weight, 0); gained < 0 {
		g.partial, g.inserted = "", nil
	} else {
		g.inserted, a.bytes = append(g.inserted, change{ch.row, gained}), a.bytes+len(ch.row)+24
	}
	return err
}

// currentStates returns the states of all rows of a group.
func (a *aggregation) currentStates(key string, g *group) (s *partialStates, err error) {
	if g.partial != "" {
		s, err = a.partials.restore(g.partial)
		for i := 0; i < len(g.inserted) && err == nil; i++ {
			err = s.add(0, g.inserted[i])
		}
		return s, err
	}
	var retained entry
	if a == a.rows.c.leading {
		if retained, err = a.partials.retained.get(key); err != nil {
			return nil, err
		}
	}
	if s, err = a.partials.restore(retained.row); err != nil {
		return nil, err
	}
	return s, rowSource(a.rows.scan(key).next).each(func(row string) error { return s.add(0, change{row, 1}) })
}

// partialResults brings the partial state of a group up to date, and returns the encoded results.
func (a *aggregation) partialResults(key string, g *group) (string, error) {
	s, err := a.currentStates(key, g)
	if err == nil {
		err = s.flush()
	}
	if err != nil {
		return "", err
	}
	if g.partial = ""; g.count >= threshold.MinPartialStateRows {
		g.partial = encode(s.save(0), 0)
	}
	var row []byte
	for call, aggregator := range s.aggregators {
		value := vector.New(s.calls[call].T, 1)
		if err := aggregator.Result(0, 1, value); err != nil {
			return "", vector.WithoutRow(err)
		}
		row = AppendValue(row, value, 0)
	}
	return string(row), nil
}
