package geometry

import (
	"errors"
	"strings"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// reader parses a value's text. The caller provides Number, which parses the float at the start of a text.
type reader struct {
	s, text, name string
	number        func(s string) (f float64, rest string, err error)
	err           error
}

// ErrSyntax is returned by Number if there is no float.
var ErrSyntax = errors.New("no number")

func (r *reader) fail() {
	if r.err == nil {
		r.err = pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid input syntax for type %s: \"%s\"", r.name, r.text)
	}
}

func (r *reader) space() { r.s = strings.TrimLeft(r.s, " \t\n\v\f\r") }

// at reports whether a character comes next.
func (r *reader) at(c byte) bool { return r.s != "" && r.s[0] == c }

// take passes over a character if it comes next.
func (r *reader) take(c byte) bool {
	ok := r.at(c)
	if ok {
		r.s = r.s[1:]
	}
	return ok
}

func (r *reader) need(c byte) {
	if !r.take(c) {
		r.fail()
	}
}

func (r *reader) float() float64 {
	if r.err != nil {
		return 0
	}
	r.space()
	f, rest, err := r.number(r.s)
	switch {
	case err == ErrSyntax:
		r.fail()
	case err != nil:
		r.err = err
	}
	r.s = rest
	r.space()
	return f
}

func (r *reader) pair() (p Point) {
	r.space()
	parens := r.take('(')
	p.X = r.float()
	r.need(',')
	p.Y = r.float()
	if parens {
		r.need(')')
		r.space()
	}
	return p
}

// points reads n points, which may have brackets around them where open ones are allowed.
func (r *reader) points(n int, mayOpen bool) (list []Point, open bool) {
	r.space()
	depth := 0
	if open = r.at('['); open {
		if !mayOpen {
			r.fail()
		}
		r.take('[')
		depth++
	} else if r.at('(') {
		inner := strings.TrimLeft(r.s[1:], " \t\n\v\f\r")
		if strings.HasPrefix(inner, "(") || strings.LastIndexByte(r.s, '(') == 0 {
			r.s = inner
			depth++
		}
	}
	for range n {
		if r.err != nil {
			return list, open
		}
		list = append(list, r.pair())
		r.take(',')
	}
	for ; depth > 0; depth-- {
		if !r.take(')') && !(open && depth == 1 && r.take(']')) {
			r.fail()
		}
		r.space()
	}
	return list, open
}

// count returns the number of points that the commas imply, or 0.
func (r *reader) count() int {
	n := strings.Count(r.text, ",")
	if n%2 == 0 {
		r.fail()
		return 0
	}
	return (n + 1) / 2
}

func (r *reader) line() Line {
	r.space()
	if r.take('{') {
		l := Line{A: r.float()}
		r.need(',')
		l.B = r.float()
		r.need(',')
		l.C = r.float()
		r.need('}')
		r.space()
		if r.s == "" && r.err == nil && zero(l.A) && zero(l.B) {
			r.err = pgerr.New(pgerr.InvalidTextRepresentation, "invalid line specification: A and B cannot both be zero")
		}
		return l
	}
	p, _ := r.points(2, true)
	if r.err != nil || r.s != "" {
		return Line{}
	}
	if p[0].Equal(p[1]) {
		r.err = pgerr.New(pgerr.InvalidTextRepresentation, "invalid line specification: must be two distinct points")
	}
	c := Calc{}
	l := c.Through(p[0], p[1])
	if r.err == nil {
		r.err = c.Err
	}
	return l
}

func (r *reader) circle() (c Circle) {
	r.space()
	depth := 0
	if r.take('<') {
		depth++
	} else if r.at('(') {
		if inner := strings.TrimLeft(r.s[1:], " \t\n\v\f\r"); strings.HasPrefix(inner, "(") {
			r.s = inner
			depth++
		}
	}
	c.Center = r.pair()
	r.take(',')
	if c.Radius = r.float(); c.Radius < 0 {
		r.fail()
	}
	if depth > 0 {
		if !r.take(')') && !r.take('>') {
			r.fail()
		}
		r.space()
	}
	return c
}

func (r *reader) path() Path {
	n := r.count()
	r.space()
	single := r.at('(') && strings.LastIndexByte(r.s, '(') == 0
	if single {
		r.take('(')
	}
	list, open := r.points(n, true)
	if single {
		r.need(')')
		r.space()
	}
	return Path{!open, list}
}

// Parse reads a value of the type of a name into its form.
func Parse(name, text string, number func(s string) (f float64, rest string, err error)) ([]byte, error) {
	const bytesPerNumber = 32
	if err := budget.Check(bytesPerNumber * int64(strings.Count(text, ","))); err != nil {
		return nil, err
	}
	r := &reader{s: text, text: text, name: name, number: number}
	var value interface{ Form() []byte }
	switch name {
	case "point":
		value = r.pair()
	case "lseg", "box":
		p, _ := r.points(2, name == "lseg")
		if r.err != nil {
			return nil, r.err
		}
		if value = (Lseg{p[0], p[1]}); name == "box" {
			value = NewBox(p[0], p[1])
		}
	case "line":
		value = r.line()
	case "circle":
		value = r.circle()
	case "path":
		value = r.path()
	default:
		p, _ := r.points(r.count(), false)
		value = Polygon(p)
	}
	if r.s != "" {
		r.fail()
	}
	if r.err != nil {
		return nil, r.err
	}
	return value.Form(), nil
}
