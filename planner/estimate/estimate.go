// Package estimate says how many rows: selectivities of conditions and numbers of
// distinct values, from the statistics of ANALYZE, else from PostgreSQL's default
// guesses (selfuncs.h).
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

// The guesses where nothing is known.
const (
	DefaultEqual    = 0.005
	DefaultRange    = 0.3333333333333333
	DefaultBetween  = 0.005
	DefaultMatch    = 0.005
	DefaultDistinct = 200
	DefaultNull     = 0.005
	DefaultRows     = 1000
)

// Column tells what is known about a column of the query.
type Column struct {
	Stats *stat.Column // or nil
	Rows  float64      // of its table
	// Unique: a unique index has this column alone.
	Unique bool
	// Radius: it is the search radius of a plan.Nearest, which is chosen so that few rows lie within it.
	Radius bool
	// Part: the values in Stats are those of one of several partitions.
	Part bool
	// Keys are the columns of its table's unique indexes of several.
	Keys [][]int16
	// Table is the statistics of its table, or nil, Of which reference to it, Number the column's.
	Table  *stat.Table
	Of     any
	Number int16
	// Joined is how many values the columns have that it equals, of which that with the fewest; 0 if there is none.
	Joined float64
	// Asked is the share of its rows that conditions leave which the columns that it equals have to meet too; 0 if there are none.
	Asked float64
	// Listed, of the column of a subquery after IN, is how many rows that has; else 0.
	Listed float64
	Env    *function.Env // in which operators are tried on its statistics, or nil
	// Given are the conditions under which its table is read, where it is the column ID.
	Given []expr.Expr
	ID    expr.ColumnID
	// Meets, of a primary key, tells which common values of another column are keys of rows that meet Given; nil if that is not known.
	// It may be nil itself.
	Meets func(*stat.Column) []int32
}

// grown is the share of rows that meet a condition, if the statistics say so much. Where most rows came after ANALYZE, and the statistics
// know hardly any such row, it may be about the new ones: their share is guessed.
func (c Column) grown(known, guess float64) float64 {
	if c.Table == nil || c.Part || c.Rows < 2*c.Table.Rows || known*c.Table.Rows >= 1 {
		return known
	}
	return max(known, guess*(1-c.Table.Rows/c.Rows))
}

// left is how many of its values a column has where it was joined.
func (c Column) left() float64 {
	if c.Joined > 0 {
		return min(Distinct(c), c.Joined)
	}
	return Distinct(c)
}

// Lookup finds a column by id; ok is false for computed ones.
type Lookup func(expr.ColumnID) (Column, bool)

// Selectivity is the share of rows for which a condition is true.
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
		return either(n.Args, find)
	case *expr.Not:
		if _, ok := n.Arg.(*expr.Column); ok {
			return flagged(n.Arg, expr.False, find)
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
		return flagged(n, expr.True, find)
	case *expr.BoolTest:
		s := flagged(n.Arg, n.Want, find)
		if n.Not {
			return 1 - s
		}
		return s
	case *expr.Param:
		return 0.5
	case *expr.RowCompare:
		return rowComparison(n.Calls, n.Equals, find)
	case *expr.Call:
		return call(n, find)
	case *expr.AnyAll:
		return anyAll(n, find)
	case *expr.Subquery:
		return listed(n, find)
	case *expr.Distinct:
		s := call(n.Call, find)
		if n.Not {
			return s
		}
		return 1 - s
	}
	return DefaultRange
}

// rowComparison is the selectivity of (a, b) > (x, y): that of a > x, and of b > y among the rows with a = x.
func rowComparison(calls, equals []*expr.Call, find Lookup) float64 {
	first := call(calls[0], find)
	if len(calls) == 1 || len(equals) == 0 {
		return first
	}
	tied := call(equals[0], find)
	if op := Comparison(calls[0]); op == "<=" || op == ">=" {
		first = max(first-tied, 0)
	}
	return min(first+tied*rowComparison(calls[1:], equals[1:], find), 1)
}

// flagged is the share of rows for which a boolean has a value.
func flagged(e expr.Expr, want expr.TruthValue, find Lookup) float64 {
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
	return equal(k, vector.Value(types.BoolType, want == expr.True))
}

// column looks through relabelling casts.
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

func call(n *expr.Call, find Lookup) float64 {
	if share, ok := asking(n); ok {
		return share
	}
	if distance, ok := Spatial(n); ok {
		return spatialSelectivity(n, distance, find)
	}
	if len(n.Args) != 2 {
		return DefaultRange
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
		if share, ok := worded(left, right); ok && op == "=" {
			return share
		}
		if _, constant := left.(*expr.Const); constant {
			left, right = right, left
		}
		if triable(n, right) {
			return tried(n, left, find, fallback(op))
		}
		return cmp.Or(lying(envOf(n, find), n), fallback(op))
	}
	k, known := find(c.ID)
	if d, ok := column(right); ok {
		if guess := lying(k.Env, n); guess > 0 {
			return guess
		}
		// Column with column: an equality within one table or across a join.
		other, also := find(d.ID)
		switch {
		case Equality(n) && known && also:
			if share, ok := popular(k, other, find); ok {
				return share
			}
			return joined(k, other, find)
		case Equality(n) && (known || also): // values of which nothing is known are among the column's
			if also {
				k = other
			}
			if k.Asked > 0 {
				return 1 / max(Distinct(k)*k.Asked, 1)
			}
			return k.joinable() / max(Distinct(k), 1)
		}
		return fallback(op)
	}
	if !known {
		return fallback(op)
	}
	value, constant := right.(*expr.Const)
	if constant && value.Value.Null(0) {
		return 0
	}
	if constant && k.Stats != nil {
		if s, ok := among(k.Stats, n, value.Value, left != n.Args[0]); ok {
			return s
		}
	}
	if guess := lying(k.Env, n); guess > 0 {
		if constant && k.Stats != nil && left == n.Args[0] {
			if s, ok := matching(k.Env, k.Stats, n, value.Value, guess); ok {
				return s
			}
		}
		return guess
	}
	if constant && k.Stats != nil {
		value = likeColumn(value, k.Stats)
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
		return k.grown(equal(k, value.Value), DefaultEqual)
	case "<>":
		if k.Stats != nil && constant && value.Value.Phys() == physOf(k.Stats) {
			return max(0, 1-equal(k, value.Value)-k.Stats.NullFraction)
		}
		return 1 - 1/Distinct(k)
	case "<", "<=", ">", ">=":
		if k.Stats != nil && constant && value.Value.Phys() == physOf(k.Stats) && (k.Stats.B > 1 || k.Stats.N > 0) {
			return k.grown(ranged(k, op, value.Value), DefaultRange)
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
			if s, ok := matching(k.Env, k.Stats, n, value.Value, guess); ok {
				return s
			}
		}
		return guess
	}
	return fallback(op)
}

// matchesAll recognizes the patterns that tools send when their user has given no filter.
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

func fallback(op string) float64 {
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

// ending names the comparisons by the functions behind them: int4eq and the
// like end in the comparison's two letters.
func ending(letters string) string {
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

// partial tells of a function whose name ends like a comparison's, but which compares
// something else than whole values: networks, areas, lengths, ranges, the bytes of rows.
func partial(source string) bool {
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

// internal is the language of functions that do what one of PostgreSQL's own does.
const internal types.OID = 12

// startsWith is the function of ^@, which is mostly called by its name.
const startsWith types.OID = 3696

// Operator is the comparison that a call means, or "". It is none that only holds for other texts too: values of which a
// nondeterministic collation says that they are equal cannot stand for each other.
func Operator(n *expr.Call) string {
	op := operator(n)
	if (op == "=" || op == "<>" || op == "~~" || op == "!~~") && Loose(n) {
		return ""
	}
	return op
}

// Loose tells whether a call compares under a nondeterministic collation.
func Loose(n *expr.Call) bool { return collate.Loose(uint32(n.Under())) }

func operator(n *expr.Call) string {
	switch {
	case n.C == types.NoCollation:
		return ""
	case n.Func.OID == startsWith:
		return "^@"
	case n.Operator == 0:
		return ""
	case n.Func.OID >= desc.FirstUser && n.Func.Language != internal: // it may mean anything, unless an extension says what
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
		return ending(source[5:])
	}
	if i := len(source) - 2; i > 0 {
		if op := ending(source[i:]); op != "" && n.T == types.BoolType && !partial(source) {
			return op
		}
	}
	return ""
}

// Equality tells whether a call is an equality, between two types too: date_eq_timestamp. Under a nondeterministic collation its
// sides need not be the same (Loose).
func Equality(n *expr.Call) bool {
	return operator(n) == "=" || n.Operator != 0 && n.Func.OID < desc.FirstUser && strings.Contains(n.Func.Source, "_eq_")
}

// ranging is <, <=, > or >=, between two types too: date_lt_timestamp; "" for other calls.
func ranging(n *expr.Call) string {
	op := Operator(n)
	if op == "" && n.Operator != 0 && n.Func.OID < desc.FirstUser && (strings.HasPrefix(n.Func.Source, "date_") || strings.HasPrefix(n.Func.Source, "timestamp")) {
		if _, rest, _ := strings.Cut(n.Func.Source, "_"); len(rest) > 2 && rest[2] == '_' {
			op = ending(rest[:2])
		}
	}
	if op == "=" || op == "<>" || op != "" && op[0] != '<' && op[0] != '>' {
		return ""
	}
	return op
}

// Comparison is =, <, <=, > or >=, between two types too, or "".
func Comparison(n *expr.Call) string {
	if op := ranging(n); op != "" {
		return op
	}
	if Equality(n) {
		return "="
	}
	return ""
}

// Flip is the operator that says the same with its sides exchanged.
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

// Distinct is how many values a column has.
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

// equal is the share of rows equal to a value: a common value's own frequency,
// else an even part of what the common ones leave.
func equal(c Column, v *vector.Vector) float64 {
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

// ranged is the share below or above a value, by common values and histogram.
func ranged(c Column, op string, v *vector.Vector) float64 {
	s := c.Stats
	below, common := 0.0, 0.0
	for i := range s.N {
		common += s.Frequencies[i]
		if d := kernel.Comparer(s.Common.Type, 0)(s.Common, i, v, 0); d < 0 || d == 0 && op == "<=" || d == 0 && op == ">" {
			below += s.Frequencies[i]
		}
	}
	rest := max(0, 1-s.NullFraction-common)
	share := below + before(s, v)*rest
	if op == ">" || op == ">=" {
		share = 1 - s.NullFraction - share
	}
	return math.Min(1, math.Max(share, 1e-7))
}

// before is the share of the values that are not common ones that lie below a value; half of them if there is no histogram.
func before(s *stat.Column, v *vector.Vector) float64 {
	if s.B < 2 {
		return 0.5
	}
	compare := kernel.Comparer(s.Bounds.Type, 0)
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
	return (float64(low-1) + within(s.Bounds, low-1, low, v)) / float64(s.B-1)
}

// within places a value between two bounds, 0 to 1.
func within(b *vector.Vector, i, j int, v *vector.Vector) float64 {
	x, ok1 := number(b, i)
	y, ok2 := number(b, j)
	z, ok3 := number(v, 0)
	if !ok1 || !ok2 || !ok3 || y <= x {
		return 0.5
	}
	return math.Min(1, math.Max(0, (z-x)/(y-x)))
}

// number is a value on a scale, for the types that have one.
func number(v *vector.Vector, i int) (float64, bool) {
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
