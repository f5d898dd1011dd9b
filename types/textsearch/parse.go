package textsearch

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"datapunk/internal/budget"
	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
)

// Lexemes converts a word of a query's text to a node, or to a Stop for a stop word.
type Lexemes func(word string, weights uint8, prefix bool) (*Node, error)

// ParseQuery parses a tsquery, such as 'word':*A & (!other | a <-> b). For a text without lexemes it returns a nil query, and
// PostgreSQL's notice.
func ParseQuery(text string) (q Query, notice *pgerr.Error, err error) {
	return ParseQueryBy(text, func(word string, weights uint8, prefix bool) (*Node, error) {
		if len(word) > MaxWord {
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "word is too long in tsquery: \"%s\"", text)
		}
		return &Node{Word: word, Weights: weights, Prefix: prefix}, nil
	})
}

// ParseQueryBy is ParseQuery for words that a dictionary knows.
func ParseQueryBy(text string, lexemes Lexemes) (q Query, notice *pgerr.Error, err error) {
	p := parser{scanner: scanner{text: text, query: true}, lexemes: lexemes}
	if p.skipSpace(); p.at == len(text) {
		return nil, noLexemes(text), nil
	}
	if q, err = p.operand(0); err == nil {
		q, err = p.binary(q, 0, 0)
	}
	if err == nil && p.at < len(text) {
		err = p.syntax()
	}
	if err != nil {
		return nil, nil, err
	}
	return q.finish()
}

// Plain makes a query of a text that has no operators.
func Plain(text string, lexemes Lexemes) (q Query, notice *pgerr.Error, err error) {
	if text == "" {
		return nil, noLexemes(text), nil
	}
	if q, err = lexemes(text, 0, false); err != nil {
		return nil, nil, err
	}
	return q.finish()
}

func noLexemes(text string) *pgerr.Error {
	return note("text-search query doesn't contain lexemes: \"%s\"", text)
}

func note(format string, args ...any) *pgerr.Error {
	e := pgerr.Newf(pgerr.SuccessfulCompletion, format, args...)
	e.Severity = "NOTICE"
	return e
}

// finish removes the words that are not looked for.
func (n *Node) finish() (Query, *pgerr.Error, error) {
	if err := n.Check(); err != nil {
		return nil, nil, err
	}
	q, _, _ := n.simplify()
	if q == nil {
		return nil, note("text-search query contains only stop words or doesn't contain lexemes, ignored"), nil
	}
	return q, nil, nil
}

// parser reads queries by the priorities of their operators.
type parser struct {
	scanner
	lexemes Lexemes
	memory  budget.Growth
}

func (p *parser) operand(depth int) (*Node, error) {
	if depth > maxDepth {
		return nil, pgerr.TooDeep()
	}
	const bytesPerOperand = 128
	if err := p.memory.Add(bytesPerOperand); err != nil {
		return nil, err
	}
	p.skipSpace()
	switch c := p.peek(); {
	case p.at == len(p.text):
		return nil, pgerr.Newf(pgerr.SyntaxError, "no operand in tsquery: \"%s\"", p.text)
	case c == '!':
		p.at++
		n, err := p.operand(depth + 1)
		if err != nil {
			return nil, err
		}
		return NewNode(Not, 0, nil, n), nil
	case c == '(':
		p.at++
		n, err := p.operand(depth + 1)
		if err == nil {
			n, err = p.binary(n, 0, depth+1)
		}
		if err != nil {
			return nil, err
		}
		if p.peek() != ')' {
			return nil, p.syntax()
		}
		p.at++
		return n, nil
	case c == ':':
		return nil, p.syntax()
	}
	word, _, err := p.word()
	if err != nil {
		return nil, err
	}
	weights, prefix := p.modifiers()
	return p.lexemes(word, weights, prefix)
}

// modifiers parses the weights and the prefix marker after a word.
func (p *parser) modifiers() (weights uint8, prefix bool) {
	if p.peek() != ':' {
		return 0, false
	}
	for p.at++; ; p.at++ {
		c := p.peek()
		w, ok := ParseWeight(c)
		switch {
		case c == '*':
			prefix = true
		case ok:
			weights |= 1 << w
		default:
			return weights, prefix
		}
	}
}

// binary continues after a left operand while the operators have at least precedence least (precedence climbing).
func (p *parser) binary(left *Node, least, depth int) (*Node, error) {
	for {
		p.skipSpace()
		start := p.at
		op, distance, err := p.operator()
		if err != nil {
			return nil, err
		}
		if op == Stop || priority[op] < least {
			p.at = start
			return left, nil
		}
		right, err := p.operand(depth)
		if err == nil {
			right, err = p.binary(right, priority[op]+1, depth)
		}
		if err != nil {
			return nil, err
		}
		left = NewNode(op, distance, left, right)
		if err := left.Check(); err != nil {
			return nil, err
		}
	}
}

// operator parses a binary operator. It returns Stop if there is none.
func (p *parser) operator() (op Op, distance int, err error) {
	switch p.peek() {
	case '&':
		p.at++
		return And, 0, nil
	case '|':
		p.at++
		return Or, 0, nil
	case '<':
		rest, distance := p.text[p.at+1:], 1
		digits := rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))]
		if digits != "" {
			if distance, err = strconv.Atoi(digits); err != nil || distance > MaxPosition+1 {
				return Stop, 0, BadDistance()
			}
		} else if digits = "-"; !strings.HasPrefix(rest, digits) {
			return Stop, 0, nil
		}
		if end := len(digits) + 1; len(rest) > end && rest[end-1] == '>' {
			p.at += end + 1
			return Phrase, distance, nil
		}
	}
	return Stop, 0, nil
}

// BadDistance is the error for a phrase's distance that no document can have.
func BadDistance() error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "distance in phrase operator must be an integer value between zero and %d inclusive", MaxPosition+1)
}

// Web parses the syntax of websearch_to_tsquery: required words, "phrases", or between alternatives, and - for negation. It
// raises no syntax errors.
func Web(text string, lexemes Lexemes) (q Query, notice *pgerr.Error, err error) {
	p := parser{scanner: scanner{text: text, query: true, web: true}, lexemes: lexemes}
	// Words that follow each other are taken together before alternatives are.
	var either, all *Node
	join := func(op Op, left, right *Node) *Node {
		if left == nil {
			return right
		}
		return NewNode(op, 0, left, right)
	}
	for first := true; ; first = false {
		if !first {
			if !p.between() {
				break
			}
			if p.or() {
				either, all = join(Or, either, all), nil
			}
		}
		n, err := p.wanted(first)
		if err != nil {
			return nil, nil, err
		}
		if n == nil {
			return nil, noLexemes(text), nil
		}
		all = join(And, all, n)
	}
	return join(Or, either, all).finish()
}

// between skips the meaningless characters after a word, and reports whether anything else follows.
func (p *parser) between() bool {
	for p.at < len(p.text) {
		if n := p.space(); n > 0 {
			p.at += n
		} else if operator(p.text[p.at]) {
			p.at++
		} else {
			return true
		}
	}
	return false
}

// or parses the keyword or, if something follows it.
func (p *parser) or() bool {
	rest := p.text[p.at:]
	if len(rest) < 3 || !strings.EqualFold(rest[:2], "or") {
		return false
	}
	r, n := utf8.DecodeRuneInString(rest[2:])
	if r == '-' || r == '_' || ctype.IsLetter(r) || ctype.IsDigit(r) || strings.TrimFunc(rest[2+n:], ctype.IsSpace) == "" {
		return false
	}
	p.at += 2
	return true
}

// wanted parses a word or phrase with its negations. It returns nil if the text has none.
func (p *parser) wanted(first bool) (*Node, error) {
	not := 0
	for {
		p.skipSpace()
		c := p.peek()
		switch {
		case p.at == len(p.text) && first && not == 0:
			return nil, nil
		case p.at == len(p.text):
			return negated(&Node{Op: Stop}, not), nil
		case c == '-':
			p.at++
			not++
			continue
		case operator(c):
			p.at++
			first = false
			continue
		}
		var word string
		var err error
		if c == '"' {
			word, _, _ = strings.Cut(p.text[p.at+1:], "\"")
			p.at = min(p.at+len(word)+2, len(p.text))
		} else if word, _, err = p.word(); err != nil {
			return nil, err
		}
		n, err := p.lexemes(word, 0, false)
		if err != nil {
			return nil, err
		}
		return negated(n, not), nil
	}
}

func negated(n *Node, times int) *Node {
	for range times {
		n = NewNode(Not, 0, nil, n)
	}
	return n
}
