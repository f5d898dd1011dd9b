package value

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
)

// parser reads a literal. After its first error it consumes nothing.
type parser struct {
	t          *Type
	text, rest string
	err        error
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }

func (p *parser) skipSpace() {
	for p.rest != "" && isSpace(p.rest[0]) {
		p.rest = p.rest[1:]
	}
}

func (p *parser) fail(detail string) {
	if p.err == nil {
		e := pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid input syntax for type %s: \"%s\"", p.t.Name, p.text)
		e.Detail, p.err = detail, e
	}
}

func (p *parser) accept(c byte) bool {
	if p.skipSpace(); p.err != nil || p.rest == "" || p.rest[0] != c {
		return false
	}
	p.rest = p.rest[1:]
	return true
}

func (p *parser) expect(c byte, detail string) {
	if !p.accept(c) {
		p.fail(detail)
	}
}

func (p *parser) end(detail string) error {
	if p.skipSpace(); p.rest != "" {
		p.fail(detail)
	}
	return p.err
}

func (p *parser) element() float32 {
	if p.skipSpace(); p.err != nil {
		return 0
	}
	n := 0
	for n < len(p.rest) && p.rest[n] > ' ' && p.rest[n] != ',' && p.rest[n] != ']' && p.rest[n] != '}' && p.rest[n] != '_' {
		n++
	}
	token := p.rest[:n]
	p.rest = p.rest[n:]
	wide, err := strconv.ParseFloat(token, 32)
	x := float32(wide)
	switch {
	case err != nil && !errors.Is(err, strconv.ErrRange):
		p.fail("")
	case err != nil, p.t == Halfvec && !IsInf(x) && IsInf(p.t.Round(x)), p.t == Sparsevec && x == 0 && !spellsZero(token):
		p.err = p.t.outOfRange(token)
	default:
		p.err = p.t.checkElement(x)
	}
	return x
}

func spellsZero(number string) bool {
	mantissa, _, _ := strings.Cut(strings.ToLower(number), "e")
	return !strings.ContainsAny(mantissa, "123456789")
}

// integer saturates.
func (p *parser) integer() int32 {
	p.skipSpace()
	rest := strings.TrimLeft(strings.TrimLeft(p.rest, "+-"), "0123456789")
	n, err := strconv.ParseInt(p.rest[:len(p.rest)-len(rest)], 10, 32)
	if p.rest = rest; err != nil && !errors.Is(err, strconv.ErrRange) {
		p.fail("")
	}
	return int32(max(n, math.MinInt32+1))
}

func (t *Type) readDense(text string) (string, error) {
	p := parser{t: t, text: text, rest: text}
	if p.expect('[', `Vector contents must start with "[".`); p.accept(']') {
		return "", t.CheckDims(0)
	}
	x := make([]float32, 0, min(strings.Count(text, ",")+1, t.MaxDims))
	for more := true; more; more = p.accept(',') {
		if len(x) == t.MaxDims {
			return "", t.CheckDims(len(x) + 1)
		}
		x = append(x, p.element())
	}
	p.expect(']', "")
	if err := p.end("Junk after closing right brace."); err != nil {
		return "", err
	}
	v, err := t.Make(x)
	return string(v), err
}

func (t *Type) writeDense(dst []byte, v string) []byte {
	separator := byte('[')
	for _, x := range t.Floats(nil, readOnly(v)) {
		dst, separator = appendElement(append(dst, separator), x), ','
	}
	return append(dst, ']')
}

func readSparse(text string) (string, error) {
	if err := checkNonZero(strings.Count(text, ",") + 1); err != nil {
		return "", err
	}
	type element struct {
		index int32
		value float32
	}
	var elements []element
	p := parser{t: Sparsevec, text: text, rest: text}
	if p.expect('{', `Vector contents must start with "{".`); !p.accept('}') {
		for more := true; more; more = p.accept(',') {
			index := p.integer() - 1
			p.expect(':', "")
			elements = append(elements, element{index, p.element()})
		}
		p.expect('}', "")
	}
	p.expect('/', "Unexpected end of input.")
	s := Sparse{Dims: int(p.integer())}
	slices.SortFunc(elements, func(a, b element) int { return cmp.Compare(a.index, b.index) })
	for _, e := range elements {
		s.add(e.index, e.value)
	}
	return string(s.Encode()), cmp.Or(p.end("Junk after closing."), Sparsevec.CheckDims(s.Dims), s.checkIndices())
}

func writeSparse(dst []byte, v string) []byte {
	s := DecodeSparse(readOnly(v))
	dst = append(dst, '{')
	for i, at := range s.Indices {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendElement(append(strconv.AppendInt(dst, int64(at)+1, 10), ':'), s.Values[i])
	}
	return strconv.AppendInt(append(dst, "}/"...), int64(s.Dims), 10)
}
