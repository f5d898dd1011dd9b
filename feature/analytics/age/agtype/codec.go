package agtype

import (
	"encoding/binary"
	"math"
	"slices"

	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types/numeric"
)

// The stored form is described in docs/format/agtype.md.

// maxDepth bounds the nesting of values.
const maxDepth = 1000

// ElementSize estimates the memory of one decoded element.
const ElementSize = 48

// Null is the stored form of null.
const Null = "\x00\x00"

func checkDepth(depth int) {
	if depth > maxDepth {
		raise.Errorf(pgerr.ProgramLimitExceeded, "agtype value is nested more than %d levels deep", maxDepth)
	}
}

// Encode returns the stored form of a value.
func Encode(v any) string { return string(Append(nil, v)) }

// Append appends the stored form of a value.
func Append(dst []byte, v any) []byte { return appendValue(dst, v, 0) }

func appendValue(dst []byte, v any, depth int) []byte {
	checkDepth(depth)
	dst = append(raise.Must(budget.Grow(dst, 16)), byte(KindOf(v)), 0)
	start := len(dst)
	var parts []any
	switch x := v.(type) {
	case bool:
		if x {
			dst = append(dst, 1)
		}
	case int64:
		dst = binary.AppendVarint(dst, x)
	case float64:
		dst = binary.BigEndian.AppendUint64(dst, math.Float64bits(x))
	case numeric.Decimal:
		dst = x.AppendText(dst)
	case string:
		dst = append(raise.Must(budget.Grow(dst, len(x))), x...)
	case Map:
		for _, p := range x {
			dst = appendValue(appendValue(dst, p.Key, depth), p.Value, depth+1)
		}
	case List:
		parts = x
	case Path:
		parts = x
	case Vertex:
		parts = []any{x.ID, x.Properties, x.Label}
	case Edge:
		parts = []any{x.ID, x.Properties, x.Label, x.Start, x.End}
	}
	for _, part := range parts {
		dst = appendValue(dst, part, depth+1)
	}
	var length [binary.MaxVarintLen64]byte
	return slices.Replace(dst, start-1, start, length[:binary.PutUvarint(length[:], uint64(len(dst)-start))]...)
}

// cut splits off the first of some stored values.
func cut(s string) (kind Kind, body, rest string) {
	n, width := uint64(s[1]), 1
	if n >= 0x80 {
		n, width = binary.Uvarint([]byte(s[1:11]))
	}
	return Kind(s[0]), s[1+width:][:n], s[1+width:][n:]
}

// Reserve checks that there is memory to decode n stored bytes.
func Reserve(n int) { raise.If(budget.Check(8 * int64(n))) }

// Decode returns the value of a stored form. Its strings share the memory of s.
func Decode(s string) any {
	kind, body, _ := cut(s)
	switch kind {
	case kindNull:
		return nil
	case kindBoolean:
		return body != ""
	case kindInteger:
		n, _ := binary.Varint([]byte(body))
		return n
	case kindFloat:
		return math.Float64frombits(binary.BigEndian.Uint64([]byte(body)))
	case kindNumeric:
		return raise.Must(numeric.Parse(body))
	case kindString:
		return body
	}
	parts := DecodeAll(body)
	switch kind {
	case kindVertex:
		return Vertex{ID: parts[0].(int64), Properties: parts[1].(Map), Label: parts[2].(string)}
	case kindEdge:
		return Edge{ID: parts[0].(int64), Properties: parts[1].(Map), Label: parts[2].(string), Start: parts[3].(int64), End: parts[4].(int64)}
	case kindPath:
		return Path(parts)
	case kindMap:
		m := make(Map, len(parts)/2)
		for i := range m {
			m[i] = Pair{parts[2*i].(string), parts[2*i+1]}
		}
		return m
	}
	return parts
}

// DecodeAll decodes a concatenation of stored values.
func DecodeAll(s string) List {
	n := 0
	for rest := s; rest != ""; n++ {
		_, _, rest = cut(rest)
	}
	list := make(List, n)
	for i := range list {
		list[i] = Decode(s)
		_, _, s = cut(s)
	}
	return list
}

// Property looks up a stored string in a stored map, vertex or edge without decoding it. ok is false for other values.
func Property(stored, key string) (value string, ok bool) {
	kind, body, _ := cut(stored)
	if kind == kindVertex || kind == kindEdge {
		_, _, body = cut(body)
		kind, body, _ = cut(body)
	}
	if kind != kindMap || Kind(key[0]) != kindString {
		return "", false
	}
	for body != "" {
		_, _, value := cut(body)
		_, _, rest := cut(value)
		if body[:len(body)-len(value)] == key {
			return value[:len(value)-len(rest)], true
		}
		body = rest
	}
	return Null, true
}

// Element returns element i of a stored list without decoding it, or Null.
func Element(stored string, i int) string {
	for kind, body, _ := cut(stored); kind == kindList && body != ""; i-- {
		_, _, rest := cut(body)
		if i == 0 {
			return body[:len(body)-len(rest)]
		}
		body = rest
	}
	return Null
}

// Extend appends a stored edge and vertex to a stored path without decoding it.
func Extend(path, edge, vertex string) string {
	kind, body, _ := cut(path)
	if kind != kindPath || Kind(edge[0]) != kindEdge || Kind(vertex[0]) != kindVertex {
		raise.Invalid("a path, an edge and a vertex are expected")
	}
	return string(binary.AppendUvarint([]byte{path[0]}, uint64(len(body)+len(edge)+len(vertex)))) + body + edge + vertex
}

// AnyEdge reports whether test accepts the stored id of a stored edge, or of an edge in a stored list or path.
func AnyEdge(stored string, test func(id string) bool) bool {
	kind, body, _ := cut(stored)
	if kind == kindEdge {
		_, id, _ := cut(body)
		return test(id)
	}
	for ; (kind == kindList || kind == kindPath) && body != ""; _, _, body = cut(body) {
		if AnyEdge(body, test) {
			return true
		}
	}
	return false
}
