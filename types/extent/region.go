package extent

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"datapunk/types/geometry"
	"datapunk/types/vector"
)

// The strategies by which gist's operator classes number their operators (pg_amop.amopstrategy).
const (
	Left = 1 + iota
	NotRightOf
	Overlaps
	NotLeftOf
	Right
	Same // of ranges: Adjacent
	Contains
	Within
	NotAbove
	Below
	Above
	NotBelow

	ContainsElement = 16
	Equal           = 18
	Differs         = 19 // of networks, as those that follow
	Less            = 20
	NotGreater      = 21
	Greater         = 22
	NotLess         = 23
	WithinNetwork   = 24
	InNetwork       = 25
	HasNetwork      = 26
	ContainsNetwork = 27

	PointInBox     = 28 // of points, as those that follow
	PointBelow     = 29
	PointAbove     = 30
	PointInPolygon = 48
	PointInCircle  = 68
)

// ends are the numbers from one to another, both included.
type ends struct{ from, to uint64 }

var all = ends{0, math.MaxUint64}

func (e ends) and(o ends) ends { return ends{max(e.from, o.from), min(e.to, o.to)} }

func (e ends) hull(o ends) ends { return ends{min(e.from, o.from), max(e.to, o.to)} }

// Region is a set of extents, given as bounds on their low and high ends.
type Region struct {
	low, high [2]ends
	empty     bool // those without an extent count too
	nothing   bool // no others do
	shorter   bool // so do those that lack dimensions (Class.Lacks), wherever the region lies in these
}

// Everywhere is the region of all values but NULL.
func Everywhere() Region {
	return Region{low: [2]ends{all, all}, high: [2]ends{all, all}, empty: true}
}

// And returns the intersection of two regions.
func (r Region) And(o Region) Region {
	for d := range r.low {
		r.low[d], r.high[d] = r.low[d].and(o.low[d]), r.high[d].and(o.high[d])
	}
	r.empty, r.nothing, r.shorter = r.empty && o.empty, r.nothing || o.nothing, r.shorter || o.shorter
	return r
}

// Region returns the region of the values for which the operator of a strategy may be true, with q as its right operand.
func (s *Space) Region(strategy int, q Extent) Region {
	r := Everywhere()
	if q.empty {
		// Everything contains an empty value, and only an empty value is contained in it.
		switch strategy {
		case Contains:
		case Within, Equal:
			r.nothing = true
		default:
			r.nothing, r.empty = true, false
		}
		return r
	}
	if r.empty = strategy == Within && s.dims == 1 || strategy == Differs; q.unmeasurable {
		return r
	}
	// Each end is allowed to miss by as much as the operators forgive.
	from := func(n uint64) ends { return ends{s.less(n, q.slack), math.MaxUint64} }
	to := func(n uint64) ends { return ends{0, s.more(n, q.slack)} }
	at := func(n uint64) ends { return ends{s.less(n, q.slack), s.more(n, q.slack)} }
	each := func(fn func(d int)) {
		for d := range s.dims {
			fn(d)
		}
	}
	if strategy == Same && s.dims == 1 {
		strategy = Overlaps // ranges that touch have a number in common
	}
	switch strategy {
	case Left:
		r.high[0] = to(q.low[0])
	case NotRightOf:
		r.high[0] = to(q.high[0])
	case Overlaps:
		each(func(d int) { r.low[d], r.high[d] = to(q.high[d]), from(q.low[d]) })
	case NotLeftOf:
		r.low[0] = from(q.low[0])
	case Right:
		r.low[0] = from(q.high[0])
	case Same, Equal:
		each(func(d int) { r.low[d], r.high[d] = at(q.low[d]), at(q.high[d]) })
	case Contains, ContainsElement, HasNetwork, ContainsNetwork:
		for d := range s.dims - q.lacks {
			r.low[d], r.high[d] = to(q.low[d]), from(q.high[d])
		}
	case Within, WithinNetwork, InNetwork, PointInBox, PointInPolygon, PointInCircle:
		each(func(d int) { r.low[d], r.high[d] = from(q.low[d]), to(q.high[d]) })
		r.shorter = s.class.Lacks != nil
	case NotAbove:
		r.high[1] = to(q.high[1])
	case Below, PointBelow:
		r.high[1] = to(q.low[1])
	case Above, PointAbove:
		r.low[1] = from(q.high[1])
	case NotBelow:
		r.low[1] = from(q.low[1])
	case Less, NotGreater:
		r.low[0] = to(q.low[0])
	case Greater, NotLess:
		r.low[0] = from(q.low[0])
	}
	return r
}

// Nears reports whether the space supports Near.
func (s *Space) Nears() bool { return s.class.Box != nil }

// Near returns the region of the values within a distance of row i of v.
func (s *Space) Near(v *vector.Vector, i int, within float64) Region {
	low, high, ok := s.class.around(v.String(i), within)
	if !ok {
		return Everywhere()
	}
	return s.Region(Overlaps, boxed(geometry.Point{X: low[0], Y: low[1]}, geometry.Point{X: high[0], Y: high[1]}))
}

func (c *Class) around(value string, within float64) (low, high [2]float64, ok bool) {
	if c.Around != nil {
		return c.Around(value, within)
	}
	low, high, ok = c.Box(value)
	const lost = 1e-12 // of each number in computing distances
	for d := range low {
		low[d] -= within + lost*(within+math.Abs(low[d]))
		high[d] += within + lost*(within+math.Abs(high[d]))
	}
	return low, high, ok
}

func (s *Space) less(n uint64, slack float64) uint64 {
	if s.dims == 1 {
		return n
	}
	return ordered(number(n) - tolerance - slack)
}

func (s *Space) more(n uint64, slack float64) uint64 {
	if s.dims == 1 {
		return n
	}
	return ordered(number(n) + tolerance + slack)
}

// Stretch is the forms from one to another, both included with all that begins with them.
type Stretch struct {
	From, To []byte
	// In a plane, the values are in the rectangle x, y. The Z-order range between its corners has many others too.
	plane, cut bool
	x, y       ends
}

// Cut gives smaller stretches with the same values of the region, or none if it is not to be cut.
func (s *Stretch) Cut() []Stretch {
	if !s.plane || s.cut {
		return nil
	}
	out := cut(nil, s.From[0], s.x, s.y, cuts)
	for i := range out {
		out[i].cut = true
	}
	return out
}

// Plane reports whether the key range includes keys outside the region.
func (s *Stretch) Plane() bool { return s.plane }

// Has reports whether a key within the range may belong to the region.
func (s *Stretch) Has(form []byte) bool {
	if !s.plane {
		return true
	}
	x, y := cornerOf(form)
	return s.x.has(x) && s.y.has(y)
}

// sizes is the number of size classes, from 0 to 64 bits.
const sizes = 65

// Stretches returns the key ranges that cover a region, in order.
func (s *Space) Stretches(r Region) []Stretch {
	out := make([]Stretch, 0, sizes+4)
	one := func(b byte) { out = append(out, Stretch{From: []byte{b}, To: []byte{b}}) }
	line := func(b byte, e ends) {
		if e.from <= e.to {
			forms := binary.BigEndian.AppendUint64(append(make([]byte, 0, 18), b), e.from)
			forms = binary.BigEndian.AppendUint64(append(forms, b), e.to)
			out = append(out, Stretch{From: forms[:9:9], To: forms[9:]})
		}
	}
	if r.empty {
		one(none)
	}
	if r.nothing {
		return out
	}
	low, high := r.low[0], r.high[0]
	bare, endless := low.from == 0, high.to == math.MaxUint64
	if s.dims == 2 || bare && endless {
		one(anywhere)
	}
	if s.dims == 1 {
		if bare {
			line(noLower, high)
		}
		if endless {
			line(noUpper, low)
		}
	}
	for size := range sizes {
		b := byte(sized + size)
		longest := uint64(1)<<size - 1
		if s.dims == 1 {
			shortest := longest - longest/2
			if high.to >= shortest {
				line(b, low.and(ends{minus(high.from, longest), high.to - shortest}))
			}
			continue
		}
		first := len(out)
		for _, c := range r.corners(size) {
			if !c.empty() {
				out = append(out, between(b, c.x, c.y))
			}
		}
		out = out[:first+len(disjoint(out[first:]))]
	}
	return out
}

// disjoint sorts the key ranges of a plane in place. If any overlap, it replaces them by one that covers all.
func disjoint(list []Stretch) []Stretch {
	slices.SortFunc(list, func(a, b Stretch) int { return bytes.Compare(a.From, b.From) })
	for i := 1; i < len(list); i++ {
		if bytes.Compare(list[i].From, list[i-1].To) <= 0 {
			x, y := list[0].x, list[0].y
			for _, s := range list {
				x, y = x.hull(s.x), y.hull(s.y)
			}
			return append(list[:0], between(list[0].From[0], x, y))
		}
	}
	return list
}

// minus is a - b, or 0 if that is less.
func minus(a, b uint64) uint64 { return a - min(a, b) }
