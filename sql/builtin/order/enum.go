package order

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// enums compares enum values, which are their labels' positions, and lists labels.
func enums(t function.Table) {
	order := loop.Values(loop.CompareFloats)
	for op, suffix := range loop.Suffixes {
		t["enum_"+suffix] = loop.Floats[float64, float64](loop.Op(op))
	}
	t["enum_cmp"], t["enum_larger"], t["enum_smaller"] = loop.Cmp(order), loop.Pick(true, order), loop.Pick(false, order)
	t["enum_first"] = function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		return end(c, i, out, func(labels []types.Label) *types.Label { return &labels[0] })
	})
	t["enum_last"] = function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		return end(c, i, out, func(labels []types.Label) *types.Label { return &labels[len(labels)-1] })
	})
	t["enum_range_all"] = function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		return labelsBetween(c, nil, nil, i, out)
	})
	t["enum_range_bounds"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		var bounds [2]*float64
		for k, a := range args {
			if !a.Null(i) {
				bounds[k] = &vector.Of[float64](a)[a.Index(i)]
			}
		}
		return labelsBetween(c, bounds[0], bounds[1], i, out)
	})
}

// end gives the first or last label of the argument's type.
func end(c *function.Call, i int, out *vector.Vector, pick func([]types.Label) *types.Label) error {
	t := c.Args[0].Root()
	if len(t.Labels) == 0 {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "enum %s contains no values", format.TypeName(t, -1))
	}
	l := pick(t.Labels)
	vector.Of[float64](out)[i] = l.Position
	return format.CheckLabelUsable(c.Env.Format, t, l)
}

// labelsBetween gives an array of the labels from one to another; nil leaves an end open.
func labelsBetween(c *function.Call, from, to *float64, i int, out *vector.Vector) error {
	t := c.Return.Root().Elem
	labels := slices.DeleteFunc(slices.Clone(t.Labels), func(l types.Label) bool {
		return from != nil && l.Position < *from || to != nil && l.Position > *to
	})
	elems := vector.New(t, len(labels))
	for k := range labels {
		if err := format.CheckLabelUsable(c.Env.Format, t, &labels[k]); err != nil {
			return err
		}
		vector.Of[float64](elems)[k] = labels[k].Position
	}
	out.SetBytes(i, array.FromVector(t.OID, elems, len(labels)))
	return nil
}
