package dataflow

import (
	"fmt"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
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
	// States has the partial states of the other aggregates.
	States []*string `json:"states,omitempty"`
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

func newRow(columns []*types.Type) []*vector.Vector {
	return sliceutil.Map(columns, func(t *types.Type) *vector.Vector { return vector.New(t.BaseType(), 1) })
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

// layout has the number of keys, and for each accumulator its method, with an f if it computes in floating point. The names of
// the aggregates with partial states follow.
func (a *aggregation) layout() string {
	text := fmt.Sprint(len(a.keys))
	for _, acc := range a.accumulators {
		if text += fmt.Sprint(" ", acc.method); acc.T.Phys == types.Float32 || acc.T.Phys == types.Float64 {
			text += "f"
		}
	}
	if a.partials != nil {
		for _, call := range a.partials.calls {
			text += " " + call.Func.Name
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
	key := identity(a.keys.encode(values, 0))
	g, err := a.load(values[:len(a.keys)], 0, key)
	r := reader{rest: p.Sums}
	for n := 0; n < len(g.sums) && err == nil; n++ {
		err = g.sums[n].merge(&r)
	}
	if err == nil {
		err = a.accumulate(key, g, p.Count, values, 0)
	}
	if g.partial, g.inserted = "", nil; err == nil {
		err = a.retainStates(key, p)
	}
	if err != nil {
		return err
	}
	return a.flushIfFull()
}

func (a *aggregation) retainStates(key string, p Partial) error {
	if a.partials == nil {
		return nil
	}
	state, err := a.rows.c.parseRow(a.partials.columns, p.States)
	if err != nil {
		return err
	}
	return a.partials.retain(key, state)
}
