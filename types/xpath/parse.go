package xpath

import (
	"strings"
	"unicode/utf8"

	"datapunk/types/xml"
)

// Parse reads an expression.
func Parse(text string) (*Path, error) {
	const maxLength = 1 << 20
	if len(text) > maxLength {
		return nil, tooLong
	}
	p := &parser{text: text}
	p.blanks()
	top := p.expression()
	if p.fault == "" && p.at < len(p.text) {
		p.fault = badSyntax
	}
	if p.fault != "" {
		return nil, p.fault
	}
	return &Path{top}, nil
}

// parser is a recursive descent parser. It stops at the first error.
type parser struct {
	text  string
	at    int
	depth int
	fault Fault
}

func (p *parser) fail(f Fault) {
	if p.fault == "" {
		p.fault = f
	}
	p.at = len(p.text)
}

func (p *parser) peek(i int) byte {
	if p.at+i < len(p.text) {
		return p.text[p.at+i]
	}
	return 0
}

func (p *parser) blanks() {
	for p.at < len(p.text) && strings.IndexByte(" \t\r\n", p.text[p.at]) >= 0 {
		p.at++
	}
}

// take skips a word and the following spaces, if that word is next.
func (p *parser) take(word string) bool {
	if !strings.HasPrefix(p.text[p.at:], word) {
		return false
	}
	p.at += len(word)
	p.blanks()
	return true
}

func (p *parser) name() string {
	n := xml.NameLength(p.text[p.at:])
	p.at += n
	return p.text[p.at-n : p.at]
}

// levels are the operators of two sides, those that bind least first. A longer sign comes before one that it begins with.
var levels = [][]string{{"or"}, {"and"}, {"!=", "="}, {"<=", ">=", "<", ">"}, {"+", "-"}, {"*", "div", "mod"}}

func (p *parser) expression() expression {
	if p.depth++; p.depth > maxDepth/10 {
		p.fail(tooDeep)
		return nil
	}
	defer func() { p.depth-- }()
	return p.binary(0)
}

func (p *parser) binary(level int) expression {
	if level == len(levels) {
		return p.unary()
	}
	left := p.binary(level + 1)
	p.blanks()
	for chain := 0; ; chain++ {
		sign := ""
		for _, s := range levels[level] {
			if sign == "" && p.take(s) {
				sign = s
			}
		}
		if sign == "" {
			return left
		}
		if chain > maxDepth {
			p.fail(tooDeep)
			return nil
		}
		left = &binary{sign, left, p.binary(level + 1)}
		p.blanks()
	}
}

func (p *parser) unary() expression {
	negative, signed := false, false
	for p.take("-") {
		negative, signed = !negative, true
	}
	e := p.union()
	if !signed {
		return e
	}
	return &negation{e, negative}
}

func (p *parser) union() expression {
	e := p.path()
	p.blanks()
	if p.peek(0) != '|' {
		return e
	}
	u := &union{[]expression{e}}
	for p.take("|") {
		u.parts = append(u.parts, p.path())
		p.blanks()
	}
	return u
}

// path parses a location path, or a primary expression followed by steps.
func (p *parser) path() expression {
	p.blanks()
	c := p.peek(0)
	if c == 0 {
		p.fail(badSyntax)
		return nil
	}
	l := &location{}
	if p.primary() {
		e := p.filtered()
		if p.peek(0) != '/' {
			return e
		}
		l.from = e
		p.descend(l)
		p.relative(l)
	} else if c == '/' {
		l.from = root{}
		for p.peek(0) == '/' { // libxml2 takes more of them than the standard
			if p.descend(l) {
				p.relative(l)
			} else if p.take("/"); p.startsStep() {
				p.relative(l)
			}
		}
	} else {
		p.relative(l)
	}
	l.shorten()
	return l
}

// startsStep reports whether a step follows the root.
func (p *parser) startsStep() bool {
	c := p.peek(0)
	const times, divided = 0xd7, 0xf7 // among the letters of Latin-1, as which bytes are seen here
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= 0xc0 && c != times && c != divided || c == '_' || c == '.' || c == '@' || c == '*'
}

// primary reports whether a primary expression is next: a string, a number, a call or parentheses.
func (p *parser) primary() bool {
	switch c := p.peek(0); {
	case c == '$' || c == '(' || c == '"' || c == '\'' || c >= '0' && c <= '9', c == '.' && p.peek(1) >= '0' && p.peek(1) <= '9':
		return true
	}
	n := xml.NameLength(p.text[p.at:])
	if n == 0 {
		return false
	}
	name := p.text[p.at : p.at+n]
	rest := p.text[p.at+n:]
	if after, ok := strings.CutPrefix(rest, ":"); ok {
		k := xml.NameLength(after)
		if k == 0 {
			return false
		}
		rest = after[k:]
	}
	return strings.HasPrefix(strings.TrimLeft(rest, " \t\r\n"), "(") && !nodeType(name)
}

func nodeType(name string) bool {
	return name == "node" || name == "text" || name == "comment" || name == "processing-instruction"
}

// filtered reads a primary expression with its predicates.
func (p *parser) filtered() expression {
	var e expression
	switch c := p.peek(0); {
	case c == '$':
		p.at++
		if p.name() == "" {
			p.fail(badVariable)
		}
		e = variable{}
	case c == '(':
		p.at++
		p.blanks()
		e = p.expression()
		if p.fault == "" && !p.take(")") {
			p.fail(badSyntax)
		}
	case c == '"' || c == '\'':
		e = constant{ofText(p.literal())}
	case c == '.' || c >= '0' && c <= '9':
		n, length := readNumber(p.text[p.at:])
		if length == 0 {
			p.fail(badNumber)
		}
		p.at = min(p.at+length, len(p.text))
		e = constant{ofNumber(n)}
	default:
		e = p.call()
	}
	p.blanks()
	if p.peek(0) != '[' {
		return e
	}
	return &filter{e, p.predicates()}
}

func (p *parser) literal() string {
	quote := p.peek(0)
	if quote != '"' && quote != '\'' {
		p.fail(noLiteral)
		return ""
	}
	n := strings.IndexByte(p.text[p.at+1:], quote)
	if n < 0 || strings.IndexFunc(p.text[p.at+1:][:n], control) >= 0 {
		p.fail(openLiteral)
		return ""
	}
	p.at += n + 2
	return p.text[p.at-n-1 : p.at-1]
}

// control reports whether c is a control character that XML forbids.
func control(c rune) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' }

func (p *parser) call() expression {
	c := &call{name: p.name()}
	if p.peek(0) == ':' {
		p.at++
		c.prefix, c.name = c.name, p.name()
	}
	p.blanks()
	p.take("(")
	for more := p.peek(0) != ')'; more && p.fault == ""; more = p.take(",") {
		c.args = append(c.args, p.expression())
	}
	if p.fault == "" && !p.take(")") {
		p.fail(badSyntax)
	}
	return c
}

func (p *parser) predicates() []expression {
	var list []expression
	for p.take("[") {
		list = append(list, p.expression())
		if p.fault != "" {
			return nil
		}
		if !p.take("]") {
			p.fail(badPredicate)
		}
	}
	return list
}

// descend reads // as the step that it is short for.
func (p *parser) descend(l *location) bool {
	if !p.take("//") {
		return false
	}
	l.steps = append(l.steps, step{axis: descendantOrSelf, test: test{kind: anyNode}})
	return true
}

// relative reads steps with / or // between them, and perhaps before them.
func (p *parser) relative(l *location) {
	for p.blanks(); ; {
		if !p.descend(l) {
			p.take("/")
		}
		p.step(l)
		if p.blanks(); p.peek(0) != '/' {
			return
		}
	}
}

func (p *parser) step(l *location) {
	p.blanks()
	switch {
	case p.take(".."):
		l.steps = append(l.steps, step{axis: parent, test: test{kind: anyNode}})
		return
	case p.take("."):
		return
	}
	s := step{axis: child}
	name := ""
	if p.take("@") {
		s.axis = attribute
	} else if name = p.name(); name != "" {
		if axis, ok := axes[name]; ok {
			before := p.at
			if p.blanks(); p.take("::") {
				s.axis, name = axis, ""
			} else {
				p.at = before
			}
		}
	}
	s.test = p.test(name)
	p.blanks()
	s.predicates = p.predicates()
	l.steps = append(l.steps, s)
}

// test reads a node test, whose name may have been read.
func (p *parser) test(name string) test {
	if name == "" {
		if p.take("*") {
			return test{kind: anyName}
		}
		if name = p.name(); name == "" {
			p.fail(badSyntax)
			return test{}
		}
	}
	t := test{kind: named, name: name}
	if p.peek(0) == ':' {
		p.at++
		if t.prefix = name; p.take("*") {
			t.kind, t.name = anyName, ""
			return t
		}
		if t.name = p.name(); t.name == "" {
			p.fail(badSyntax)
		}
		return t
	}
	if p.blanks(); !p.take("(") {
		return t
	}
	switch name {
	case "node":
		t = test{kind: anyNode}
	case "text":
		t = test{kind: anyText}
	case "comment":
		t = test{kind: anyComment}
	case "processing-instruction":
		t = test{kind: anyInstruction}
		if p.peek(0) != ')' {
			t.name = p.literal()
			p.blanks()
		}
	default:
		p.fail(badSyntax)
	}
	if p.fault == "" && !p.take(")") {
		p.fail(unclosed)
	}
	return t
}

// runes counts characters.
func runes(s string) int { return utf8.RuneCountInString(s) }
