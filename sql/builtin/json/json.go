// Package json implements the functions and operators of json, jsonb and jsonpath (PostgreSQL manual, 9.16), and evaluates
// SQL/JSON expressions.
//
// A json value is stored as text, and an extracted part keeps its original spelling. A jsonb value has the encoding of
// types/jsonb, and is processed without decoding.
//
// Invariant: every json value that a kernel returns is valid JSON.
package json

import "datapunk/sql/function"

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	writers(t)
	builders(t)
	fields(t)
	documents(t)
	edits(t)
	casts(t)
	sets(t)
	records(t)
	paths(t)
	return t
}
