package eval

import (
	"math"
	"unicode/utf8"

	"datapunk/internal/optimization"
	"datapunk/types"
	"datapunk/types/vector"
)

// Unboxed evaluates an expression over integers, booleans and double precision in machine words: true is 1, and a float is its bits.
// It has no side effects, and gives up at a null and wherever there might be an error. The caller then uses First.
type Unboxed func() (word int64, ok bool)

// maxUnboxedDepth keeps the work linear, although each level of an expression tries again after the one above has given up.
const maxUnboxedDepth = 12

// Unboxed returns nil if the expression has no such form.
func (e *Eval) Unboxed() Unboxed {
	if !e.env.uses(optimization.UnboxedEvaluation) {
		return nil
	}
	return unboxedOf(e.root, maxUnboxedDepth)
}

// Box stores a result of Unboxed in row 0 of a vector of the expression's type.
func Box(v *vector.Vector, word int64) {
	v.Nulls.Clear(0)
	switch v.Phys() {
	case types.Bool:
		vector.Of[bool](v)[0] = word != 0
	case types.Int16:
		vector.Of[int16](v)[0] = int16(word)
	case types.Int32:
		vector.Of[int32](v)[0] = int32(word)
	default:
		vector.Of[int64](v)[0] = word
	}
}

func unbox(v *vector.Vector) (int64, bool) {
	switch phys := v.Phys(); {
	case v.Nulls.Get(0):
	case phys == types.Int32:
		return int64(vector.Of[int32](v)[0]), true
	case phys == types.Int64, phys == types.Float64:
		return vector.Of[int64](v)[0], true
	case phys == types.Bool:
		return boolWord(vector.Of[bool](v)[0]), true
	case phys == types.Int16:
		return int64(vector.Of[int16](v)[0]), true
	}
	return 0, false
}

func boolWord(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

func unboxedOf(s step, depth int) Unboxed {
	if depth--; depth < 0 {
		return nil
	}
	switch s := s.(type) {
	case *constant:
		if word, ok := unbox(s.v); ok {
			return func() (int64, bool) { return word, true }
		}
	case *frozen:
		return func() (int64, bool) {
			if s.value() == nil {
				return 0, false
			}
			return unbox(s.v)
		}
	case *param:
		return func() (int64, bool) {
			if s.n > len(s.env.Params) {
				return 0, false
			}
			return unbox(s.env.Params[s.n-1])
		}
	case *isNull:
		if p, ok := s.arg.(*param); ok && !s.row {
			return func() (int64, bool) {
				ok := p.n <= len(p.env.Params)
				return boolWord(ok && p.env.Params[p.n-1].Nulls.Get(0) != s.not), ok
			}
		}
	case *not:
		return negated(unboxedOf(s.arg, depth))
	case *distinct:
		if equal, ok := s.equal.(*call); ok && s.not {
			return equal.unboxed(s.args[:], depth)
		} else if ok {
			return negated(equal.unboxed(s.args[:], depth))
		}
	case *logic:
		return s.unboxed(depth)
	case *caseStep:
		return unboxedCase(s, depth, unboxedOf)
	case *call:
		return s.unboxed(s.args, depth)
	}
	return nil
}

func negated(arg Unboxed) Unboxed {
	if arg == nil {
		return nil
	}
	return func() (int64, bool) {
		x, ok := arg()
		return x ^ 1, ok
	}
}

func (s *logic) unboxed(depth int) Unboxed {
	args, decisive := make([]Unboxed, len(s.args)), boolWord(s.or)
	for i, a := range s.args {
		if args[i] = unboxedOf(a, depth); args[i] == nil {
			return nil
		}
	}
	return func() (int64, bool) {
		for _, arg := range args {
			if x, ok := arg(); x == decisive || !ok {
				return x, ok
			}
		}
		return decisive ^ 1, true
	}
}

// unboxedCase evaluates a searched CASE, whose results have the form that compile returns.
func unboxedCase[T any, F ~func() (T, bool)](s *caseStep, depth int, compile func(step, int) F) F {
	conds, results, otherwise := make([]Unboxed, len(s.conds)), make([]F, len(s.conds)), compile(s.otherwise, depth)
	if s.arg != nil || otherwise == nil {
		return nil
	}
	for i := range conds {
		if conds[i], results[i] = unboxedOf(s.conds[i], depth), compile(s.results[i], depth); conds[i] == nil || results[i] == nil {
			return nil
		}
	}
	return func() (none T, ok bool) {
		for i, cond := range conds {
			if yes, ok := cond(); !ok {
				return none, false
			} else if yes != 0 {
				return results[i]()
			}
		}
		return otherwise()
	}
}

// maxUnboxedText is the longest string whose characters Unboxed counts, since the caller may have to count them again.
const maxUnboxedText = 1024

// unboxedLength is length() of a variable.
func unboxedLength(arg step) Unboxed {
	p, ok := arg.(*param)
	if !ok {
		return nil
	}
	return func() (int64, bool) {
		if p.n > len(p.env.Params) {
			return 0, false
		}
		v := p.env.Params[p.n-1]
		if v.Nulls.Get(0) || v.Len(0) > maxUnboxedText {
			return 0, false
		}
		return int64(utf8.RuneCountInString(v.String(0))), true
	}
}

func (s *call) unboxed(args []step, depth int) Unboxed {
	if s.fn.IsBuiltin() && s.fn.Source == "textlen" {
		return unboxedLength(args[0])
	} else if outcomes := numericComparisons[s.fn.Source]; outcomes != nil && s.fn.IsBuiltin() {
		return compareUnboxed(outcomes, args, depth)
	}
	op := s.fn.Impl.Whole
	if op == nil && s.fn.IsBuiltin() {
		op = wordKernels[s.fn.Source]
	} else if len(args) != 2 {
		return nil
	}
	if op == nil {
		return nil
	}
	left, right := unboxedOf(args[0], depth), Unboxed(func() (int64, bool) { return 0, true })
	if len(args) == 2 {
		right = unboxedOf(args[1], depth)
	}
	var spare uint // the bits of a word that the result's type lacks
	switch s.run.Return.Phys {
	case types.Int16:
		spare = 48
	case types.Int32:
		spare = 32
	case types.Bool, types.Int64, types.Float64:
	default:
		return nil
	}
	if left == nil || right == nil {
		return nil
	}
	return func() (int64, bool) {
		x, okX := left()
		y, okY := right()
		r, ok := op(x, y)
		return r, okX && okY && ok && r<<(spare&63)>>(spare&63) == r
	}
}

// wordKernel is like function.Impl.Whole. A function of one argument ignores the second.
type wordKernel = func(x, y int64) (int64, bool)

// wordKernels are casts and float operators, by prosrc.
var wordKernels = map[string]wordKernel{
	"int48": sameWord, "int84": sameWord, "int28": sameWord, "int82": sameWord, "i2toi4": sameWord, "i4toi2": sameWord,
	"i2tod": intToFloat, "i4tod": intToFloat, "i8tod": intToFloat,
	"float8pl":  floatOperator(func(x, y float64) float64 { return x + y }),
	"float8mi":  floatOperator(func(x, y float64) float64 { return x - y }),
	"float8mul": floatOperator(func(x, y float64) float64 { return x * y }),
	"float8div": floatOperator(func(x, y float64) float64 { return x / y }),
	"float8lt":  floatComparison(func(x, y float64) bool { return x < y }),
	"float8le":  floatComparison(func(x, y float64) bool { return x <= y }),
	"float8gt":  floatComparison(func(x, y float64) bool { return x > y }),
	"float8ge":  floatComparison(func(x, y float64) bool { return x >= y }),
}

func sameWord(x, _ int64) (int64, bool)   { return x, true }
func intToFloat(x, _ int64) (int64, bool) { return int64(math.Float64bits(float64(x))), true }

// floatOperator gives up at results that may be an underflow or an overflow.
func floatOperator(op func(x, y float64) float64) wordKernel {
	return func(x, y int64) (int64, bool) {
		r := op(math.Float64frombits(uint64(x)), math.Float64frombits(uint64(y)))
		return int64(math.Float64bits(r)), r != 0 && math.Abs(r) <= math.MaxFloat64
	}
}

// floatComparison gives up at NaN, which SQL orders.
func floatComparison(op func(x, y float64) bool) wordKernel {
	return func(x, y int64) (int64, bool) {
		a, b := math.Float64frombits(uint64(x)), math.Float64frombits(uint64(y))
		return boolWord(op(a, b)), !math.IsNaN(a) && !math.IsNaN(b)
	}
}
