// Package maputil supports maps that are allocated on first use.
package maputil

// Put sets a key of *m, and first makes the map if it is nil.
func Put[M ~map[K]V, K comparable, V any](m *M, key K, value V) {
	if *m == nil {
		*m = M{}
	}
	(*m)[key] = value
}
