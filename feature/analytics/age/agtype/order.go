package agtype

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/analytics/age/raise"
	"datapunk/types/numeric"
)

// Key returns bytes that sort as values do: paths, edges, vertices, maps, lists, strings, booleans, numbers, null. Numbers
// compare by value whatever their type, and vertices and edges by id.
func Key(v any) string { return string(appendKey(make([]byte, 0, 32), v)) }

func appendKey(dst []byte, v any) []byte {
	switch x := v.(type) {
	case Path:
		return appendKey(append(dst, 1), List(x))
	case Edge:
		return binary.BigEndian.AppendUint64(append(dst, 2), uint64(x.ID))
	case Vertex:
		return binary.BigEndian.AppendUint64(append(dst, 3), uint64(x.ID))
	case Map:
		dst = append(dst, 4)
		for _, p := range x {
			dst = appendKey(appendKey(dst, p.Key), p.Value)
		}
		return append(dst, 0)
	case List:
		dst = append(dst, 5)
		for _, e := range x {
			dst = appendKey(dst, e)
		}
		return append(dst, 0)
	case string: // which has no zero byte
		return append(append(append(dst, 6), x...), 0)
	case bool:
		if x {
			return append(dst, 7, 1)
		}
		return append(dst, 7, 0)
	case float64:
		if x == math.Trunc(x) && x >= -1<<63 && x < 1<<63 {
			return appendKey(dst, int64(x))
		}
		return appendKey(dst, raise.Must(numeric.Parse(strconv.FormatFloat(x, 'e', -1, 64))))
	case int64, numeric.Decimal:
		return numeric.AppendKey(append(dst, 8), Decimal(v))
	}
	return append(dst, 9)
}

// Compare orders two values by their keys.
func Compare(a, b any) int { return strings.Compare(Key(a), Key(b)) }

// Contains implements @>: a has all entries or elements of b, at every level.
func Contains(a, b any) bool {
	switch y := b.(type) {
	case Map:
		x, ok := a.(Map)
		return ok && !slices.ContainsFunc(y, func(p Pair) bool {
			v, found := x.Find(p.Key)
			return !found || !Contains(v, p.Value)
		})
	case List:
		x, ok := a.(List)
		keys := map[string]bool{}
		for _, e := range x {
			keys[Key(e)] = true
		}
		return ok && !slices.ContainsFunc(y, func(want any) bool {
			return !keys[Key(want)] && (Scalar(want) || !slices.ContainsFunc(x, func(e any) bool { return Contains(e, want) }))
		})
	}
	return Compare(a, b) == 0
}
