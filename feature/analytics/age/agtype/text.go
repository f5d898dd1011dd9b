package agtype

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types/format"
	"datapunk/types/numeric"
)

// Text returns the text of a value: JSON with annotations such as ::vertex.
func Text(v any) string { return string(AppendText(nil, v, true)) }

// Plain returns a string without quotes, a number as SQL prints it, and any other value as Text does.
func Plain(v any) string {
	switch x := v.(type) {
	case string:
		return x
	case float64:
		return string(format.AppendFloat(nil, x, 64, 1))
	case numeric.Decimal:
		return x.String()
	}
	return Text(v)
}

// AppendText appends the text of a value, with or without annotations.
func AppendText(dst []byte, v any, annotate bool) []byte {
	switch x := v.(type) {
	case nil:
		return append(dst, "null"...)
	case bool:
		return strconv.AppendBool(dst, x)
	case int64:
		return strconv.AppendInt(dst, x, 10)
	case float64:
		start := len(dst)
		if dst = format.AppendFloat(dst, x, 64, 1); !bytes.ContainsAny(dst[start:], ".eNI") {
			dst = append(dst, ".0"...)
		}
		return dst
	case string:
		return appendString(dst, x)
	case List:
		dst = append(dst, '[')
		for i, e := range x {
			if i > 0 {
				dst = append(dst, ", "...)
			}
			dst = AppendText(dst, e, annotate)
		}
		return append(dst, ']')
	case Map:
		dst = append(dst, '{')
		for i, p := range x {
			if i > 0 {
				dst = append(dst, ", "...)
			}
			dst = AppendText(append(appendString(dst, p.Key), ": "...), p.Value, annotate)
		}
		return append(dst, '}')
	case numeric.Decimal:
		dst = x.AppendText(dst)
	default:
		dst = AppendText(dst, Fields(v), annotate)
	}
	if annotate {
		dst = append(append(dst, "::"...), KindOf(v).String()...)
	}
	return dst
}

func appendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for _, c := range []byte(s) {
		if c >= ' ' && c != '"' && c != '\\' {
			dst = append(dst, c)
		} else if k := strings.IndexByte("\"\\\b\f\n\r\t", c); k >= 0 {
			dst = append(dst, '\\', `"\bfnrt`[k])
		} else {
			dst = fmt.Appendf(dst, `\u%04x`, c)
		}
	}
	return append(dst, '"')
}

// Parse reads the text of a value.
func Parse(text string) any {
	raise.If(budget.Check(16 * int64(len(text))))
	r := reader{text}
	v := r.value(0)
	r.accept("")
	r.require(r.rest == "")
	return v
}

type reader struct{ rest string }

func (r *reader) require(ok bool) {
	if !ok {
		raise.If(pgerr.New(pgerr.InvalidTextRepresentation, "invalid input syntax for type agtype").WithDetail("The error is before %.30q.", r.rest))
	}
}

func (r *reader) accept(token string) (ok bool) {
	r.rest, ok = strings.CutPrefix(strings.TrimLeft(r.rest, " \t\r\n"), token)
	return ok
}

func (r *reader) word() string {
	r.accept("")
	n := strings.IndexAny(r.rest, " \t\r\n,:]}")
	if n < 0 {
		n = len(r.rest)
	}
	word := r.rest[:n]
	r.rest = r.rest[n:]
	return word
}

// quoted reads a string after its opening quote.
func (r *reader) quoted() (s string) {
	n := 0
	for ; n < len(r.rest) && r.rest[n] != '"'; n++ {
		if r.rest[n] == '\\' {
			n++
		}
	}
	r.require(n < len(r.rest) && json.Unmarshal([]byte(`"`+r.rest[:n+1]), &s) == nil && !strings.Contains(s, "\x00"))
	r.rest = r.rest[n+1:]
	return s
}

func (r *reader) value(depth int) (v any) {
	checkDepth(depth)
	word := ""
	switch {
	case r.accept(`"`):
		v = r.quoted()
	case r.accept("["):
		var list List
		for !r.accept("]") {
			r.require(list == nil || r.accept(","))
			list = append(list, r.value(depth+1))
		}
		v = list
	case r.accept("{"):
		var pairs []Pair
		for !r.accept("}") {
			r.require((pairs == nil || r.accept(",")) && r.accept(`"`))
			key := r.quoted()
			r.require(r.accept(":"))
			pairs = append(pairs, Pair{key, r.value(depth + 1)})
		}
		v = NewMap(pairs)
	default:
		word = r.word()
		r.require(word != "")
		if word != "null" {
			v = word
		}
	}
	if r.accept("::") {
		return Cast(v, strings.ToLower(r.word()))
	}
	if word != "" {
		return r.literal(word)
	}
	return v
}

func (r *reader) literal(word string) any {
	switch word {
	case "null":
		return nil
	case "true", "false":
		return word == "true"
	}
	if n, err := strconv.ParseInt(word, 10, 64); err == nil {
		return n
	}
	f, err := strconv.ParseFloat(word, 64)
	r.require(err == nil && !strings.ContainsAny(word, "xX_"))
	if !strings.ContainsAny(word, ".eEnN") { // a large integer keeps its digits
		return Decimal(word)
	}
	return f
}
