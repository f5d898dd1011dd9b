// Package json is the kernels of json, jsonb and jsonpath: the manual's section 9.16,
// including the evaluation of SQL/JSON expressions.
//
// A json value is its text: what is taken out of it is shown as it was written. A
// jsonb value is package types/jsonb's form and is worked on where it lies.
//
// Invariant: whatever a kernel here writes as json is valid JSON.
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
