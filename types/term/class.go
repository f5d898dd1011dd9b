package term

import (
	"cmp"

	"datapunk/internal/ctype"
	"datapunk/internal/sliceutil"
	"datapunk/types/vector"
)

// Class defines how an extension's GIN or GiST operator class extracts terms from values.
type Class struct {
	// Ordered is set if each value is its own term, with the strategies of B-tree. The other fields are then ignored.
	Ordered bool
	// Terms gives the terms of a value: texts without zero bytes.
	Terms func(v *vector.Vector, i int) []string
	// Query returns the condition on terms for a strategy's operator and its other operand (Having). The operator is rechecked,
	// so the condition may be weaker.
	Query func(strategy int, v *vector.Vector, i int, setting Setting) Query
	// Strategies lists the strategies that Query supports.
	Strategies []int
	// Near returns the condition for values within a distance of another, by a strategy's ordering operator, whose results are
	// between 0 and 1. It is nil if the class has no such operator.
	Near func(strategy int, v *vector.Vector, i int, within float64) Query
	// Option is the parameter that a GiST class accepts. 0 means Siglen.
	Option Option
}

// Option is a setting of a class for gist. All are without effect.
type Option byte

// The parameters: the signature length in bytes, which some classes require to be a multiple of four, or the number of ranges.
const (
	Siglen    Option = 'S'
	Siglen4   Option = 'L'
	Numranges Option = 'N'
)

// Setting returns a session's setting by name. It is nil during planning, when the weakest condition that any value could give
// must be used.
type Setting = func(name string) string

var classes = map[string]*Class{}

// Register registers a class by the symbol of a support function: for GIN extractValue (2) or extractQuery (3), and for GiST
// consistent (1). Call it from an init function.
func Register(function string, c Class) { classes[function] = &c }

// Registered reports whether there is such a class.
func Registered(function string) bool { return classes[function] != nil }

// Variant returns the suffix of the name under which a class is registered for an LC_CTYPE, or "" if it does not depend on that.
func Variant(function string, kind ctype.Kind) string {
	if variant := (ctype.Rules{Kind: kind}).Variant(); Registered(function + variant) {
		return variant
	}
	return ""
}

// OptionOf is the option of a class.
func OptionOf(function string) Option {
	if c := classes[function]; c != nil {
		return cmp.Or(c.Option, Siglen)
	}
	return Siglen
}

// Having demands all of some terms of a class, or any.
func Having(any bool, terms ...string) Query {
	q := Query{Any: any}
	q.Of = sliceutil.Map(terms, func(t string) Query { return Query{Term: text('x', t)} })
	return q
}

// Beginning demands a term of a class that begins with a text.
func Beginning(s string) Query { return beginning('x', s) }

// Without is met by values that have no terms.
func Without() Query { return Query{Term: []byte{nothing}} }

// silent is the class of index keys that have no terms, and that no operator searches.
var silent = &Class{Terms: func(*vector.Vector, int) []string { return nil }}
