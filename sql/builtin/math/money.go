package math

import (
	"math"
	"strings"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/numeric"
)

// cents is the number of units in a dollar for cash_words, in any locale.
const cents = 100

// moneyScale returns the number of smallest units in one unit of the currency, under lc_monetary.
func moneyScale(c *function.Call) int64 { return int64(math.Pow10(c.Env.Format.Money().Digits)) }

func moneyRange() error { return loop.RangeError("money") }

func money(t function.Table) {
	for op, suffix := range loop.Suffixes {
		t["cash_"+suffix] = loop.Ints[int64, int64](loop.Op(op))
	}
	t["cash_cmp"] = loop.Cmp(intOrder[int64, int64])
	t["cashlarger"], t["cashsmaller"] = function.Map2(func(a, b int64) int64 { return max(a, b) }), function.Map2(func(a, b int64) int64 { return min(a, b) })
	t["cash_pl"] = function.Map2E(func(a, b int64) (int64, error) {
		if r := a + b; (r > a) == (b > 0) {
			return r, nil
		}
		return 0, moneyRange()
	})
	t["cash_mi"] = function.Map2E(func(a, b int64) (int64, error) {
		if r := a - b; (r < a) == (b > 0) {
			return r, nil
		}
		return 0, moneyRange()
	})
	t["cash_div_cash"] = function.Map2E(func(a, b int64) (float64, error) {
		if b == 0 {
			return 0, loop.DivisionByZero()
		}
		return float64(a) / float64(b), nil
	})
	moneyByInt[int16](t, "int2")
	moneyByInt[int32](t, "int4")
	moneyByInt[int64](t, "int8")
	moneyByFloat[float32](t, "flt4")
	moneyByFloat[float64](t, "flt8")
	t["cash_words"] = function.Map1(moneyWords)
	fromInt := func(c *function.Call, n int64) (int64, error) {
		r, ok := times(n, moneyScale(c))
		if !ok {
			return 0, loop.RangeError("bigint")
		}
		return r, nil
	}
	t["int4_cash"] = function.Map1C(func(c *function.Call, n int32) (int64, error) { return fromInt(c, int64(n)) })
	t["int8_cash"] = function.Map1C(fromInt)
	t["numeric_cash"] = function.Map1C(func(c *function.Call, d decimal) (int64, error) {
		d, err := d.Mul(numeric.FromInt64(moneyScale(c)))
		if err != nil {
			return 0, err
		}
		return d.Int64()
	})
	t["cash_numeric"] = function.Map1C(func(c *function.Call, n int64) (decimal, error) {
		return numeric.FromScaled(n, c.Env.Format.Money().Digits), nil
	})
}

// times multiplies; ok is false if the product is no int64.
func times(a, b int64) (r int64, ok bool) {
	r = a * b
	return r, a == 0 || r/a == b && !(a == -1 && b == math.MinInt64)
}

func moneyByInt[T integer](t function.Table, name string) {
	mul := func(m int64, n T) (int64, error) {
		r, ok := times(m, int64(n))
		if !ok {
			return 0, moneyRange()
		}
		return r, nil
	}
	t["cash_mul_"+name] = function.Map2E(mul)
	t[name+"_mul_cash"] = function.Map2E(func(n T, m int64) (int64, error) { return mul(m, n) })
	t["cash_div_"+name] = function.Map2E(func(m int64, n T) (int64, error) {
		switch {
		case n == 0:
			return 0, loop.DivisionByZero()
		case n == -1 && m == math.MinInt64:
			return 0, moneyRange()
		}
		return m / int64(n), nil
	})
}

func moneyByFloat[T float](t function.Table, name string) {
	round := func(r float64, f T) (int64, error) {
		switch r = math.RoundToEven(r); {
		case math.IsInf(r, 0) && !isInf(f):
			return 0, loop.Overflow()
		case !(r >= math.MinInt64 && r < -math.MinInt64):
			return 0, moneyRange()
		}
		return int64(r), nil
	}
	t["cash_mul_"+name] = function.Map2E(func(m int64, f T) (int64, error) { return round(float64(m)*float64(f), f) })
	t[name+"_mul_cash"] = function.Map2E(func(f T, m int64) (int64, error) { return round(float64(m)*float64(f), f) })
	t["cash_div_"+name] = function.Map2E(func(m int64, f T) (int64, error) {
		if f == 0 {
			return 0, loop.DivisionByZero()
		}
		return round(float64(m)/float64(f), f)
	})
}

var (
	small = strings.Fields("zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen seventeen eighteen nineteen twenty")
	tens  = strings.Fields("zero ten twenty thirty forty fifty sixty seventy eighty ninety")
	// powers are those of a thousand, from the highest that money reaches.
	powers = []string{" quadrillion ", " trillion ", " billion ", " million ", " thousand ", ""}
)

// numberWords spells out a number below 1000. "and" precedes only a remainder below 20.
func numberWords(n uint64) string {
	var words []string
	if n >= 100 {
		words = append(words, small[n/100], "hundred")
		if n %= 100; n == 0 {
			return strings.Join(words, " ")
		}
		if n < 20 {
			words = append(words, "and")
		}
	}
	if n <= 20 {
		return strings.Join(append(words, small[n]), " ")
	}
	words = append(words, tens[n/10])
	if n%10 != 0 {
		words = append(words, small[n%10])
	}
	return strings.Join(words, " ")
}

func moneyWords(m int64) string {
	var b strings.Builder
	n := uint64(m)
	if m < 0 {
		b.WriteString("minus ")
		n = -n
	}
	whole, scale := n/cents, uint64(1e15)
	for _, power := range powers {
		if part := whole / scale % 1000; part != 0 {
			b.WriteString(numberWords(part) + power)
		}
		scale /= 1000
	}
	if whole == 0 {
		b.WriteString("zero")
	}
	unit, coin := " dollars and ", " cents"
	if whole == 1 {
		unit = " dollar and "
	}
	if n%cents == 1 {
		coin = " cent"
	}
	b.WriteString(unit + numberWords(n%cents) + coin)
	s := b.String()
	return strings.ToUpper(s[:1]) + s[1:]
}
