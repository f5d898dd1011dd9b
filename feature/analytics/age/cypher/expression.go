package cypher

import (
	"math"
	"math/big"
	"strconv"
	"strings"

	"datapunk/feature/analytics/age/raise"
)

// The levels of precedence, from the loosest.
const (
	levelOr = iota
	levelXor
	levelAnd
	levelNot
	levelComparison
	levelPredicate
	levelOther
	levelSum
	levelProduct
	levelPower
	levelUnary
)

func node(op Op, name string, args ...*Expr) *Expr { return &Expr{Op: op, Name: name, Args: args} }

func literal(v any) *Expr { return &Expr{Value: v} }

func (p *parser) expression() *Expr { return p.binary(levelOr) }

// operator returns the next infix or postfix operator with its level and number of tokens. The level is -1 if there is none.
func (p *parser) operator() (name string, level, tokens int) {
	name = strings.ToUpper(p.peek(0).source)
	switch {
	case p.is("-", ">", ">"):
		return "->>", levelOther, 3
	case p.is("-", ">"):
		return "->", levelOther, 2
	case p.is("IS", "NULL"):
		return "IS NULL", levelPredicate, 2
	case p.is("IS", "NOT", "NULL"):
		return "IS NOT NULL", levelPredicate, 3
	case p.is("STARTS", "WITH"), p.is("ENDS", "WITH"):
		return name, levelPredicate, 2
	}
	switch name {
	case "OR":
		level = levelOr
	case "XOR":
		level = levelXor
	case "AND":
		level = levelAnd
	case "!=":
		name, level = "<>", levelComparison
	case "=", "<>", "<", "<=", ">", ">=":
		level = levelComparison
	case "IN", "CONTAINS", "=~":
		level = levelPredicate
	case "||", "@>", "<@", "?", "?|", "?&", "#>", "#>>":
		level = levelOther
	case "+", "-":
		level = levelSum
	case "*", "/", "%":
		level = levelProduct
	case "^":
		level = levelPower
	default:
		level = -1
	}
	return name, level, 1
}

func (p *parser) binary(lowest int) *Expr {
	defer p.ascend(p.depth)
	p.descend()
	left := p.prefix()
	var compared *Expr // the right side of the previous comparison in a chain such as a < b < c
	for {
		name, level, tokens := p.operator()
		if level < lowest {
			return left
		}
		p.at += tokens
		p.descend()
		if strings.HasPrefix(name, "IS ") {
			left = node(Operator, name, left)
			continue
		}
		chains := p.chains
		right := p.binary(level + 1)
		if _, next, _ := p.operator(); level == levelComparison && next == level && p.chains > chains {
			raise.Unsupported("a chained comparison in the middle of another is not supported") // each level would double the tree
		}
		if level == levelComparison && compared != nil {
			p.chains++
			left = node(Operator, "AND", left, node(Operator, name, compared, right))
		} else {
			left = node(Operator, name, left, right)
		}
		if level == levelComparison {
			compared = right
		}
	}
}

func (p *parser) prefix() *Expr {
	switch {
	case p.accept("NOT"):
		return node(Operator, "NOT", p.binary(levelNot))
	case p.accept("+"):
		return p.binary(levelUnary)
	case p.peek(1).kind != number && p.accept("-"):
		return node(Operator, "NEG", p.binary(levelUnary))
	}
	return p.postfix()
}

func (p *parser) postfix() *Expr {
	defer p.ascend(p.depth)
	for e := p.atom(); ; p.descend() {
		switch {
		case p.accept("."):
			e = node(Index, "", e, literal(p.name()))
		case p.accept("::"):
			e = node(Cast, strings.ToLower(p.name()), e)
		case p.accept("["):
			e = p.subscript(e)
			p.expect("]")
		case e.Op == Variable && p.accept(":"):
			e = node(HasLabel, p.name(), e)
		case e.Op == Variable && p.accept("{"):
			e = p.mapProjection(e)
		default:
			return e
		}
	}
}

func (p *parser) subscript(of *Expr) *Expr {
	from, to := literal(int64(0)), literal(int64(math.MaxInt64))
	if !p.is("..") {
		from = p.expression()
	}
	if !p.accept("..") {
		return node(Index, "", of, from)
	}
	if !p.is("]") {
		to = p.expression()
	}
	return node(Slice, "", of, from, to)
}

// until reads items separated by commas, and the closing bracket.
func (p *parser) until(closer string, item func()) {
	for first := true; !p.accept(closer); first = false {
		p.require(first || p.accept(","))
		item()
	}
}

func (p *parser) mapProjection(of *Expr) *Expr {
	entries, all := node(Map, ""), false
	p.until("}", func() {
		if p.accept(".", "*") {
			all = true
			return
		}
		selector, key := p.accept("."), p.name()
		value := node(Variable, key)
		if selector {
			value = node(Index, "", of, literal(key))
		} else if p.accept(":") {
			value = p.expression()
		}
		entries.Args = append(entries.Args, literal(key), value)
	})
	return node(Operator, "PROJECT", of, entries, literal(all))
}

func (p *parser) atom() *Expr {
	switch t := p.peek(0); {
	case t.kind == number:
		return p.number("")
	case p.accept("-"):
		return p.number("-")
	case t.kind == text:
		return literal(p.next().value)
	case t.kind == parameter:
		return node(Parameter, p.next().value)
	case p.accept("null"):
		return literal(nil)
	case p.accept("true"):
		return literal(true)
	case p.accept("false"):
		return literal(false)
	case p.isPattern(0):
		return subquery("pattern", p.patternClause())
	case p.accept("("):
		e := p.expression()
		p.expect(")")
		return e
	case p.accept("["):
		return p.list()
	case p.accept("{"):
		e := node(Map, "")
		p.until("}", func() {
			key := p.name()
			p.expect(":")
			e.Args = append(e.Args, literal(key), p.expression())
		})
		return e
	case p.accept("CASE"):
		return p.caseExpression()
	case p.is("EXISTS", "{"), p.is("COUNT", "{"), p.is("COLLECT", "{"):
		return p.braces()
	case p.isAt(1, "("), p.isAt(1, ".") && p.isAt(3, "("):
		return p.call()
	}
	return node(Variable, p.name())
}

// number reads an integer, or a float if it has a fraction or does not fit.
func (p *parser) number(sign string) *Expr {
	const longest = 2000
	source := p.peek(0).source
	p.require(p.peek(0).kind == number && len(source) < longest && !strings.Contains(source, "_"))
	p.next()
	f, err := strconv.ParseFloat(sign+source, 64)
	if n, ok := new(big.Int).SetString(sign+source, 0); ok && n.IsInt64() {
		return literal(n.Int64())
	} else if ok {
		f, err = strconv.ParseFloat(n.String(), 64)
	} else if !strings.ContainsAny(source, ".eE") {
		err = strconv.ErrSyntax
	}
	if err != nil {
		raise.Syntax(`invalid number at or near "%s"`, source)
	}
	return literal(f)
}

func subquery(name string, clauses ...*Clause) *Expr {
	return &Expr{Op: Subquery, Name: name, Query: &Query{Parts: [][]*Clause{clauses}}}
}

func (p *parser) patternClause() *Clause {
	return &Clause{Kind: "MATCH", Patterns: []*Pattern{p.pattern()}}
}

func (p *parser) braces() *Expr {
	e := node(Subquery, strings.ToLower(p.name()))
	if p.expect("{"); p.is("(") || p.isAt(1, "=") {
		e = subquery(e.Name, &Clause{Kind: "MATCH", Patterns: commaList(p, p.pattern), Where: p.after("WHERE")})
	} else {
		e.Query = p.query()
	}
	p.expect("}")
	return e
}

func (p *parser) list() *Expr {
	e := node(List, "")
	switch {
	case p.isName() && p.isAt(1, "IN") && !p.is("null") && !p.is("true") && !p.is("false"):
		return p.comprehension("list", "]")
	case p.isPattern(0) || p.isAt(1, "=") && p.isPattern(2):
		match := p.patternClause()
		if match.Where = p.after("WHERE"); p.accept("|") {
			e = subquery("collect", match, &Clause{Kind: "RETURN", Items: []Item{{Expr: p.expression()}}})
			p.expect("]")
			return e
		}
		e.Args = []*Expr{subquery("pattern", match)}
		p.require(match.Where == nil && (p.is("]") || p.accept(",")))
	}
	p.until("]", func() { e.Args = append(e.Args, p.expression()) })
	return e
}

func (p *parser) comprehension(name, closer string) *Expr {
	e := &Expr{Op: Comprehension, Name: name, Bound: []string{p.variable()}}
	p.expect("IN")
	e.Args = []*Expr{p.expression(), p.after("WHERE"), nil}
	if name == "list" {
		e.Args[2] = p.after("|")
	}
	p.require((name == "list" || e.Args[1] != nil) && p.accept(closer))
	return e
}

func (p *parser) caseExpression() *Expr {
	e := node(Case, "", nil)
	if !p.is("WHEN") {
		e.Args[0] = p.expression()
	}
	for p.require(p.is("WHEN")); p.accept("WHEN"); {
		when := p.expression()
		p.expect("THEN")
		e.Args = append(e.Args, when, p.expression())
	}
	otherwise := literal(nil)
	if p.accept("ELSE") {
		otherwise = p.expression()
	}
	p.expect("END")
	e.Args = append(e.Args, otherwise)
	return e
}

func (p *parser) call() *Expr {
	e := node(Call, p.name())
	if p.accept(".") {
		e.Schema, e.Name = e.Name, p.name()
	}
	p.expect("(")
	switch name := strings.ToLower(e.Name); {
	case e.Schema != "":
	case name == "all" || name == "any" || name == "none" || name == "single":
		return p.comprehension(name, ")")
	case name == "reduce":
		return p.reduce()
	case name == "exists":
		return p.exists()
	case name == "count" && p.accept("*", ")"):
		return node(Call, name, literal(true))
	}
	e.Distinct = p.accept("DISTINCT")
	p.until(")", func() { e.Args = append(e.Args, p.expression()) })
	return e
}

func (p *parser) exists() (e *Expr) {
	if p.is("(") {
		e = subquery("pattern", p.patternClause())
	} else {
		e = node(Operator, "IS NOT NULL", p.expression())
		p.require(e.Args[0].Op == Index)
	}
	p.expect(")")
	return e
}

func (p *parser) reduce() *Expr {
	e := node(Reduce, "")
	for _, separators := range [][2]string{{"=", ","}, {"IN", "|"}} {
		e.Bound = append(e.Bound, p.variable())
		p.expect(separators[0])
		e.Args = append(e.Args, p.expression())
		p.expect(separators[1])
	}
	e.Args = append(e.Args, p.expression())
	p.expect(")")
	return e
}
