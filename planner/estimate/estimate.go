// Package estimate computes selectivities of predicates and numbers of distinct values. It uses the statistics of
// ANALYZE: most common values, histograms, null fractions, distinct counts, element frequencies and extended
// statistics. Without statistics it uses PostgreSQL's defaults (selfuncs.h).
//
// Predicates are assumed to be independent, except for bounds on one column, columns with extended statistics, and join
// columns that form a unique key. The functions keep no state: they get the statistics of a column through a Lookup,
// which package costsize provides.
package estimate

import (
	"cmp"
	"math"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// The default estimates, for columns without statistics.
const (
	DefaultEqual    = 0.005
	DefaultRange    = 0.3333333333333333
	DefaultBetween  = 0.005
	DefaultMatch    = 0.005
	DefaultDistinct = 200
	DefaultNull     = 0.005
)

// Column holds the statistics and uniqueness of a query column, for selectivity estimation.
type Column struct {
	Stats *stat.Column // or nil
	Rows  float64      // the cardinality of its table
	// Unique reports that the column by itself has a unique index.
	Unique bool
	// Radius reports that this is not a table column, but the search radius of a nearest-neighbour search
	// (plan.Nearest). The radius is chosen so that few rows lie within it.
	Radius bool
	// Partial reports that the values in Stats describe only a part of the rows, such as one partition.
	Partial bool
	// Keys are the multicolumn unique keys of its table.
	Keys [][]int16
	// Table has the statistics of the column's table, or is nil. Of identifies the table reference in the query, and is
	// only compared, to tell whether two columns come from the same one. Number is the column's number in the table.
	Table  *stat.Table
	Of     any
	Number int16
	// JoinedDistinct is the number of distinct values that the column has left after equi-joins: the smallest distinct
	// count among the columns that it is equated with, including its own. It is 0 if no join equates the column.
	JoinedDistinct float64
	// ClassSelectivity is the selectivity of the predicates that filter this column and all columns joined to it alike,
	// such as a > 5 with a = b. Join estimates use it to count them only once. It is 0 if there are none.
	ClassSelectivity float64
	// InListRows is set for the output column of the subquery in x IN (SELECT …), and is that subquery's estimated
	// number of rows. It is 0 for other columns.
	InListRows float64
	Env        *function.Env // for evaluating operators on the statistics; may be nil
	// Predicates are the conditions with which the column's table is scanned. ID is the column's ID in them.
	Predicates []expr.Expr
	ID         expr.ColumnID
	// Meets helps to estimate a join of this column, a primary key, with a skewed foreign key. Given the foreign key's
	// statistics, it returns the positions of those most common values whose rows in this table pass Predicates, or nil
	// if it cannot tell. Meets may be nil.
	Meets func(*stat.Column) []int32
}

// adjustForGrowth corrects the selectivity known, which comes from statistics that may be stale. If the table has at
// least doubled since ANALYZE and the statistics predict less than one match, the predicate probably selects new rows,
// such as recent dates. The default selectivity guess is then applied to the new rows.
func (c Column) adjustForGrowth(known, guess float64) float64 {
	if c.Table == nil || c.Partial || c.Rows < 2*c.Table.Rows || known*c.Table.Rows >= 1 {
		return known
	}
	return max(known, guess*(1-c.Table.Rows/c.Rows))
}

// distinctAfterJoins estimates how many distinct values the column has left after the query's equi-joins.
func (c Column) distinctAfterJoins() float64 {
	if c.JoinedDistinct > 0 {
		return min(Distinct(c), c.JoinedDistinct)
	}
	return Distinct(c)
}

// Lookup finds a column by its ID. It returns false for a column about which nothing is known.
type Lookup func(expr.ColumnID) (Column, bool)

// Selectivity estimates the fraction of rows for which a predicate is true.
func Selectivity(e expr.Expr, find Lookup) float64 {
	switch n := e.(type) {
	case *expr.Const:
		if !n.Value.Null(0) && n.T == types.BoolType && vector.Of[bool](n.Value)[0] {
			return 1
		}
		return 0
	case *expr.And:
		return All(n.Args, find)
	case *expr.Or:
		return anyOf(n.Args, find)
	case *expr.Not:
		if _, ok := n.Arg.(*expr.Column); ok {
			return booleanSelectivity(n.Arg, expr.False, find)
		}
		return 1 - Selectivity(n.Arg, find)
	case *expr.IsNull:
		f := DefaultNull
		if c, ok := column(n.Arg); ok {
			if k, ok := find(c.ID); ok && k.Stats != nil {
				f = k.Stats.NullFraction
			}
		}
		if n.Not {
			return 1 - f
		}
		return f
	case *expr.Column:
		return booleanSelectivity(n, expr.True, find)
	case *expr.BoolTest:
		s := booleanSelectivity(n.Arg, n.Want, find)
		if n.Not {
			return 1 - s
		}
		return s
	case *expr.Param:
		return 0.5
	case *expr.RowCompare:
		return rowComparison(n, 0, find)
	case *expr.Call:
		return callSelectivity(n, find)
	case *expr.AnyAll:
		return anyAllSelectivity(n, find)
	case *expr.Subquery:
		return subquerySelectivity(n, find)
	case *expr.Distinct:
		s := callSelectivity(n.Call, find)
		if n.Not {
			return s
		}
		return 1 - s
	}
	return DefaultRange
}

// rowComparison estimates (a, b) > (x, y) as a > x, plus b > y among the rows with a = x. It begins at pair from.
func rowComparison(n *expr.RowCompare, from int, find Lookup) float64 {
	first := callSelectivity(n.Calls[from], find)
	if from == len(n.Calls)-1 {
		return first
	}
	correlated := callSelectivity(n.Equal(from), find)
	if op := Comparison(n.Calls[from]); op == "<=" || op == ">=" {
		first = max(first-correlated, 0)
	}
	return min(first+correlated*rowComparison(n, from+1, find), 1)
}

// booleanSelectivity estimates the fraction of rows in which a boolean has a truth value.
func booleanSelectivity(e expr.Expr, want expr.TruthValue, find Lookup) float64 {
	c, ok := column(e)
	if !ok {
		return map[expr.TruthValue]float64{expr.True: 0.5, expr.False: 0.5, expr.Unknown: DefaultNull}[want]
	}
	k, ok := find(c.ID)
	switch {
	case want == expr.Unknown && ok && k.Stats != nil:
		return k.Stats.NullFraction
	case want == expr.Unknown:
		return DefaultNull
	case !ok || k.Stats == nil || physOf(k.Stats) != types.Bool:
		return 0.5
	}
	return equalSelectivity(k, vector.Value(types.BoolType, want == expr.True))
}

// column returns e as a column reference, and reports whether it is one. It looks through binary-compatible casts.
func column(e expr.Expr) (*expr.Column, bool) {
	for {
		switch n := e.(type) {
		case *expr.Column:
			return n, true
		case *expr.Cast:
			if n.Method != expr.Relabel {
				return nil, false
			}
			e = n.Arg
		default:
			return nil, false
		}
	}
}

func callSelectivity(n *expr.Call, find Lookup) float64 {
	if sel, ok := privilegeSelectivity(n); ok {
		return sel
	}
	if distance, ok := Spatial(n); ok {
		return spatialSelectivity(n, distance, find)
	}
	if len(n.Args) != 2 {
		return DefaultRange
	}
	if sel, ok := userEqualitySelectivity(n, find); ok {
		return sel
	}
	left, right := n.Args[0], n.Args[1]
	if withinRadius(n, find) {
		return radiusSelectivity
	}
	op := Operator(n)
	if r := Comparison(n); r != "" {
		op = r
	}
	if _, ok := column(left); !ok {
		if _, ok := column(right); ok {
			left, right = right, left
			op = Flip(op)
		}
	}
	c, ok := column(left)
	if !ok {
		if sel, ok := caseSelectivity(left, right); ok && op == "=" {
			return sel
		}
		if _, constant := left.(*expr.Const); constant {
			left, right = right, left
		}
		if comparesWithConst(n, right) {
			return functionSelectivity(n, left, find, defaultSelectivity(op))
		}
		return cmp.Or(estimatorDefault(envOf(n, find), n), defaultSelectivity(op))
	}
	k, known := find(c.ID)
	if d, ok := column(right); ok {
		if guess := estimatorDefault(k.Env, n); guess > 0 {
			return guess
		}
		// Both operands are columns, either of the same table or of the two sides of a join.
		other, also := find(d.ID)
		switch {
		case Equality(n) && known && also:
			if sel, ok := skewedJoinSelectivity(k, other, find); ok {
				return sel
			}
			return equiJoinSelectivity(k, other, find)
		case Equality(n) && (known || also): // assume that the unknown values all occur in the known column
			if also {
				k = other
			}
			if k.ClassSelectivity > 0 {
				return 1 / max(Distinct(k)*k.ClassSelectivity, 1)
			}
			return k.nonNullFraction() / max(Distinct(k), 1)
		}
		return defaultSelectivity(op)
	}
	if !known {
		return defaultSelectivity(op)
	}
	value, constant := right.(*expr.Const)
	if constant && value.Value.Null(0) {
		return 0
	}
	if constant && k.Stats != nil {
		if s, ok := elementSelectivity(k.Stats, n, value.Value, left != n.Args[0]); ok {
			return s
		}
	}
	if guess := estimatorDefault(k.Env, n); guess > 0 {
		if constant && k.Stats != nil && left == n.Args[0] {
			if s, ok := patternSelectivity(k, n, value.Value, guess); ok {
				return s
			}
		}
		return guess
	}
	if constant && k.Stats != nil {
		value = convertToColumn(value, k.Stats)
	}
	switch op {
	case "=":
		if k.Unique {
			return 1 / max(k.Rows, 1)
		}
		if k.Stats == nil {
			return 1 / Distinct(k)
		}
		if !constant || value.T.Phys != physOf(k.Stats) {
			return (1 - k.Stats.NullFraction) / k.Stats.DistinctOf(k.Rows)
		}
		return k.adjustForGrowth(equalSelectivity(k, value.Value), DefaultEqual)
	case "<>":
		if k.Stats != nil && constant && value.Value.Phys() == physOf(k.Stats) {
			return max(0, 1-equalSelectivity(k, value.Value)-k.Stats.NullFraction)
		}
		return 1 - 1/Distinct(k)
	case "<", "<=", ">", ">=":
		if k.Stats != nil && constant && value.Value.Phys() == physOf(k.Stats) && (k.Stats.B > 1 || k.Stats.N > 0) {
			return k.adjustForGrowth(inequalitySelectivity(k, op, value.Value), DefaultRange)
		}
		return DefaultRange
	case "~~", "~", "~*", "~~*", "^@", "@@", "!~~", "!~", "!~*", "!~~*":
		guess := DefaultMatch
		if op[0] == '!' {
			guess = 1 - DefaultMatch
		} else if matchesAll(op, n.Args[1]) {
			guess = 1
		}
		if constant && k.Stats != nil && left == n.Args[0] {
			if s, ok := patternSelectivity(k, n, value.Value, guess); ok {
				return s
			}
		}
		return guess
	}
	return defaultSelectivity(op)
}

// matchesAll reports whether a LIKE or regular expression pattern matches every string, as '%' and '.*' do. Client
// tools send such patterns when their user has given no filter.
func matchesAll(op string, pattern expr.Expr) bool {
	c, ok := pattern.(*expr.Const)
	if !ok || c.T != types.Text || c.Value.Null(0) {
		return false
	}
	switch c.Value.String(0) {
	case "%":
		return op == "~~" || op == "~~*"
	case "", "^", ".*":
		return op == "~" || op == "~*"
	}
	return false
}

func physOf(s *stat.Column) types.Phys {
	switch {
	case s.N > 0:
		return s.Common.Phys()
	case s.B > 0:
		return s.Bounds.Phys()
	}
	return types.Void
}

func defaultSelectivity(op string) float64 {
	switch op {
	case "=":
		return DefaultEqual
	case "<>":
		return 1 - DefaultEqual
	case "<", "<=", ">", ">=":
		return DefaultRange
	case "~~", "~", "~*", "~~*", "^@", "@@":
		return DefaultMatch
	}
	return DefaultRange
}

// operatorForSuffix maps the last two letters of a function name such as int4eq to its operator.
func operatorForSuffix(letters string) string {
	switch letters {
	case "eq":
		return "="
	case "ne":
		return "<>"
	case "lt":
		return "<"
	case "le":
		return "<="
	case "gt":
		return ">"
	case "ge":
		return ">="
	}
	return ""
}

// comparesAspect recognizes the built-in functions whose names end like a comparison (in eq, lt, ge and so on), but
// that do not compare values in their sort order. box_eq, for example, compares areas, and record_image_eq compares
// bytes. source is the function's internal name.
func comparesAspect(source string) bool {
	if i := strings.IndexByte(source, '_'); i >= 0 {
		switch source[:i] {
		case "box", "circle", "line", "lseg", "path", "point":
			return true
		case "network":
			return strings.HasPrefix(source[i:], "_su")
		case "record":
			return strings.HasPrefix(source[i:], "_image")
		}
	}
	return strings.HasSuffix(source, "range") || strings.HasSuffix(source, "circle")
}

// internalLanguage is the OID of LANGUAGE internal. A user-defined function in that language is an alias of a built-in
// one.
const internalLanguage types.OID = 12

// startsWith is the OID of the function starts_with. Queries usually call it by name, and not through its operator ^@.
const startsWith types.OID = 3696

// Operator returns the comparison or pattern operator that a call implements, or "". It returns "" for equality and
// LIKE under a nondeterministic collation, since strings that are equal there cannot replace each other.
func Operator(n *expr.Call) string {
	op := operator(n)
	if (op == "=" || op == "<>" || op == "~~" || op == "!~~") && Nondeterministic(n) {
		return ""
	}
	return op
}

// Nondeterministic reports whether a call compares under a nondeterministic collation.
func Nondeterministic(n *expr.Call) bool { return collate.Loose(uint32(n.InputCollation())) }

func operator(n *expr.Call) string {
	switch {
	case n.C == types.NoCollation:
		return ""
	case n.Func.OID == startsWith:
		return "^@"
	case n.Operator == 0:
		return ""
	case n.Func.OID >= desc.FirstUser && n.Func.Language != internalLanguage:
		// Nothing is known about a user-defined operator, unless its extension declares which comparison it implements.
		if n.Func.Impl == nil {
			return ""
		}
		return n.Func.Impl.Compares
	}
	source := n.Func.Source
	switch source {
	case "textlike", "bpcharlike", "namelike", "bytealike":
		return "~~"
	case "textnlike", "bpcharnlike", "namenlike":
		return "!~~"
	case "texticlike", "bpchariclike", "nameiclike":
		return "~~*"
	case "textregexeq", "bpcharregexeq", "nameregexeq":
		return "~"
	case "texticregexeq", "bpcharicregexeq", "nameicregexeq":
		return "~*"
	case "textregexne", "nameregexne":
		return "!~"
	case "texticregexne", "nameicregexne":
		return "!~*"
	case "xidneq":
		return "<>"
	case "text_starts_with":
		return "^@"
	case "ts_match_vq", "ts_match_qv", "ts_match_tt", "ts_match_tq":
		return "@@"
	case "nameeqtext", "texteqname":
		return "="
	case "text_lt", "text_le", "text_gt", "text_ge":
		return operatorForSuffix(source[5:])
	}
	if i := len(source) - 2; i > 0 {
		if op := operatorForSuffix(source[i:]); op != "" && n.T == types.BoolType && !comparesAspect(source) {
			return op
		}
	}
	return ""
}

// Equality reports whether a call is an equality, including cross-type ones such as date_eq_timestamp. Under a
// nondeterministic collation equal operands need not be identical.
func Equality(n *expr.Call) bool {
	return operator(n) == "=" ||
		n.Operator != 0 && n.Func.OID < desc.FirstUser && strings.Contains(n.Func.Source, "_eq_")
}

// inequality returns <, <=, > or >=, also for cross-type calls such as date_lt_timestamp, and "" for other calls.
func inequality(n *expr.Call) string {
	op := Operator(n)
	if op == "" && n.Operator != 0 && n.Func.OID < desc.FirstUser &&
		(strings.HasPrefix(n.Func.Source, "date_") || strings.HasPrefix(n.Func.Source, "timestamp")) {
		if _, rest, _ := strings.Cut(n.Func.Source, "_"); len(rest) > 2 && rest[2] == '_' {
			op = operatorForSuffix(rest[:2])
		}
	}
	if op == "=" || op == "<>" || op != "" && op[0] != '<' && op[0] != '>' {
		return ""
	}
	return op
}

// Comparison returns =, <, <=, > or >=, also for cross-type calls, and "" for other calls.
func Comparison(n *expr.Call) string {
	if op := inequality(n); op != "" {
		return op
	}
	if Equality(n) {
		return "="
	}
	return ""
}

// Flip returns the commutator of a comparison operator.
func Flip(op string) string {
	switch op {
	case "<":
		return ">"
	case "<=":
		return ">="
	case ">":
		return "<"
	case ">=":
		return "<="
	}
	return op
}

// Distinct estimates the number of distinct values of a column.
func Distinct(c Column) float64 {
	rows := max(c.Rows, 1)
	switch {
	case c.Unique:
		return rows
	case c.Stats != nil:
		return min(c.Stats.DistinctOf(rows), rows)
	}
	return min(DefaultDistinct, rows)
}

// equalSelectivity returns the frequency of a most common value. Other values share the remaining rows evenly.
func equalSelectivity(c Column, v *vector.Vector) float64 {
	s := c.Stats
	left := 1 - s.NullFraction
	if s.N > 0 {
		compare := kernel.Comparer(s.Common.Type, 0)
		for i := range s.N {
			if compare(s.Common, i, v, 0) == 0 {
				return s.Frequencies[i]
			}
			left -= s.Frequencies[i]
		}
	}
	others := s.DistinctOf(c.Rows) - float64(s.N)
	if others < 1 {
		return max(left, 0) / max(s.DistinctOf(c.Rows), 1)
	}
	return max(left, 0) / others
}

// inequalitySelectivity estimates the fraction of rows below or above a value, from the most common values and the
// histogram.
func inequalitySelectivity(c Column, op string, v *vector.Vector) float64 {
	s := c.Stats
	below, common := 0.0, 0.0
	for i := range s.N {
		common += s.Frequencies[i]
		if d := kernel.Comparer(s.Common.Type, s.Collation)(s.Common, i, v, 0); d < 0 || d == 0 && op == "<=" ||
			d == 0 && op == ">" {
			below += s.Frequencies[i]
		}
	}
	rest := max(0, 1-s.NullFraction-common)
	sel := below + histogramFraction(s, v)*rest
	if op == ">" || op == ">=" {
		sel = 1 - s.NullFraction - sel
	}
	return math.Min(1, math.Max(sel, 1e-7))
}

// histogramFraction returns the fraction of the histogram that lies below a value, or 0.5 if there is no histogram.
func histogramFraction(s *stat.Column, v *vector.Vector) float64 {
	if s.B < 2 {
		return 0.5
	}
	compare := kernel.Comparer(s.Bounds.Type, s.Collation)
	low, high := 0, s.B
	for low < high {
		if mid := (low + high) / 2; compare(s.Bounds, mid, v, 0) < 0 {
			low = mid + 1
		} else {
			high = mid
		}
	}
	switch {
	case low == 0:
		return 0
	case low >= s.B:
		return 1
	}
	return (float64(low-1) + interpolate(s.Bounds, low-1, low, v)) / float64(s.B-1)
}

// interpolate returns the position of a value between two histogram bounds, from 0 to 1.
func interpolate(b *vector.Vector, i, j int, v *vector.Vector) float64 {
	x, ok1 := toScalar(b, i)
	y, ok2 := toScalar(b, j)
	z, ok3 := toScalar(v, 0)
	if !ok1 || !ok2 || !ok3 || y <= x {
		return 0.5
	}
	return math.Min(1, math.Max(0, (z-x)/(y-x)))
}

// toScalar converts a value to a float for interpolation, if its type allows that.
func toScalar(v *vector.Vector, i int) (float64, bool) {
	i = v.Index(i)
	switch v.Phys() {
	case types.Int16:
		return float64(vector.Of[int16](v)[i]), true
	case types.Int32:
		return float64(vector.Of[int32](v)[i]), true
	case types.Int64:
		return float64(vector.Of[int64](v)[i]), true
	case types.Float32:
		return float64(vector.Of[float32](v)[i]), true
	case types.Float64:
		return vector.Of[float64](v)[i], true
	case types.Numeric:
		f, err := decimal(v, i)
		return f, err == nil
	}
	return 0, false
}
