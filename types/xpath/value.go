package xpath

import (
	"math"
	"strconv"
	"strings"

	"datapunk/types/xml"
)

// Kind is the type of a value.
type Kind uint8

// The kinds of value.
const (
	Nodes Kind = iota
	Text
	Number
	Truth
)

// Value is the result of an expression.
type Value struct {
	Kind   Kind
	Nodes  []*xml.Node
	Text   string
	Number float64
	Truth  bool
}

func ofText(s string) Value    { return Value{Kind: Text, Text: s} }
func ofNumber(n float64) Value { return Value{Kind: Number, Number: n} }
func ofTruth(b bool) Value     { return Value{Kind: Truth, Truth: b} }

// String is string().
func (v Value) String() string {
	switch v.Kind {
	case Nodes:
		if len(v.Nodes) == 0 {
			return ""
		}
		return v.Nodes[0].Text()
	case Number:
		return FormatNumber(v.Number)
	case Truth:
		return strconv.FormatBool(v.Truth)
	}
	return v.Text
}

// number is number().
func (v Value) number() float64 {
	switch v.Kind {
	case Number:
		return v.Number
	case Truth:
		if v.Truth {
			return 1
		}
		return 0
	}
	return parseNumber(v.String())
}

// truth is boolean().
func (v Value) truth() bool {
	switch v.Kind {
	case Nodes:
		return len(v.Nodes) > 0
	case Number:
		return v.Number != 0 && !math.IsNaN(v.Number)
	case Truth:
		return v.Truth
	}
	return v.Text != ""
}

// significant is the number of significant digits with which a number is printed.
const significant = 15

// FormatNumber writes a number as XPath does.
func FormatNumber(n float64) string {
	size := math.Abs(n)
	switch {
	case math.IsNaN(n):
		return "NaN"
	case math.IsInf(n, 1):
		return "Infinity"
	case math.IsInf(n, -1):
		return "-Infinity"
	case n == 0:
		return "0"
	case size < math.MaxInt32 && n == math.Trunc(n):
		return strconv.Itoa(int(n))
	case size > 1e9 || size < 1e-5:
		mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(n, 'e', significant-1, 64), "e")
		return withoutZeros(mantissa) + "e" + exponent
	}
	whole := int(math.Log10(size))
	places := significant - whole
	if whole > 0 {
		places--
	}
	return withoutZeros(strconv.FormatFloat(n, 'f', places, 64))
}

func withoutZeros(s string) string { return strings.TrimSuffix(strings.TrimRight(s, "0"), ".") }

// parseNumber is the number that a text is, else NaN.
func parseNumber(text string) float64 {
	text, negative := strings.CutPrefix(strings.Trim(text, " \t\r\n"), "-")
	n, length := readNumber(text)
	if length < len(text) || text == "" && !negative { // a sign alone is 0
		return math.NaN()
	}
	if negative {
		return -n
	}
	return n
}

// readNumber reads digits with a point and an exponent at the start of a text; length is 0 if there are none.
func readNumber(text string) (n float64, length int) {
	digits := func(at int) int {
		for at < len(text) && text[at] >= '0' && text[at] <= '9' {
			at++
		}
		return at
	}
	at := digits(0)
	if at < len(text) && text[at] == '.' {
		end := digits(at + 1)
		if at == 0 && end == 1 {
			return 0, 0
		}
		at = end
	}
	if at == 0 {
		return 0, 0
	}
	plain := text[:at]
	exponent := ""
	if at < len(text) && text[at]|0x20 == 'e' {
		from := at + 1
		if from < len(text) && (text[from] == '-' || text[from] == '+') {
			from++
		}
		end := digits(from)
		if end > from {
			exponent = "e" + text[at+1:end]
		}
		at = end
	}
	n, _ = strconv.ParseFloat(plain+exponent, 64) // an overflow yields infinity
	return n, at
}
