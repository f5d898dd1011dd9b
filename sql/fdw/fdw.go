// Package fdw is the interface between foreign data wrappers and the planner and executor. The comment of ext.Wrapper
// describes how a wrapper is registered and when each method is called.
package fdw

import (
	"datapunk/catalog/desc"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Wrapper is what every foreign data wrapper implements.
type Wrapper interface {
	// Validate checks the complete option list of an object that the current user creates or alters.
	Validate(env *function.Env, object Object, options Options) error
	// Estimate returns the size of a table. It cannot fail: if the source is unavailable it guesses, and Scan reports the error.
	Estimate(env *function.Env, t *Table) Estimate
	// Scan starts to read a table. env stays valid until Close, but env.Context changes with each FETCH of a cursor.
	Scan(env *function.Env, r Request) (Rows, error)
}

// Explainer is an optional interface of a Wrapper.
type Explainer interface {
	// Explain returns lines for a Foreign Scan node. Without costs it omits what depends on the data.
	Explain(env *function.Env, t *Table, costs bool) []Property
}

// Filterer is an optional interface of a Wrapper that uses Request.Conditions or Request.Limit.
type Filterer interface {
	// Pushdown reports which of them it uses, for datapunk.fdw_capabilities.
	Pushdown() (conditions, limit bool)
	// ExplainScan returns further lines for EXPLAIN: what the source is asked, and as "Not Pushed Down" which conditions are ignored
	// and why. The Value of a condition is nil if it is only known at run time; such a Limit is 0.
	ExplainScan(env *function.Env, r Request) []Property
}

// Analyzer is an optional interface of a Wrapper.
type Analyzer interface {
	// Analyze reports whether a table may be sampled by a full scan, and returns its size.
	Analyze(env *function.Env, t *Table) (bytes int64, ok bool, err error)
}

// Rows is one scan. Its methods are not called concurrently.
type Rows interface {
	// Next writes up to max rows to out, which has an empty vector for each of Request.Columns, and returns their number: 0 at the
	// end. It may return rows together with an error, which is raised only if the statement reads past them. A Next that blocks must
	// return when env.Context ends.
	Next(out []*vector.Vector, max int) (int, error)
	// Close releases the scan. It is called once, also after an error or before the last row.
	Close()
}

// Object is the kind of object that has options, by the OID of its system catalog.
type Object types.OID

// The kinds of object.
const (
	OfWrapper     = Object(desc.ClassForeignWrapper)
	OfServer      = Object(desc.ClassForeignServer)
	OfUserMapping = Object(desc.ClassUserMapping)
	OfTable       = Object(desc.ClassForeignTable)
	OfColumn      = Object(desc.ClassAttribute)
)

// Estimate is the size of a whole table. The planner applies the selectivity of conditions itself.
type Estimate struct {
	Rows float64
	// Startup is the cost of starting a scan and PerRow that of reading a row, in microseconds.
	Startup, PerRow float64
}

// Request describes a scan.
type Request struct {
	Table *Table
	// User is the role whose user mapping applies: the current role, the owner of a view, or for ANALYZE that of the table.
	User types.OID
	// Columns are the columns that the statement needs, as indexes into Table.Columns. There may be none.
	Columns []int
	// Conditions may be used to skip rows, or ignored: the executor rechecks them all.
	Conditions []Condition
	// Limit, if not 0, is how many rows that meet all Conditions the statement reads at most. A scan that applies them all exactly may
	// end there; others can take it as a batch size.
	Limit int64
	// Default evaluates the default of the column with this number into row i of out. It reports whether the column has one.
	// For ANALYZE it stores null.
	Default func(number int16, out *vector.Vector, i int) (bool, error)
}

// Condition compares a column with a value.
type Condition struct {
	Column int            // index into Table.Columns
	Op     string         // =, <, <=, > or >=; text is compared bytewise
	Value  *vector.Vector // one non-null value of the column's type
}

// Property is a line of EXPLAIN.
type Property struct {
	Name  string
	Value any    // a string or an int64
	Unit  string // follows the value in the text format
}

// ValueAs returns a value as one of a column's type, or nil if it is null or the type has no equal value.
func ValueAs(v *vector.Vector, t *types.Type) *vector.Vector {
	if v.Null(0) {
		return nil
	}
	if v.Type.Phys == t.Phys && v.Type.Root() == t.Root() {
		return vector.NewConst(v, 0)
	}
	var n int64
	switch v.Type {
	case types.Int2:
		n = int64(vector.Of[int16](v)[0])
	case types.Int4:
		n = int64(vector.Of[int32](v)[0])
	case types.Int8:
		n = vector.Of[int64](v)[0]
	default:
		return nil
	}
	switch {
	case t == types.Int8:
		return vector.Value(t, n)
	case t == types.Int4 && n == int64(int32(n)):
		return vector.Value(t, int32(n))
	case t == types.Int2 && n == int64(int16(n)):
		return vector.Value(t, int16(n))
	}
	return nil
}
