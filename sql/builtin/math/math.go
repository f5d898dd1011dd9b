// Package math implements comparison, arithmetic and casts for the numeric types, and the mathematical functions (PostgreSQL
// manual, 9.3).
//
// Comparison and arithmetic on integers and floats run over whole vectors, without a call or an allocation for each row.
//
// Invariant: a kernel that fails at a row has written all rows before it.
package math

import "datapunk/sql/function"

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	integers(t)
	floats(t)
	numerics(t)
	trigonometry(t)
	randoms(t)
	specialFunctions(t)
	casts(t)
	scaledFirst(t)
	quotients(t)
	hashes(t)
	money(t)
	return t
}
