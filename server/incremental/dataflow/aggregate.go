package dataflow

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"datapunk/internal/threshold"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// method is how an aggregate is maintained.
type method uint8

const (
	recomputed method = iota // from the stored rows of its group, or from a partial state
	counted
	summed
	averaged
	smallest // the first of its values, which are stored in order
	largest
)

func methodOf(a *expr.Aggregate) method {
	if !a.Func.IsBuiltin() || len(a.Args) > 1 || a.DistinctByOrder || a.Star && a.Func.Name != "count" {
		return recomputed
	} else if a.Star {
		return counted
	}
	switch t, name := a.Args[0].Type(), a.Func.Name; {
	case name == "count" && (!a.Distinct || keyable(t)):
		return counted
	case name == "sum" && summable(t):
		return summed
	case name == "avg" && summable(t):
		return averaged
	case (name == "min" || name == "bool_and" || name == "every") && keyable(t):
		return smallest
	case (name == "max" || name == "bool_or") && keyable(t):
		return largest
	}
	return recomputed
}

// commutative reports whether a query is known to compute the same aggregate for every order of the rows. It may round a sum of floats
// after each row.
func commutative(a *expr.Aggregate) bool {
	if m := methodOf(a); m == counted || m == smallest || m == largest {
		return true
	}
	names := []string{"sum", "avg", "bit_and", "bit_or", "bit_xor", "stddev", "stddev_pop", "stddev_samp", "variance", "var_pop", "var_samp"}
	return a.Func.IsBuiltin() && slices.Contains(names, a.Func.Name) && a.Type().Phys != types.Float64 && a.Type().Phys != types.Float32
}

// accumulator maintains an aggregate that is not recomputed.
type accumulator struct {
	*expr.Aggregate
	method method
	values multiset // by group and value, for DISTINCT, smallest and largest
	format keyFormat
}

// aggregation emits the keys of each group, the results of the accumulators, and then the recomputed aggregates.
type aggregation struct {
	out          *stream
	keys         keyFormat
	accumulators []accumulator
	groups       multiset
	spellings    *multiset // the keys as the rows of each group have them; nil if equal keys are identical
	rows         multiset  // by group, if recompute is not nil
	recompute    delegated
	partials     *partials // replaces recompute, if it is not nil
	// copies returns how often a group is emitted.
	copies func(*group) int64
	dirty  map[string]*group
	bytes  int
	// inputs has the types of the keys and of the accumulators' arguments.
	inputs     []*types.Type
	summarizer *summarizer // during Summarize
}

type group struct {
	keys   string // of one of its rows
	count  int64
	sums   []sum // by accumulator
	output change
	// spellings has the changes of aggregation.spellings since the last flush.
	spellings map[string]int64
	// partial is the encoded state of aggregation.partials, or "" if it has to be rebuilt. It lacks the rows of inserted.
	partial  string
	inserted []change
}

// aggregate groups a stream. The Expr of each of aggregates is an *expr.Aggregate.
func (c *Circuit) aggregate(in *stream, keys, aggregates []logical.Target) *aggregation {
	cols, list := split(keys)
	a := &aggregation{keys: c.keyFormat(list...), groups: c.newMultiset(), dirty: map[string]*group{}}
	a.copies = func(g *group) int64 { return min(max(g.count, 0), 1) }
	if slices.ContainsFunc(a.keys, hasSpellings) {
		c.describe("spellings")
		a.spellings = new(c.newMultiset())
	}
	others := &logical.Query{Grouped: true, Aggregates: true, GroupBy: slices.Clone(list)}
	for _, t := range aggregates {
		call := t.Expr.(*expr.Aggregate)
		if c.OrderDependent = c.OrderDependent || !commutative(call); methodOf(call) == recomputed {
			others.Targets = append(others.Targets, t)
		} else {
			cols, list = append(cols, columnOf(t.ID, call)), append(list, a.addAccumulator(c, call))
		}
	}
	if more, _ := split(others.Targets); more != nil {
		cols, a.rows, a.recompute = append(cols, more...), c.newMultiset(), c.delegate(in.cols, others, nil)
		a.partials = c.newPartials(in.cols, others.Targets)
	}
	for _, e := range list {
		a.inputs = append(a.inputs, e.Type())
	}
	if a.groups.section == QueueSection+1 && len(c.starts) == 0 {
		c.leading = a
	}
	c.forEach(in, list, a.add)
	c.flushes = append(c.flushes, a.flush)
	a.out = c.newStream(cols)
	for a.out.unique = true; len(a.out.key) < len(keys); {
		a.out.key = append(a.out.key, len(a.out.key))
	}
	return a
}

// keepEmptyGroup makes an aggregation without keys emit its row also for no input.
func (a *aggregation) keepEmptyGroup(c *Circuit) {
	a.copies = func(*group) int64 { return 1 }
	c.starts = append(c.starts, func() error {
		_, err := a.load(nil, 0, identity(""))
		return err
	})
}

// addAccumulator returns its input, which is null for the rows that it ignores.
func (a *aggregation) addAccumulator(c *Circuit, call *expr.Aggregate) expr.Expr {
	acc, input := accumulator{Aggregate: call, method: methodOf(call)}, expr.Expr(expr.NewConst(types.BoolType, true))
	c.describe("accumulator", acc.method, call.Distinct)
	if !call.Star {
		input = call.Args[0]
	}
	if call.Distinct || acc.method >= smallest {
		acc.values, acc.format = c.newMultiset(), c.keyFormat(input)
		if acc.format[0].Desc = acc.method == largest; acc.method == smallest || acc.method == largest {
			c.requireOrder(acc.format)
		}
	}
	a.accumulators = append(a.accumulators, acc)
	return filtered(input, call.Filter)
}

func (a *aggregation) add(ch change, values []*vector.Vector, i int) error {
	if a.summarizer != nil {
		return a.summarizer.add(ch, values, i)
	}
	key := identity(a.keys.encode(values, i))
	g, err := a.load(values[:len(a.keys)], i, key)
	if err == nil {
		err = a.accumulate(key, g, ch.weight, values, i)
	}
	if a.recompute != nil && err == nil {
		err = a.addRow(key, g, ch)
	}
	if err != nil {
		return err
	}
	return a.flushIfFull()
}

func (a *aggregation) flushIfFull() error {
	if a.bytes <= threshold.DataflowBufferBytes {
		return nil
	}
	return a.flush()
}

// accumulate adds a row to the count, the keys and the accumulators of a group.
func (a *aggregation) accumulate(key string, g *group, weight int64, values []*vector.Vector, i int) (err error) {
	if a.spellings != nil {
		if g.spellings == nil {
			g.spellings = map[string]int64{}
		}
		keys := encode(values[:len(a.keys)], i)
		if g.spellings[keys] == 0 {
			a.bytes += len(keys) + 250
		}
		g.spellings[keys] += weight
	}
	g.count += weight
	for k := 0; k < len(a.accumulators) && err == nil; k++ {
		if input := values[len(a.keys)+k:][:1]; !input[0].Null(i) {
			err = a.accumulators[k].add(key, &g.sums[k], input, i, weight)
		}
	}
	return err
}

func (acc *accumulator) add(group string, s *sum, input []*vector.Vector, i int, weight int64) error {
	if acc.method >= smallest {
		value := encode(input, i)
		return acc.values.adjust(group+acc.format.encode(input, i)+identity(value), change{value, weight}, 0)
	}
	value := input[0]
	if acc.Distinct { // only the first and last of equal values count
		e, err := acc.values.add(group+identity(acc.format.encode(input, i)), change{encode(input, i), weight}, 0)
		if weight = min(max(e.weight, 0), 1) - min(max(e.weight-weight, 0), 1); weight == 0 || err != nil {
			return err
		}
		value, i = vector.New(value.Type, 1), 0
		if err := decode([]byte(e.row), []*vector.Vector{value}, 0); err != nil {
			return err
		}
	}
	if s.count += weight; acc.method == counted {
		return nil
	}
	return s.add(value, i, weight)
}

// result returns the encoded value.
func (acc *accumulator) result(group string, s *sum) (string, error) {
	switch acc.method {
	case counted:
		return string(AppendValue(nil, vector.Value(types.Int8, s.count), 0)), nil
	case summed, averaged:
		v, err := s.result(acc.T, acc.method == averaged)
		return string(AppendValue(nil, v, 0)), err
	}
	value, found, err := acc.values.scan(group).next()
	if !found {
		value = null
	}
	return value, err
}

// load returns a group, and marks it for flush.
func (a *aggregation) load(keys []*vector.Vector, i int, key string) (*group, error) {
	if g := a.dirty[key]; g != nil {
		return g, nil
	}
	g := &group{keys: encode(keys, i), sums: make([]sum, len(a.accumulators))}
	e, err := a.groups.get(key)
	if e.weight != 0 && err == nil {
		r := reader{rest: []byte(e.row)}
		g.count, g.keys, g.output = e.extra, string(r.bytes()), change{string(r.bytes()), r.number()}
		for k := range g.sums {
			g.sums[k].read(&r)
		}
		if err = r.err; a.partials != nil {
			g.partial = string(r.rest)
		}
	}
	a.dirty[key], a.bytes = g, a.bytes+len(e.row)+len(g.keys)+150*(1+len(g.sums))
	return g, err
}

func (a *aggregation) store(key string, g *group) error {
	value := binary.AppendVarint(appendBytes(appendBytes(nil, g.keys), g.output.row), g.output.weight)
	e, used := entry{key: key, extra: g.count}, g.count != 0 || g.output.weight != 0
	for k := range g.sums {
		value, used = g.sums[k].append(value), used || !g.sums[k].empty()
	}
	if used { // a release that does not know the partial state drops it here, so it is never outdated
		e.change = change{string(value) + g.partial, 1}
	}
	return a.groups.put(e)
}

func (a *aggregation) flush() error {
	for _, key := range slices.Sorted(maps.Keys(a.dirty)) {
		g := a.dirty[key]
		if err := a.chooseSpelling(key, g); err != nil {
			return err
		}
		now, err := a.result(key, g)
		if err == nil && now != g.output {
			err = a.out.emitAll([]change{{g.output.row, -g.output.weight}, now})
		}
		if g.output = now; err == nil {
			err = a.store(key, g)
		}
		if err != nil {
			return err
		}
	}
	clear(a.dirty)
	a.bytes = 0
	return nil
}

func (a *aggregation) result(key string, g *group) (change, error) {
	now := change{g.keys, a.copies(g)}
	if now.weight == 0 {
		g.partial = ""
		return change{}, nil
	}
	for k := range a.accumulators {
		value, err := a.accumulators[k].result(key, &g.sums[k])
		if now.row += value; err != nil {
			return now, err
		}
	}
	if a.recompute == nil {
		return now, nil
	} else if a.partials != nil {
		rest, err := a.partialResults(key, g)
		return change{now.row + rest, now.weight}, err
	}
	rest := strings.Repeat(null, len(a.out.cols)-len(a.keys)-len(a.accumulators))
	err := a.recompute(func() rowSource { return a.rows.scan(key).next }, func(values []*vector.Vector, i int) error {
		rest = encode(values, i)
		return nil
	})
	now.row += rest
	return now, err
}

// hasSpellings reports whether equal values can differ, like 1.0 and 1.00, or citext in two cases.
func hasSpellings(key keycodec.Column) bool {
	if t := key.Type.Root(); t == types.Text || t.OID == types.OIDVarchar {
		return collate.Loose(uint32(key.Collation))
	}
	return keycodec.Lossy(key)
}

// chooseSpelling gives a group the keys of another row when the last one with its present keys is gone.
func (a *aggregation) chooseSpelling(key string, g *group) error {
	if g.spellings == nil {
		return nil
	}
	for _, keys := range slices.Sorted(maps.Keys(g.spellings)) {
		if _, err := a.spellings.add(key+identity(keys), change{keys, g.spellings[keys]}, 0); err != nil {
			return err
		}
	}
	if present, err := a.spellings.get(key + identity(g.keys)); present.weight > 0 || g.count <= 0 || err != nil {
		return err
	}
	keys, found, err := a.spellings.scan(key).next()
	if found {
		g.keys = keys
	}
	return err
}
