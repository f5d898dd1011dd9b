package jsonpath

import (
	"strconv"
	"strings"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/regex"
	"datapunk/types/numeric"
)

// parser reads the grammar:
//
//	path       = [ "strict" | "lax" ] ( value | condition )
//	condition  = all { "||" all }                 all = test { "&&" test }
//	test       = "!" enclosed | enclosed [ "is" "unknown" ] | value comparison value
//	           | value "starts" "with" ( string | variable ) | value "like_regex" string [ "flag" string ]
//	enclosed   = "(" condition ")" | "exists" "(" value ")"
//	value      = product { ( "+" | "-" ) product }     product = signed { ( "*" | "/" | "%" ) signed }
//	signed     = ( "+" | "-" ) signed | primary { accessor }
//	primary    = literal | variable | "$" | "@" | "last" | "(" value ")" | "(" condition ")" accessor
//
// parser is a recursive descent parser. Whether parentheses hold a value or a predicate is known only at their end, so the same
// functions parse both, and the kind is checked where one is required.
type parser struct {
	lexer
	token  token
	depth  int
	memory budget.Growth
}

// result is a parsed node, and whether it is a value or a predicate.
type result struct {
	*node
	condition bool // and no accessor follows
}

// Parse reads a path.
func Parse(text string) (*Path, error) {
	p := &parser{lexer: lexer{text: text}}
	if err := p.advance(); err != nil {
		return nil, err
	}
	if p.token.kind == atEnd {
		return nil, pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid input syntax for type jsonpath: \"%s\"", text)
	}
	path := &Path{}
	if path.strict = p.word("strict"); path.strict || p.word("lax") {
		if err := p.advance(); err != nil {
			return nil, err
		}
	}
	r, err := p.any()
	if err != nil {
		return nil, err
	}
	if p.token.kind != atEnd {
		return nil, p.fault()
	}
	path.first = r.node
	return path, check(path.first, 0, 0, false)
}

func (p *parser) advance() (err error) {
	const bytesPerNode = 256
	if err := p.memory.Add(bytesPerNode); err != nil {
		return err
	}
	p.token, err = p.next()
	for err == nil && p.token.kind == forgotten {
		p.token, err = p.next()
	}
	return err
}

// fault returns a syntax error at the current token.
func (p *parser) fault() error { return fault("syntax error", p.token.near) }

func (p *parser) is(s string) bool { return p.token.kind == symbol && p.token.text == s }

// word reports whether the current token is a keyword; those of values are in lower case.
func (p *parser) word(w string) bool {
	if p.token.kind != name {
		return false
	}
	if w == "null" || w == "true" || w == "false" {
		return p.token.text == w
	}
	return strings.EqualFold(p.token.text, w)
}

// expect passes over a symbol.
func (p *parser) expect(s string) error {
	if !p.is(s) {
		return p.fault()
	}
	return p.advance()
}

// expectWord passes over a keyword.
func (p *parser) expectWord(w string) error {
	if !p.word(w) {
		return p.fault()
	}
	return p.advance()
}

// condition parses a predicate.
func (p *parser) condition() (*node, error) {
	r, err := p.any()
	if err == nil && !r.condition {
		err = p.fault()
	}
	return r.node, err
}

// value parses an expression that is not a predicate.
func (p *parser) value() (*node, error) {
	r, err := p.sum()
	if err == nil && r.condition {
		err = p.fault()
	}
	return r.node, err
}

// any reads a value or a condition.
func (p *parser) any() (result, error) {
	return p.joined("||", or, func() (result, error) { return p.joined("&&", and, p.test) })
}

// joined reads conditions with a connective between them.
func (p *parser) joined(word string, k kind, operand func() (result, error)) (result, error) {
	left, err := operand()
	for err == nil && left.condition && p.is(word) {
		if err = p.advance(); err != nil {
			break
		}
		var right result
		if right, err = operand(); err == nil && !right.condition {
			err = p.fault()
		}
		left = result{node: &node{kind: k, left: left.node, right: right.node}, condition: true}
	}
	return left, err
}

var comparisons = map[string]kind{"==": equal, "!=": notEqual, "<>": notEqual, "<": less, "<=": lessEqual, ">": greater, ">=": greaterEqual}

func (p *parser) test() (result, error) {
	switch {
	case p.word("exists"):
		n, err := p.existence()
		return result{node: n, condition: true}, err
	case p.is("!"):
		if err := p.advance(); err != nil {
			return result{}, err
		}
		n := &node{kind: not}
		var err error
		if p.word("exists") {
			n.left, err = p.existence()
		} else {
			n.left, err = p.enclosed(p.condition)
		}
		return result{node: n, condition: true}, err
	}
	left, err := p.sum()
	if err != nil {
		return left, err
	}
	if left.condition {
		if p.word("is") {
			if err := p.advance(); err != nil {
				return left, err
			}
			return result{node: &node{kind: isUnknown, left: left.node}, condition: true}, p.expectWord("unknown")
		}
		return left, nil
	}
	n := &node{left: left.node}
	if k, ok := comparisons[p.token.text]; ok && p.token.kind == symbol {
		if err := p.advance(); err != nil {
			return left, err
		}
		n.kind = k
		n.right, err = p.value()
		return result{node: n, condition: true}, err
	}
	switch {
	case p.word("starts"):
		if err := p.advance(); err != nil {
			return left, err
		}
		if err := p.expectWord("with"); err != nil {
			return left, err
		}
		n.kind = startsWith
		switch p.token.kind {
		case quoted:
			n.right = &node{kind: stringValue, text: p.token.text}
		case named:
			n.right = &node{kind: variable, text: p.token.text}
		default:
			return left, p.fault()
		}
		return result{node: n, condition: true}, p.advance()
	case p.word("like_regex"):
		n.kind = likeRegex
		return result{node: n, condition: true}, p.likeRegex(n)
	}
	return left, nil
}

// existence reads "exists" "(" value ")".
func (p *parser) existence() (*node, error) {
	if err := p.advance(); err != nil {
		return nil, err
	}
	arg, err := p.enclosed(p.value)
	return &node{kind: exists, left: arg}, err
}

// enclosed reads something in parentheses.
func (p *parser) enclosed(read func() (*node, error)) (*node, error) {
	if p.depth++; p.depth > maxDepth {
		return nil, pgerr.TooDeep()
	}
	defer func() { p.depth-- }()
	if err := p.expect("("); err != nil {
		return nil, err
	}
	n, err := read()
	if err != nil {
		return nil, err
	}
	return n, p.expect(")")
}

func (p *parser) likeRegex(n *node) error {
	if err := p.advance(); err != nil {
		return err
	}
	var err error
	if n.text, err = p.string(); err != nil {
		return err
	}
	letters := ""
	if p.word("flag") {
		if err := p.advance(); err != nil {
			return err
		}
		if letters, err = p.string(); err != nil {
			return err
		}
	}
	for _, c := range letters {
		if !strings.ContainsRune("ismxq", c) {
			return pgerr.New(pgerr.SyntaxError, "invalid input syntax for type jsonpath").
				WithDetail("Unrecognized flag character \"%c\" in LIKE_REGEX predicate.", c)
		}
	}
	for _, c := range "ismxq" {
		if strings.ContainsRune(letters, c) {
			n.flags += string(c)
		}
	}
	has := func(letter string) bool { return strings.Contains(n.flags, letter) }
	flags := regex.Advanced | regex.NoGroups
	switch {
	case has("q"): // then the others but i mean nothing
		flags = regex.Quote | regex.NoGroups
	case has("x"):
		return pgerr.New(pgerr.FeatureNotSupported, "XQuery \"x\" flag (expanded regular expressions) is not implemented")
	default:
		if !has("s") {
			flags |= regex.LineStop
		}
		if has("m") {
			flags |= regex.LineAnchor
		}
	}
	if has("i") {
		flags |= regex.Fold
	}
	n.patternFlags = flags
	n.pattern, err = regex.Compile(n.text, flags)
	return err
}

// string reads a string literal.
func (p *parser) string() (string, error) {
	if p.token.kind != quoted {
		return "", p.fault()
	}
	s := p.token.text
	return s, p.advance()
}

var (
	sums     = map[string]kind{"+": add, "-": subtract}
	products = map[string]kind{"*": multiply, "/": divide, "%": modulo}
)

func (p *parser) sum() (result, error) {
	return p.binary(sums, func() (result, error) { return p.binary(products, p.signed) })
}

// binary reads operands with operators of one precedence between them.
func (p *parser) binary(operators map[string]kind, operand func() (result, error)) (result, error) {
	left, err := operand()
	for err == nil && !left.condition && p.token.kind == symbol {
		k, ok := operators[p.token.text]
		if !ok {
			break
		}
		if err = p.advance(); err != nil {
			break
		}
		var right result
		if right, err = operand(); err == nil && right.condition {
			err = p.fault()
		}
		left = result{node: &node{kind: k, left: left.node, right: right.node}}
	}
	return left, err
}

func (p *parser) signed() (result, error) {
	var signs []kind
	for p.is("+") || p.is("-") {
		k := plus
		if p.is("-") {
			k = minus
		}
		if signs = append(signs, k); len(signs) > maxDepth {
			return result{}, pgerr.TooDeep()
		}
		if err := p.advance(); err != nil {
			return result{}, err
		}
	}
	r, err := p.delimited()
	if err != nil || len(signs) == 0 {
		return r, err
	}
	if r.condition {
		return r, p.fault()
	}
	for i := len(signs) - 1; i >= 0; i-- {
		switch {
		case r.kind != numberValue || r.next != nil:
			r.node = &node{kind: signs[i], left: r.node}
		case signs[i] == minus: // a number has its sign
			r.node = &node{kind: numberValue, number: r.number.Neg()}
		}
	}
	return r, nil
}

// delimited parses a primary with its accessors. All nesting passes through here or through enclosed.
func (p *parser) delimited() (result, error) {
	if p.depth++; p.depth > maxDepth {
		return result{}, pgerr.TooDeep()
	}
	defer func() { p.depth-- }()
	r, err := p.primary()
	if err != nil {
		return r, err
	}
	end := r.node
	for end.next != nil {
		end = end.next
	}
	for {
		n, err := p.accessor()
		if err != nil || n == nil {
			return r, err
		}
		end.next, end = n, n
		r.condition = false
	}
}

func (p *parser) primary() (result, error) {
	t := p.token
	n := &node{text: t.text}
	switch t.kind {
	case quoted:
		n.kind = stringValue
	case named:
		n.kind = variable
	case integer, decimal:
		var err error
		if n.number, err = numeric.Parse(t.text); err != nil {
			return result{}, err
		}
		n.kind = numberValue
	case name:
		switch {
		case p.word("null"):
		case p.word("true"), p.word("false"):
			n.kind, n.truth = boolValue, t.text == "true"
		case p.word("last"):
			n.kind = last
		default:
			return result{}, p.fault()
		}
	default:
		switch {
		case p.is("$"):
			n.kind = root
		case p.is("@"):
			n.kind = current
		case p.is("("):
			if err := p.advance(); err != nil {
				return result{}, err
			}
			r, err := p.any()
			if err != nil {
				return r, err
			}
			return r, p.expect(")")
		default:
			return result{}, p.fault()
		}
	}
	return result{node: n}, p.advance()
}

// accessor parses the accessor after a value, and returns nil if there is none.
func (p *parser) accessor() (*node, error) {
	switch {
	case p.is("?"):
		if err := p.advance(); err != nil {
			return nil, err
		}
		c, err := p.enclosed(p.condition)
		return &node{kind: filter, left: c}, err
	case p.is("["):
		if err := p.advance(); err != nil {
			return nil, err
		}
		return p.subscripts()
	case p.is("."):
		if err := p.advance(); err != nil {
			return nil, err
		}
		return p.member()
	}
	return nil, nil
}

func (p *parser) subscripts() (*node, error) {
	if p.is("*") {
		if err := p.advance(); err != nil {
			return nil, err
		}
		return &node{kind: anyElement}, p.expect("]")
	}
	n := &node{kind: elements}
	for {
		var s span
		var err error
		if s.from, err = p.value(); err != nil {
			return nil, err
		}
		if p.word("to") {
			if err := p.advance(); err != nil {
				return nil, err
			}
			if s.to, err = p.value(); err != nil {
				return nil, err
			}
		}
		n.ranges = append(n.ranges, s)
		if !p.is(",") {
			return n, p.expect("]")
		}
		if err := p.advance(); err != nil {
			return nil, err
		}
	}
}

// methods lists the item methods without an argument.
var methods = map[string]bool{"type": true, "size": true, "abs": true, "floor": true, "ceiling": true, "double": true, "keyvalue": true}

// member parses what follows a dot.
func (p *parser) member() (*node, error) {
	t := p.token
	switch {
	case p.is("*"):
		return &node{kind: anyMember}, p.advance()
	case p.is("**"):
		if err := p.advance(); err != nil {
			return nil, err
		}
		return p.levels()
	case t.kind == quoted:
		return &node{kind: member, text: t.text}, p.advance()
	case t.kind != name:
		return nil, p.fault()
	}
	if err := p.advance(); err != nil {
		return nil, err
	}
	word := strings.ToLower(t.text)
	if _, ok := conversions[word]; ok && p.is("(") {
		return p.conversion(word)
	}
	if !p.is("(") || !methods[word] && word != "datetime" {
		return &node{kind: member, text: t.text}, nil
	}
	if err := p.advance(); err != nil {
		return nil, err
	}
	n := &node{kind: method, text: word}
	if word == "datetime" {
		n.kind = datetimeMethod
		if p.token.kind == quoted {
			n.left = &node{kind: stringValue, text: p.token.text}
			if err := p.advance(); err != nil {
				return nil, err
			}
		}
	}
	return n, p.expect(")")
}

// levels reads {1 to last}.
func (p *parser) levels() (*node, error) {
	n := &node{kind: anyLevel, to: deepest}
	if !p.is("{") {
		return n, nil
	}
	level := func() (uint32, error) {
		if err := p.advance(); err != nil {
			return 0, err
		}
		if p.word("last") {
			return deepest, p.advance()
		}
		if p.token.kind != integer {
			return 0, p.fault()
		}
		v, err := strconv.ParseInt(p.token.text, 10, 32)
		if err != nil {
			return 0, pgerr.Newf(pgerr.NumericValueOutOfRange, "value \"%s\" is out of range for type integer", p.token.text)
		}
		return uint32(v), p.advance()
	}
	var err error
	if n.from, err = level(); err != nil {
		return nil, err
	}
	if n.to = n.from; p.word("to") {
		if n.to, err = level(); err != nil {
			return nil, err
		}
	}
	return n, p.expect("}")
}

// check verifies that @ and last appear only where they are allowed, limits the depth, and computes the values of literals.
func check(n *node, depth, filters int, subscript bool) error {
	for ; n != nil; n = n.next {
		if depth++; depth > maxDepth {
			return pgerr.TooDeep()
		}
		if n.kind <= stringValue {
			n.value = n.literal()
		}
		inner := filters
		switch {
		case n.kind == current && filters == 0:
			return pgerr.New(pgerr.SyntaxError, "@ is not allowed in root expressions")
		case n.kind == last && !subscript:
			return pgerr.New(pgerr.SyntaxError, "LAST is allowed only in array subscripts")
		case n.kind == filter:
			inner++
		}
		for _, part := range []*node{n.left, n.right} {
			if err := check(part, depth, inner, subscript); err != nil {
				return err
			}
		}
		for _, s := range n.ranges {
			for _, part := range []*node{s.from, s.to} {
				if err := check(part, depth, filters, true); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
