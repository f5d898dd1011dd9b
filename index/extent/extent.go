// Package extent finds values by where they lie (types/extent): ranges on a line, shapes in a plane, networks
// among addresses. It implements gist and spgist, and the BRIN indexes without range summaries.
//
// Such an index has no pages of its own, which writers would meet in: its entries are put like any others, by the
// extents of their values, and a search is some spans of keys whose entries may fit. Columns whose values have no extent
// come first, wherever they were declared, since equality with one bounds all that follows. All values are in the entry's
// value once more.
package extent

import (
	"bytes"
	"slices"

	"datapunk/index"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/extent"
	"datapunk/types/fit"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Kind is the package's index.Kind.
type Kind struct{}

// Ability is that of index.Kind.
func (Kind) Ability() index.Ability { return index.Ability{Holds: true} }

// Supports is that of index.Kind.
func (Kind) Supports(k index.Key) error {
	if space(k) != nil {
		return nil
	}
	return keycodec.Supported(k.Type)
}

// First is that of index.Finder: the column by which the entries are first ordered.
func (Kind) First(keys []index.Key) int {
	return max(slices.IndexFunc(keys, func(k index.Key) bool { return space(k) == nil }), 0)
}

// Answers is that of index.Finder.
func (Kind) Answers(k index.Key, _ int, value *types.Type, _ *vector.Vector) index.Answer {
	key, t := k.Type.Root(), value.Root()
	return index.Answer{Helps: space(k) != nil || key == t || types.IsInteger(key) && types.IsInteger(t)}
}

// Nears is that of index.Finder. What has no distance is another type: cube ~> integer.
func (Kind) Nears(k index.Key, value *types.Type) bool {
	s := space(k)
	return s != nil && s.Nears() && value.Root() == k.Type.Root()
}

func space(k index.Key) *extent.Space { return extent.For(k.Type, k.Class) }

// Open is that of index.Kind.
func (Kind) Open(d index.Def) index.Index {
	x := &extents{Def: d}
	x.spaces = sliceutil.Map(d.Keys, space)
	for _, has := range []bool{false, true} {
		for k, s := range x.spaces {
			if (s != nil) == has {
				x.order = append(x.order, k)
			}
		}
	}
	return x
}

type extents struct {
	index.Def
	spaces []*extent.Space // of the keys, nil for one whose values have no extent
	order  []int           // in which the keys are in an entry
}

func (x *extents) Entry(e index.Entry, keys, cols []*vector.Vector, i int, rowKey []byte) index.Entry {
	e.Key, e.HasNull = append(e.Key[:0], x.Prefix...), false
	for _, k := range x.order {
		if e.HasNull = e.HasNull || keys[k].Null(i); x.spaces[k] != nil {
			e.Key = x.spaces[k].Append(e.Key, keys[k], i)
		} else {
			e.Key = keycodec.Append(e.Key, x.Keys[k].Column, keys[k], i)
		}
	}
	e.Bare = len(e.Key)
	e.Key = append(e.Key, rowKey...)
	e.Value = index.AppendRowKey(e.Value[:0], rowKey)
	for _, v := range keys {
		e.Value = index.AppendColumn(e.Value, v, i)
	}
	for _, p := range x.Covered {
		e.Value = index.AppendColumn(e.Value, cols[p], i)
	}
	return e
}

func (x *extents) Place(int) index.Place { return index.InValue }

// Equality is that of index.Searched.
func (x *extents) Equality(key, strategy int) bool {
	if x.spaces[key] != nil {
		return strategy == extent.Equal
	}
	return strategy == equal
}

// Search is that of index.Searched.
func (x *extents) Search(r index.Reading, lists [][]index.Condition) kv.Scanner {
	if len(lists) == 1 && !r.Each && x.inPlane(lists[0]) {
		return &skipScan{open: r.Open, region: region(x.spaces[x.order[0]], lists[0]), prefix: x.Prefix,
			rest: kv.Span{Start: x.Prefix, End: keycodec.Successor(x.Prefix)}}
	}
	var spans []span
	for _, conds := range lists {
		spans = append(spans, x.spans(conds)...)
	}
	if len(lists) > 1 {
		spans = united(spans)
	}
	if len(spans) == 0 {
		return nil
	}
	l := &leaping{open: r.Open, spans: spans, each: r.Each}
	if r.Each {
		l.sieve = sieveOf(spans)
	}
	return l
}

// inPlane reports whether conditions ask only for a region of a plane that is the first column.
func (x *extents) inPlane(conds []index.Condition) bool {
	first := x.order[0]
	return len(conds) > 0 && x.spaces[first] != nil && x.spaces[first].Plane() &&
		!slices.ContainsFunc(conds, func(c index.Condition) bool { return c.Key != first || c.Value.Null(0) })
}

// span is a part of the index.
type span struct {
	kv.Span
	before  []byte // the key up to the last column that was sought
	stretch extent.Stretch
}

func newSpan(before []byte, s extent.Stretch) span {
	return span{kv.Span{Start: slices.Concat(before, s.From), End: keycodec.Successor(slices.Concat(before, s.To))}, before, s}
}

// mostSpans bounds how many values of the first columns are looked for together with the next one.
const mostSpans = 64

// spans are where the entries lie that may meet all conditions, in their order.
func (x *extents) spans(conds []index.Condition) []span {
	if len(conds) == 0 {
		return []span{{Span: kv.Span{Start: x.Prefix, End: keycodec.Successor(x.Prefix)}}}
	}
	var spans []span
	known := [][]byte{x.Prefix} // what keys may begin with
	for _, k := range x.order {
		var on []index.Condition
		for _, c := range conds {
			if c.Value.Null(0) {
				return nil
			}
			if c.Key == k {
				on = append(on, c)
			}
		}
		if len(on) == 0 {
			break
		}
		next := x.stretches(k, on)
		if len(spans) > 0 && len(known)*len(next) > mostSpans {
			break
		}
		spans = make([]span, 0, len(known)*len(next))
		single := true
		for _, b := range known {
			for _, s := range next {
				spans = append(spans, newSpan(b, s))
				single = single && bytes.Equal(s.From, s.To)
			}
		}
		if !single {
			break
		}
		known = nil
		for _, s := range spans {
			known = append(known, s.Start)
		}
	}
	return spans
}

// united brings spans into their order, each key being in one of them alone.
func united(spans []span) []span {
	slices.SortFunc(spans, func(a, b span) int { return bytes.Compare(a.Start, b.Start) })
	out := spans[:0]
	for _, s := range spans {
		if n := len(out) - 1; n >= 0 && (out[n].End == nil || bytes.Compare(s.Start, out[n].End) < 0) {
			if out[n].End != nil && (s.End == nil || bytes.Compare(out[n].End, s.End) < 0) {
				out[n].End = s.End
			}
			out[n].stretch = extent.Stretch{} // not to be cut
			continue
		}
		out = append(out, s)
	}
	return out
}

// The strategies of values without an extent, as btree numbers them.
const (
	less = 1 + iota
	notGreater
	equal
	notLess
	greater
)

// region is where the extents lie that may meet all conditions.
func region(space *extent.Space, conds []index.Condition) extent.Region {
	r := extent.Everywhere()
	for _, c := range conds {
		if c.Within != nil {
			r = r.And(space.Near(c.Value, 0, vector.Of[float64](c.Within)[0]))
		} else {
			r = r.And(space.Region(c.Strategy, space.Of(c.Value, 0)))
		}
	}
	return r
}

// stretches are where a key's values lie that may meet conditions on it.
func (x *extents) stretches(k int, conds []index.Condition) []extent.Stretch {
	if space := x.spaces[k]; space != nil {
		return space.Stretches(region(space, conds))
	}
	// Bounds that do not belong to the stretch are in it all the same: the operator is asked again.
	present, _ := keycodec.NotNull()
	low, high := []byte(nil), []byte{present}
	for _, c := range conds {
		form := keycodec.Append(nil, x.Keys[k].Column, fit.Near(c.Value, x.Keys[k].Type), 0)
		if c.Strategy >= equal && c.Strategy <= greater && bytes.Compare(form, low) > 0 {
			low = form
		}
		if c.Strategy <= equal && (len(high) == 1 || bytes.Compare(form, high) < 0) {
			high = form
		}
	}
	if len(high) > 1 && bytes.Compare(low, high) > 0 {
		return nil
	}
	return []extent.Stretch{{From: low, To: high}}
}

// Part is a key column as entries have it: an extent of one or two dimensions, or else its key form.
type Part struct {
	keycodec.Column
	Dimensions int
}

// Parts returns what precedes the row key in the entries of an index, or nil if the index is of another kind.
func Parts(of index.Index) (parts []Part) {
	x, ok := of.(*extents)
	if !ok {
		return nil
	}
	for _, k := range x.order {
		part := Part{Column: x.Keys[k].Column}
		if s := x.spaces[k]; s != nil && s.Plane() {
			part.Dimensions = 2
		} else if s != nil {
			part.Dimensions = 1
		}
		parts = append(parts, part)
	}
	return parts
}
