// Package agtype implements the values of Cypher: their stored form, text, order and arithmetic. Errors are raised (feature/analytics/age/raise).
//
// A value is nil, bool, int64, float64, numeric.Decimal, string, List, Map, Vertex, Edge or Path. Values are never modified.
package agtype

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/types/numeric"
)

// List is a sequence of values.
type List []any

// Path is an alternation of vertices and edges.
type Path []any

// Map has distinct keys, ordered by length and then by bytes.
type Map []Pair

// Pair is an entry of a Map.
type Pair struct {
	Key   string
	Value any
}

// Entity is a vertex or an edge. Start and End are zero in a vertex.
type Entity struct {
	ID, Start, End int64
	Label          string
	Properties     Map
}

// Vertex is a node of a graph.
type Vertex Entity

// Edge is a directed relationship between two vertices.
type Edge Entity

// EntityOf returns v if it is a vertex or an edge.
func EntityOf(v any) (Entity, bool) {
	if e, ok := v.(Edge); ok {
		return Entity(e), true
	}
	x, ok := v.(Vertex)
	return Entity(x), ok
}

// Unwrap returns the properties of a vertex or edge, and any other value unchanged.
func Unwrap(v any) any {
	if e, ok := EntityOf(v); ok {
		return e.Properties
	}
	return v
}

// Is reports whether v has type T.
func Is[T any](v any) bool { _, ok := v.(T); return ok }

// Scalar reports whether v is neither a list nor a map.
func Scalar(v any) bool { return !Is[List](v) && !Is[Map](v) }

// Number reports whether v is an integer, a float or a numeric.
func Number(v any) bool { return Is[int64](v) || Is[float64](v) || Is[numeric.Decimal](v) }

func compareKeys(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }

// NewMap sorts pairs in place. Of equal keys the last one wins.
func NewMap(pairs []Pair) Map {
	slices.Reverse(pairs)
	slices.SortStableFunc(pairs, func(a, b Pair) int { return compareKeys(a.Key, b.Key) })
	return slices.CompactFunc(pairs, func(a, b Pair) bool { return a.Key == b.Key })
}

// MapOf makes a map of alternating keys and values.
func MapOf(items ...any) Map {
	var pairs []Pair
	for i := 0; i < len(items); i += 2 {
		pairs = append(pairs, Pair{Plain(items[i]), items[i+1]})
	}
	return NewMap(pairs)
}

// Find returns the value of a key, and whether the map has it.
func (m Map) Find(key string) (any, bool) {
	if i, ok := slices.BinarySearchFunc(m, key, func(p Pair, key string) int { return compareKeys(p.Key, key) }); ok {
		return m[i].Value, true
	}
	return nil, false
}

// Get returns the value of a key, or nil.
func (m Map) Get(key string) any { v, _ := m.Find(key); return v }

// WithoutNulls returns the entries whose values are not null.
func (m Map) WithoutNulls() Map {
	return slices.DeleteFunc(slices.Clone(m), func(p Pair) bool { return p.Value == nil })
}

// Fields returns a vertex or edge as the map that its text shows, a path as a list, and any other value unchanged.
func Fields(v any) any {
	switch x := v.(type) {
	case Vertex:
		return Map{{"id", x.ID}, {"label", x.Label}, {"properties", x.Properties}}
	case Edge:
		return Map{{"id", x.ID}, {"label", x.Label}, {"end_id", x.End}, {"start_id", x.Start}, {"properties", x.Properties}}
	case Path:
		return List(x)
	}
	return v
}

// Kind is the type of a value. Its number is stored, and appears in AGE's error messages.
type Kind byte

const (
	kindNull Kind = iota
	kindString
	kindNumeric
	kindInteger
	kindFloat
	kindBoolean
	kindVertex
	kindEdge
	kindPath
	kindList
	kindMap
)

func (k Kind) String() string {
	return [...]string{"null", "string", "numeric", "integer", "float", "boolean", "vertex", "edge", "path", "array", "object"}[k]
}

// KindOf returns the type of a value.
func KindOf(v any) Kind {
	switch v.(type) {
	case string:
		return kindString
	case numeric.Decimal:
		return kindNumeric
	case int64:
		return kindInteger
	case float64:
		return kindFloat
	case bool:
		return kindBoolean
	case Vertex:
		return kindVertex
	case Edge:
		return kindEdge
	case Path:
		return kindPath
	case List:
		return kindList
	case Map:
		return kindMap
	}
	return kindNull
}
