package partition

import (
	"bytes"
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// Span is the range [From, To) of a key column's encoded values. Value is set if it has a single value.
type Span struct {
	From, To []byte
	Value    *vector.Vector
}

// Spans are the values that a column may have, null among them: in order, apart from each other.
type Spans []Span

// Whole returns the set of all values of a column, including null.
func Whole() Spans { return Spans{{From: []byte{}, To: []byte{0xff}}} }

// Present has every value of a column.
func Present() Spans {
	from, to := keycodec.NotNull()
	return Spans{{From: []byte{from}, To: []byte{to}}}
}

// Null returns the set that has only null.
func Null() Spans {
	form := keycodec.AppendNull(nil, keycodec.Column{})
	return Spans{{From: form, To: keycodec.Successor(form)}}
}

// Point has one value.
func Point(form []byte, v *vector.Vector) Spans {
	return Spans{{From: form, To: keycodec.Successor(form), Value: v}}
}

// And returns the intersection of two sets.
func (a Spans) And(b Spans) Spans {
	out := Spans{}
	for i, k := 0, 0; i < len(a) && k < len(b); {
		x, y := a[i], b[k]
		one := Span{From: x.From, To: x.To, Value: x.Value}
		if bytes.Compare(y.From, x.From) > 0 {
			one.From = y.From
		}
		if bytes.Compare(y.To, x.To) < 0 {
			one.To = y.To
			k++
		} else {
			i++
		}
		one.Value = cmp.Or(one.Value, y.Value)
		if bytes.Compare(one.From, one.To) < 0 {
			out = append(out, one)
		}
	}
	return out
}

// Or returns the union of two sets.
func (a Spans) Or(b Spans) Spans {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y Span) int { return bytes.Compare(x.From, y.From) })
	out := all[:0]
	for _, s := range all {
		last := len(out) - 1
		switch {
		case last < 0 || bytes.Compare(out[last].To, s.From) <= 0:
			out = append(out, s)
		case bytes.Compare(out[last].To, s.To) < 0:
			out[last] = Span{From: out[last].From, To: s.To}
		}
	}
	return out
}

func (a Spans) has(form []byte) bool {
	return slices.ContainsFunc(a, func(s Span) bool { return bytes.Compare(s.From, form) <= 0 && bytes.Compare(form, s.To) < 0 })
}

// single reports whether each span has a single value.
func (a Spans) single() bool {
	null := Null()[0].From
	return !slices.ContainsFunc(a, func(s Span) bool { return s.Value == nil && !bytes.Equal(s.From, null) })
}

// mostKeys limits the combinations of single values that are looked up. Beyond it, only the leading columns are used.
const mostKeys = 1000

// Fitting returns, in order, the partitions that may have rows whose key is within the given sets, one for each key column.
// hash returns a key's hash if it is known; a null is passed as a nil value.
func (s *Scheme) Fitting(columns []Spans, hash func([]*vector.Vector) (uint64, bool, error)) ([]types.OID, error) {
	if slices.ContainsFunc(columns, func(c Spans) bool { return len(c) == 0 }) {
		return nil, nil
	}
	var list []types.OID
	var err error
	switch s.Def.Strategy {
	case 'h':
		list, err = s.hashing(columns, hash)
	case 'l':
		list = s.listed(columns[0])
	default:
		return s.ranged(columns), nil
	}
	if len(list) > 1 {
		_, places := s.arrange()
		slices.SortFunc(list, func(a, b types.OID) int { return cmp.Compare(places[a], places[b]) })
	}
	return list, err
}

// Nowhere stands for the keys that no partition takes.
const Nowhere = ^types.OID(0)

// Possible is Fitting with Nowhere in place of a missing default partition. With hash partitioning all are possible.
func (s *Scheme) Possible(columns []Spans) ([]types.OID, error) {
	if s.Def.Strategy == 'h' {
		return append(slices.Clone(s.Order()), Nowhere), nil
	}
	whole := *s
	whole.Default = cmp.Or(s.Default, Nowhere)
	return whole.Fitting(columns, nil)
}

func (s *Scheme) listed(values Spans) []types.OID {
	var out []types.OID
	seen := map[types.OID]bool{}
	add := func(oid types.OID) {
		if oid != 0 && !seen[oid] {
			seen[oid], out = true, append(out, oid)
		}
	}
	if values.single() {
		for _, v := range values {
			oid := s.values[string(v.From)]
			if oid == 0 {
				oid = s.Default
			}
			add(oid)
		}
		return out
	}
	for form, oid := range s.values {
		if values.has([]byte(form)) {
			add(oid)
		}
	}
	add(s.Default)
	return out
}

func (s *Scheme) ranged(columns []Spans) []types.OID {
	keys := []Span{{}}
	null := slices.ContainsFunc(columns, func(c Spans) bool { return c.has(Null()[0].From) }) // no range has such a row
	if slices.ContainsFunc(columns, func(c Spans) bool { return len(c.And(Present())) == 0 }) {
		keys = nil
	}
	for i, c := range columns {
		c = c.And(Present())
		single := c.single() && len(keys)*len(c) <= mostKeys
		if i > 0 && !single && len(keys)*len(c) > mostKeys {
			break
		}
		var next []Span
		for _, k := range keys {
			for _, v := range c {
				next = append(next, Span{From: slices.Concat(k.From, v.From), To: slices.Concat(k.From, v.To)})
			}
		}
		if keys = next; !single {
			break
		}
	}
	var out []types.OID
	at := 0
	for _, k := range keys { // which are in order, as the ranges are
		for at = max(at, s.behind(k.From)); at < len(s.ranges) && bytes.Compare(s.ranges[at].low, k.To) < 0; at++ {
			out = append(out, s.ranges[at].partition)
		}
	}
	if s.Default != 0 && (null || slices.ContainsFunc(keys, func(k Span) bool { return !s.covered(k) })) {
		out = append(out, s.Default)
	}
	return out
}

// covered reports whether the range partitions together cover a span.
func (s *Scheme) covered(k Span) bool {
	at := k.From
	for _, r := range s.ranges[s.behind(at):] {
		if bytes.Compare(r.low, at) > 0 {
			return false
		}
		if at = r.high; bytes.Compare(k.To, at) <= 0 {
			return true
		}
	}
	return false
}

func (s *Scheme) hashing(columns []Spans, hash func([]*vector.Vector) (uint64, bool, error)) ([]types.OID, error) {
	keys := [][]*vector.Vector{nil}
	for _, c := range columns {
		if !c.single() || len(keys)*len(c) > mostKeys {
			return slices.Clone(s.Order()), nil
		}
		var next [][]*vector.Vector
		for _, k := range keys {
			for _, v := range c {
				next = append(next, append(slices.Clone(k), v.Value))
			}
		}
		keys = next
	}
	var out []types.OID
	for _, k := range keys {
		h, known, err := hash(k)
		if err != nil || !known {
			return slices.Clone(s.Order()), err
		}
		if oid := s.hashed(h); oid != 0 && !slices.Contains(out, oid) {
			out = append(out, oid)
		}
	}
	return out, nil
}

// Held are the values that a key column of a partition's rows may have.
func (s *Scheme) Held(b *desc.PartitionBound, column int) Spans {
	switch {
	case b.Default || b.Modulus > 0 || column > 0:
		return Whole()
	case b.From == nil:
		held := Spans{}
		for _, v := range b.Values {
			form := s.edge([]desc.Datum{v})
			held = held.Or(Spans{{From: form, To: keycodec.Successor(form)}})
		}
		return held
	}
	span := Span{From: s.edge(b.From[:1]), To: s.edge(b.To[:1])}
	if len(b.To) > 1 && b.To[0].Edge == 0 {
		span.To = keycodec.Successor(span.To)
	}
	return Spans{span}.And(Present())
}
