// Package sliceutil has the common operations on slices that package slices lacks.
package sliceutil

import "slices"

// Map returns the results of f for the elements of list, in order. It returns nil for an empty list.
func Map[T, U any](list []T, f func(T) U) []U {
	if len(list) == 0 {
		return nil
	}
	out := make([]U, len(list))
	for i, x := range list {
		out[i] = f(x)
	}
	return out
}

// Filter returns a new slice of the elements that satisfy keep, or nil if there are none.
func Filter[S ~[]T, T any](list S, keep func(T) bool) (out S) {
	for _, x := range list {
		if keep(x) {
			out = append(out, x)
		}
	}
	return out
}

// Find returns the first element that satisfies match, and whether there is one.
func Find[T any](list []T, match func(T) bool) (none T, found bool) {
	for _, x := range list {
		if match(x) {
			return x, true
		}
	}
	return none, false
}

// First returns the first element that satisfies match, or the zero value.
func First[T any](list []T, match func(T) bool) T {
	x, _ := Find(list, match)
	return x
}

// All reports whether all elements satisfy test.
func All[T any](list []T, test func(T) bool) bool {
	for _, x := range list {
		if !test(x) {
			return false
		}
	}
	return true
}

// AppendUnique appends the values that list does not contain yet.
func AppendUnique[S ~[]T, T comparable](list S, values ...T) S {
	for _, x := range values {
		if !slices.Contains(list, x) {
			list = append(list, x)
		}
	}
	return list
}

// Reversed returns a copy of list in reverse order.
func Reversed[S ~[]T, T any](list S) S {
	list = slices.Clone(list)
	slices.Reverse(list)
	return list
}
