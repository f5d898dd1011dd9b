// Package kernel compares and hashes the values of vectors according to their SQL types.
//
// Invariant: values for which Compare returns 0 have the same Hash and satisfy Equal, even if their bytes differ (1.0 and 1.00,
// −0.0 and 0.0, 'a' and 'a ' as char).
package kernel

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/collate"
	"datapunk/types/datetime"
	"datapunk/types/jsonb"
	"datapunk/types/numeric"
	"datapunk/types/record"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
)

// Compare orders row i of a and row j of b, neither null: negative, 0 or positive.
type Compare func(a *vector.Vector, i int, b *vector.Vector, j int) int

// Classes supplies the orders that need a session, such as those of user-defined operator classes.
type Classes interface {
	// Comparer returns the order of a type, or nil if the built-in one applies.
	Comparer(t *types.Type, collation types.OID) Compare
	// Type finds the type of a record's field.
	Type(types.OID) *types.Type
}

// Comparer returns the built-in btree order of a type under a collation.
func Comparer(t *types.Type, collation types.OID) Compare { return ComparerWith(t, collation, nil) }

// ComparerWith is Comparer under classes, which also apply to elements and fields. They may be nil.
func ComparerWith(t *types.Type, collation types.OID, classes Classes) Compare {
	if classes != nil {
		if compare := classes.Comparer(t, collation); compare != nil {
			return compare
		}
	}
	t = t.Root()
	switch t.Phys {
	case types.Bool:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			x, y := vector.Of[bool](a)[a.Index(i)], vector.Of[bool](b)[b.Index(j)]
			switch {
			case x == y:
				return 0
			case y:
				return -1
			}
			return 1
		}
	case types.Int16:
		return ordered[int16]
	case types.Int32:
		return ordered[int32]
	case types.Int64:
		if t == types.Xid8 || t == types.PgLSN {
			return ordered[uint64]
		}
		return ordered[int64]
	case types.Float32:
		return floats[float32]
	case types.Float64:
		return floats[float64]
	case types.Numeric:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			if x, s, ok := a.Scaled(); ok {
				if y, t, ok := b.Scaled(); ok && s == t {
					return cmp.Compare(x[a.Index(i)], y[b.Index(j)])
				}
			}
			return a.Number(i).Cmp(b.Number(j))
		}
	case types.Interval:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			return vector.Of[datetime.Interval](a)[a.Index(i)].Cmp(vector.Of[datetime.Interval](b)[b.Index(j)])
		}
	case types.TimeTZ:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			return vector.Of[datetime.TimeTZ](a)[a.Index(i)].Cmp(vector.Of[datetime.TimeTZ](b)[b.Index(j)])
		}
	}
	switch {
	case t.Form != nil:
		return formed(t.Form, collation)
	case t == types.BPChar:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			return collate.Compare(uint32(collation), TrimBlanks(a.String(i)), TrimBlanks(b.String(j)))
		}
	case t == types.JSONB:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			return jsonb.CompareUnder(uint32(collation), a.Bytes(i), b.Bytes(j))
		}
	case t == types.Tsvector:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			return textsearch.Compare(textsearch.Decode(a.String(i)), textsearch.Decode(b.String(j)))
		}
	case t == types.Tsquery:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			return textsearch.CompareQueries(textsearch.DecodeQuery(a.String(i)), textsearch.DecodeQuery(b.String(j)))
		}
	case t.IsArray() || t.IsVector():
		return arrays(t, collation, classes)
	case t.OID == types.OIDRecord || t.Kind == types.Composite:
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			return records(t, a, i, b, j, collation, classes)
		}
	case t.IsRange() || t.IsMultirange():
		return rangeOrder(t)
	case t.Collatable() && !collate.Bytewise(uint32(collation)):
		return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
			return collate.Compare(uint32(collation), a.String(i), b.String(j))
		}
	}
	return vector.Compare
}

// formed compares the values of an extension's type by their keys.
func formed(f *types.Form, collation types.OID) Compare {
	return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
		x, y := f.SortKey(a.String(i)), f.SortKey(b.String(j))
		if f.Collated {
			return collate.Compare(uint32(collation), x, y)
		}
		return strings.Compare(x, y)
	}
}

func ordered[T cmp.Ordered](a *vector.Vector, i int, b *vector.Vector, j int) int {
	return cmp.Compare(vector.Of[T](a)[a.Index(i)], vector.Of[T](b)[b.Index(j)])
}

// floats orders NaN after everything, as PostgreSQL does; cmp puts it first.
func floats[T float32 | float64](a *vector.Vector, i int, b *vector.Vector, j int) int {
	x, y := vector.Of[T](a)[a.Index(i)], vector.Of[T](b)[b.Index(j)]
	switch {
	case x < y:
		return -1
	case x > y:
		return 1
	case x == y:
		return 0
	case x != x && y != y:
		return 0
	case x != x:
		return 1
	}
	return -1
}

// TrimBlanks drops the trailing blanks that char(n) ignores.
func TrimBlanks(s string) string {
	for len(s) > 0 && s[len(s)-1] == ' ' {
		s = s[:len(s)-1]
	}
	return s
}

// arrays compares element by element, then by length, dimensions and bounds
// (PostgreSQL's array_cmp).
func arrays(t *types.Type, collation types.OID, classes Classes) Compare {
	elem := t.Elem
	compare := ComparerWith(elem, collation, classes)
	return func(a *vector.Vector, i int, b *vector.Vector, j int) int {
		var x, y array.Reader
		if bytes.Equal(a.Bytes(i), b.Bytes(j)) || !x.Open(a.Bytes(i), elem) || !y.Open(b.Bytes(j), elem) {
			return bytes.Compare(a.Bytes(i), b.Bytes(j))
		}
		for n := min(x.Next(), y.Next()); n > 0; n = min(x.Next(), y.Next()) {
			for k := range n {
				switch xn, yn := x.Elems.Null(k), y.Elems.Null(k); {
				case xn && yn:
					continue
				case xn:
					return 1
				case yn:
					return -1
				}
				if c := compare(&x.Elems, k, &y.Elems, k); c != 0 {
					return c
				}
			}
		}
		if x.N != y.N {
			return cmp.Compare(x.N, y.N)
		}
		_, xs, _ := array.Header(a.Bytes(i))
		_, ys, _ := array.Header(b.Bytes(j))
		return cmp.Or(cmp.Compare(len(xs), len(ys)),
			slices.CompareFunc(xs, ys, func(x, y array.Dim) int { return cmp.Compare(x.Length, y.Length) }),
			slices.CompareFunc(xs, ys, func(x, y array.Dim) int { return cmp.Compare(x.Lower, y.Lower) }))
	}
}

// records compares field by field, nulls last (PostgreSQL's record_cmp). collation is for the jsonb among them.
func records(t *types.Type, a *vector.Vector, i int, b *vector.Vector, j int, collation types.OID, classes Classes) int {
	left, errX := decodeRecord(t, a, i, classes)
	right, errY := decodeRecord(t, b, j, classes)
	x, y := left.Values, right.Values
	if errX != nil || errY != nil {
		return bytes.Compare(a.Bytes(i), b.Bytes(j))
	}
	for k := range min(len(x), len(y)) {
		switch xn, yn := x[k].Null(0), y[k].Null(0); {
		case xn && yn:
			continue
		case xn:
			return 1
		case yn:
			return -1
		}
		if x[k].Phys() != y[k].Phys() {
			return cmp.Compare(x[k].Phys(), y[k].Phys())
		}
		if c := ComparerWith(x[k].Type, cmp.Or(record.CommonCollation(left, right, k), collation), classes)(x[k], 0, y[k], 0); c != 0 {
			return c
		}
	}
	return cmp.Compare(len(x), len(y))
}

// decodeRecord reads row i as its own composite type, or else as t.
func decodeRecord(t *types.Type, v *vector.Vector, i int, classes Classes) (record.Operand, error) {
	if v.Type.Root().Kind == types.Composite {
		t = v.Type
	}
	if classes != nil {
		return record.DecodeOperand(t, v.Bytes(i), classes.Type)
	}
	return record.DecodeOperand(t, v.Bytes(i), types.Builtin)
}

// Bytewise reports whether values of a type are equal under a collation exactly if their datums are.
func Bytewise(t *types.Type, collation types.OID) bool {
	if t.Collatable() && collate.Loose(uint32(collation)) {
		return false
	}
	t = t.Root()
	switch t.Phys {
	case types.Bool, types.Int16, types.Int32, types.Int64:
		return true
	case types.Float64:
		return t.Kind == types.Enum
	case types.Bytes:
		if t.IsRange() || t.IsMultirange() {
			return t.Subtype != nil && Bytewise(t.Subtype, t.SubOrder)
		}
		return (t.Form == nil || t.Form.Key == nil) && t != types.BPChar && t != types.JSONB && t != types.Tsvector && t != types.Tsquery && !t.IsArray() && !t.IsVector() && t.OID != types.OIDRecord && t.Kind != types.Composite
	}
	return false
}

// Hash combines the hashes of rows sel of v into hashes, which is indexed by row. Values that are equal under the collation
// have equal hashes. If first is set, the old contents are overwritten. Null has its own hash.
func Hash(v *vector.Vector, sel []int32, hashes []uint64, first bool, collation types.OID) {
	v.AssumeRows(sel, 0)
	t := v.Type.Root()
	mask := v.Mask()
	anyNull := len(v.Nulls) > 0
	put := func(i int32, h uint64) {
		if anyNull && v.Nulls.Get(int(i)&mask) {
			h = nullHash
		}
		if first {
			hashes[i] = h
		} else {
			hashes[i] = mix(hashes[i]*31 + h)
		}
	}
	switch t.Phys {
	case types.Bool:
		values := vector.Of[bool](v)
		for _, i := range sel {
			h := uint64(1)
			if values[int(i)&mask] {
				h = 2
			}
			put(i, mix(h))
		}
	case types.Int16:
		hashWords[int16](v, sel, hashes, first)
	case types.Int32:
		hashWords[int32](v, hashIntegers[int32](v, sel, hashes, first), hashes, first)
	case types.Int64:
		hashWords[int64](v, hashIntegers[int64](v, sel, hashes, first), hashes, first)
	case types.Float32:
		values := vector.Of[float32](v)
		for _, i := range sel {
			put(i, hashFloat(float64(values[int(i)&mask])))
		}
	case types.Float64:
		values := vector.Of[float64](v)
		for _, i := range sel {
			put(i, hashFloat(values[int(i)&mask]))
		}
	case types.Numeric:
		if values, scale, ok := v.Scaled(); ok {
			for _, i := range sel {
				put(i, mix(numeric.HashScaled(values[int(i)&mask], scale)))
			}
			return
		}
		values := vector.Of[numeric.Decimal](v)
		for _, i := range sel {
			put(i, mix(values[int(i)&mask].Hash64()))
		}
	case types.Interval:
		values := vector.Of[datetime.Interval](v)
		for _, i := range sel {
			put(i, mix(values[int(i)&mask].Hash64()))
		}
	case types.TimeTZ:
		values := vector.Of[datetime.TimeTZ](v)
		for _, i := range sel {
			x := values[int(i)&mask]
			put(i, mix(uint64(x.Micros)^uint64(x.Zone)<<40))
		}
	case types.Bytes:
		switch {
		case v.Const && len(sel) > 1: // once, since it may be long
			var h [1]uint64
			Hash(v, vector.Sequence(nil, 1), h[:], true, collation)
			for _, i := range sel {
				put(i, h[0])
			}
		case t.Form != nil:
			for _, i := range sel {
				h := uint64(nullHash)
				if !v.Null(int(i)) { // a null row holds nothing that the extension could read
					h = hashString(t.Form.SortKey(v.String(int(i))))
				}
				put(i, h)
			}
		case t.Collatable() && collate.Loose(uint32(collation)):
			for _, i := range sel {
				put(i, hashLoose(v.String(int(i)), t, collation))
			}
		case t == types.BPChar:
			for _, i := range sel {
				put(i, hashString(TrimBlanks(v.String(int(i)))))
			}
		case t == types.Tsquery:
			for _, i := range sel {
				put(i, hashString(textsearch.DecodeQuery(v.String(int(i))).Key()))
			}
		case t.IsArray() || t.IsVector():
			for _, i := range sel {
				put(i, hashArray(v, int(i), t, collation))
			}
		case t.OID == types.OIDRecord || t.Kind == types.Composite:
			for _, i := range sel {
				put(i, hashRecord(v, int(i)))
			}
		case (t.IsRange() || t.IsMultirange()) && !Bytewise(t, 0):
			r := newRanged(t)
			for _, i := range sel {
				if !v.Null(int(i)) {
					put(i, r.hash(v.Bytes(int(i))))
				} else {
					put(i, nullHash)
				}
			}
		default: // jsonb's form is canonical but for numbers' scales, which jsonb.Hash ignores
			if t == types.JSONB {
				for _, i := range sel {
					put(i, mix(jsonb.Hash(v.Bytes(int(i)))))
				}
				return
			}
			hashViews(v, sel, hashes, first)
		}
	default:
		for _, i := range sel {
			put(i, nullHash)
		}
	}
}

const nullHash = 0x9e3779b97f4a7c15

// mix is the finalizer of SplitMix64 (Steele, Lea and Flood, 2014).
func mix(h uint64) uint64 {
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}

func hashFloat(f float64) uint64 {
	switch {
	case f == 0:
		f = 0 // −0 too
	case f != f:
		return mix(0x7ff8)
	}
	return mix(math.Float64bits(f))
}

// hashLoose is the same for texts that a nondeterministic collation calls equal.
func hashLoose(s string, t *types.Type, collation types.OID) uint64 {
	if t == types.BPChar {
		s = TrimBlanks(s)
	}
	return hashString(string(collate.AppendKey(nil, uint32(collation), s)))
}

func hashArray(v *vector.Vector, i int, t *types.Type, collation types.OID) uint64 {
	if v.Null(i) {
		return nullHash
	}
	var a array.Reader
	if !a.Open(v.Bytes(i), t.Elem) || a.N == 0 {
		return mix(1)
	}
	h, hashes := uint64(a.N), make([]uint64, min(a.N, vector.Size))
	for n := a.Next(); n > 0; n = a.Next() {
		Hash(&a.Elems, vector.Sequence(nil, n), hashes, true, collation)
		for _, x := range hashes[:n] {
			h = mix(h*31 + x)
		}
	}
	return h
}

func hashRecord(v *vector.Vector, i int) uint64 {
	if v.Null(i) {
		return nullHash
	}
	row, err := decodeRecord(v.Type, v, i, nil)
	if err != nil {
		return mix(2)
	}
	hashes := []uint64{uint64(len(row.Values))}
	for k, f := range row.Values {
		Hash(f, []int32{0}, hashes, false, row.Collation(k))
	}
	return hashes[0]
}
