package dataflow

import (
	"fmt"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Contribution is the effect on a circuit of some rows that will never be deleted: partial aggregates, or else the rows. Values are
// text, so that it is valid in a restored database, where OIDs differ.
type Contribution struct {
	Feed int         `json:"feed"`
	Rows [][]*string `json:"rows,omitempty"`
	// Layout describes the aggregation that Groups belong to.
	Layout string    `json:"layout,omitempty"`
	Groups []Partial `json:"groups,omitempty"`
}

// Partial is a partial aggregate of one group.
type Partial struct {
	// Values has the keys, and then for each accumulator its minimum or maximum, if it has one.
	Values []*string `json:"values"`
	Count  int64     `json:"count"`
	Sums   []byte    `json:"sums"`
}

// ContributionBytes is about the most that a Contribution should hold.
const ContributionBytes = 1 << 20

func mismatchError() error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the saved contribution of dropped partitions does not fit the query of the view")
}

// AddRow adds an encoded row whose columns have the given types.
func (k *Contribution) AddRow(style *format.Context, columns []*types.Type, row []byte) error {
	values, texts := newRow(columns), make([]*string, len(columns))
	if err := decode(row, values, 0); err != nil {
		return err
	}
	for n, v := range values {
		texts[n] = textOf(style, v, 0)
	}
	k.Rows = append(k.Rows, texts)
	return nil
}

func newRow(columns []*types.Type) (values []*vector.Vector) {
	for _, t := range columns {
		values = append(values, vector.New(t.Undomained(), 1))
	}
	return values
}

func textOf(style *format.Context, v *vector.Vector, i int) *string {
	if v.Null(i) {
		return nil
	}
	return new(string(format.AppendText(nil, style, v, i)))
}

func (c *Circuit) parseRow(columns []*types.Type, texts []*string) ([]*vector.Vector, error) {
	if len(texts) != len(columns) {
		return nil, mismatchError()
	}
	values := newRow(columns)
	for n, v := range values {
		if texts[n] == nil {
			v.SetNull(0)
		} else if err := format.ParseText(c.env.Eval.Format, v.Type, -1, *texts[n], v, 0); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// CanSummarize reports whether the only feed leads, without any state in between, to aggregates whose parts can be merged.
func (c *Circuit) CanSummarize() bool {
	return len(c.Feeds) == 1 && c.leading != nil && c.leading.recompute == nil &&
		!slices.ContainsFunc(c.leading.accumulators, func(acc accumulator) bool { return acc.Distinct })
}

// Summarize reduces the rows that push passes to Push to partial aggregates. It needs CanSummarize, and does not use the state.
func (c *Circuit) Summarize(push func() error, save func(*Contribution) error) error {
	z := &summarizer{of: c.leading, style: c.env.Eval.Format, save: save, groups: map[string]*partialGroup{}}
	c.leading.summarizer = z
	defer func() { c.leading.summarizer = nil }()
	return inTurn([]func() error{push, c.Propagate, z.flush})
}

// summarizer takes the input of an aggregation in its place.
type summarizer struct {
	of     *aggregation
	style  *format.Context
	save   func(*Contribution) error
	groups map[string]*partialGroup
	bytes  int
}

type partialGroup struct {
	Partial
	sums     []sum
	extremes []string // the sort keys of the minima and maxima
}

func (z *summarizer) add(weight int64, values []*vector.Vector, i int) error {
	keys, inputs := values[:len(z.of.keys)], values[len(z.of.keys):]
	key := encode(keys, i)
	g := z.groups[key]
	if g == nil {
		g = &partialGroup{Partial{Values: make([]*string, len(values))}, make([]sum, len(inputs)), make([]string, len(inputs))}
		for n, v := range keys {
			g.Values[n] = textOf(z.style, v, i)
		}
		z.groups[key], z.bytes = g, z.bytes+len(key)+20*(1+len(inputs))
	}
	g.Count += weight
	for n := range z.of.accumulators {
		switch acc, input := &z.of.accumulators[n], inputs[n:n+1]; {
		case input[0].Null(i):
		case acc.method < smallest:
			if err := acc.add("", &g.sums[n], input, i, weight); err != nil {
				return err
			}
		default:
			if order := acc.format.encode(input, i); g.Values[len(keys)+n] == nil || order < g.extremes[n] {
				z.bytes += len(order) - len(g.extremes[n])
				g.extremes[n], g.Values[len(keys)+n] = order, textOf(z.style, input[0], i)
			}
		}
	}
	if z.bytes < ContributionBytes {
		return nil
	}
	return z.flush()
}

func (z *summarizer) flush() error {
	k := &Contribution{Layout: z.of.layout()}
	for _, g := range z.groups {
		for n := range g.sums {
			g.Sums = g.sums[n].append(g.Sums)
		}
		k.Groups = append(k.Groups, g.Partial)
	}
	clear(z.groups)
	z.bytes = 0
	return z.save(k)
}

// layout has the number of keys, and for each accumulator its method, with an f if it computes in floating point.
func (a *aggregation) layout() string {
	text := fmt.Sprint(len(a.keys))
	for _, acc := range a.accumulators {
		if text += fmt.Sprint(" ", acc.method); acc.T.Phys == types.Float32 || acc.T.Phys == types.Float64 {
			text += "f"
		}
	}
	return text
}

// Merge adds a contribution, as if its rows were pushed.
func (c *Circuit) Merge(k *Contribution) error {
	if k.Feed < 0 || k.Feed >= len(c.Feeds) || k.Groups != nil && (!c.CanSummarize() || k.Layout != c.leading.layout()) {
		return mismatchError()
	}
	var columns []*types.Type
	for _, col := range c.feedColumns[k.Feed] {
		columns = append(columns, col.Type)
	}
	for _, texts := range k.Rows {
		values, err := c.parseRow(columns, texts)
		if err == nil {
			err = c.inputs[k.Feed].emit(encode(values, 0), 1)
		}
		if err != nil {
			return err
		}
	}
	for _, p := range k.Groups {
		values, err := c.parseRow(c.leading.inputs, p.Values)
		if err == nil {
			err = c.leading.merge(p, values)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// merge adds the sums of a partial aggregate to its group, and its keys and extremes as a row with the weight of all its rows.
func (a *aggregation) merge(p Partial, values []*vector.Vector) error {
	g, err := a.load(values[:len(a.keys)], 0, identity(a.keys.encode(values, 0)))
	if err != nil {
		return err
	}
	r := reader{rest: p.Sums}
	for n := range g.sums {
		if err := g.sums[n].merge(&r); err != nil {
			return err
		}
	}
	return a.add(change{weight: p.Count}, values, 0)
}
