package cypher

import (
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// maxDepth bounds the height of a syntax tree.
const maxDepth = 1000

type parser struct {
	source    string
	tokens    []token
	at, depth int
	chains    int // the number of chained comparisons so far
}

// Parse returns the syntax tree of a query.
func Parse(source string) *Query {
	raise.If(budget.Check(200 * int64(len(source))))
	p := &parser{source: source, tokens: tokenize(source)}
	if p.is("EXPLAIN") {
		raise.Unsupported("EXPLAIN inside cypher() is not supported; put it before the SQL statement")
	}
	q := p.query()
	p.accept(";")
	p.require(p.peek(0).kind == end)
	for _, part := range q.Parts {
		last := part[len(part)-1]
		if len(part) == 1 && last.Call != nil {
			if last.Where != nil {
				raise.Syntax("Cannot use standalone CALL with WHERE")
			}
			continue
		}
		p.require(last.Kind == "RETURN" || last.Writes())
	}
	return q
}

func (p *parser) peek(ahead int) token { return p.tokens[min(p.at+ahead, len(p.tokens)-1)] }

func (p *parser) next() token {
	p.at++
	return p.peek(-1)
}

// is reports whether some keywords or symbols come next.
func (p *parser) is(words ...string) bool { return p.isAt(0, words...) }

func (p *parser) isAt(ahead int, words ...string) bool {
	for i, w := range words {
		if !strings.EqualFold(p.peek(ahead+i).source, w) {
			return false
		}
	}
	return true
}

func (p *parser) accept(words ...string) bool {
	ok := p.is(words...)
	if ok {
		p.at += len(words)
	}
	return ok
}

func (p *parser) expect(word string) { p.require(p.accept(word)) }

// require raises a syntax error at the next token unless ok.
func (p *parser) require(ok bool) {
	if ok {
		return
	}
	t := p.peek(0)
	err := pgerr.Newf(pgerr.SyntaxError, `syntax error at or near "%s"`, t.source)
	if t.kind == end {
		err.Message = "syntax error at end of input"
	}
	err.InternalQuery, err.InternalPosition = p.source, utf8.RuneCountInString(p.source[:t.offset])+1
	raise.If(err)
}

func (p *parser) descend() {
	if p.depth++; p.depth > maxDepth {
		raise.If(pgerr.TooDeep())
	}
}

func (p *parser) ascend(to int) { p.depth = to }

func (p *parser) isName() bool { return p.peek(0).kind == word || p.peek(0).kind == quotedWord }

func (p *parser) name() string {
	p.require(p.isName())
	return p.next().value
}

// variable reads the name of a variable that is being defined.
func (p *parser) variable() string {
	p.require(!p.is("null") && !p.is("true") && !p.is("false"))
	return p.name()
}

func commaList[T any](p *parser, item func() T) []T {
	list := []T{item()}
	for p.accept(",") {
		list = append(list, item())
	}
	return list
}

// after reads an expression if a keyword announces one.
func (p *parser) after(keyword string) *Expr {
	if p.accept(keyword) {
		return p.expression()
	}
	return nil
}

func (p *parser) query() *Query {
	defer p.ascend(p.depth)
	p.descend()
	q := &Query{}
	for {
		part := []*Clause{p.clause()}
		for part[len(part)-1].Kind != "RETURN" && p.isName() && !p.is("UNION") {
			part = append(part, p.clause())
		}
		if len(part) > 1 && slices.ContainsFunc(part, func(c *Clause) bool { return c.Call != nil && c.Items == nil }) {
			raise.Syntax("Procedure call inside a query does not support naming results implicitly")
		}
		if q.Parts = append(q.Parts, part); !p.accept("UNION") {
			return q
		}
		q.All = append(q.All, !p.accept("DISTINCT") && p.accept("ALL"))
	}
}

func (p *parser) clause() *Clause {
	c := &Clause{Optional: p.is("OPTIONAL", "MATCH"), Detach: p.is("DETACH", "DELETE")}
	if c.Optional || c.Detach {
		p.next()
	}
	switch c.Kind = strings.ToUpper(p.next().source); c.Kind {
	case "MATCH":
		c.Patterns, c.Where = commaList(p, p.pattern), p.after("WHERE")
	case "CREATE":
		c.Patterns = commaList(p, p.pattern)
	case "MERGE":
		p.merge(c)
	case "SET":
		c.Set = commaList(p, p.assignment)
	case "REMOVE":
		c.Set = commaList(p, p.removal)
	case "DELETE":
		c.Items = commaList(p, func() Item { return Item{Expr: p.expression()} })
	case "UNWIND":
		list := p.expression()
		p.expect("AS")
		c.Items = []Item{{Expr: list, Name: p.variable()}}
	case "WITH", "RETURN":
		p.projection(c)
	case "CALL":
		p.callClause(c)
	case "FOREACH", "LOAD":
		raise.Unsupported("the Cypher clause %s is not supported", c.Kind)
	default:
		p.at--
		p.require(false)
	}
	return c
}

func (p *parser) merge(c *Clause) {
	c.Patterns = []*Pattern{p.pattern()}
	for p.accept("ON") {
		event, list := "MATCH", &c.OnMatch
		if p.is("CREATE") {
			event, list = "CREATE", &c.OnCreate
		}
		p.require(p.accept(event, "SET"))
		if *list != nil {
			raise.Syntax("ON %s SET specified more than once", event)
		}
		*list = commaList(p, p.assignment)
	}
}

func (p *parser) callClause(c *Clause) {
	if p.accept("{") {
		c.Subquery = p.query()
		p.expect("}")
		return
	}
	c.Call = p.call()
	if p.accept("YIELD") {
		c.Items, c.Where = commaList(p, p.item), p.after("WHERE")
	}
}

func (p *parser) item() Item {
	item := Item{Expr: p.expression()}
	if p.accept("AS") {
		item.Name = p.variable()
	} else if item.Expr.Op == Variable {
		item.Name = item.Expr.Name
	}
	return item
}

func (p *parser) projection(c *Clause) {
	c.Distinct, c.Star = p.accept("DISTINCT"), p.accept("*")
	if !c.Star || p.accept(",") {
		c.Items = commaList(p, p.item)
	}
	if p.accept("ORDER", "BY") {
		c.Order = commaList(p, func() Item {
			e := p.expression()
			ascending := p.accept("ASC") || p.accept("ASCENDING")
			return Item{Expr: e, Descending: !ascending && (p.accept("DESC") || p.accept("DESCENDING"))}
		})
	}
	c.Skip, c.Limit = p.after("SKIP"), p.after("LIMIT")
	if c.Kind == "WITH" {
		c.Where = p.after("WHERE")
	}
}

// target reads a variable and the key of its property, which may be nil.
func (p *parser) target() (string, *Expr) {
	e := p.postfix()
	switch {
	case e.Op == HasLabel:
		raise.Unsupported("changing the label of a vertex is not supported")
	case e.Op == Index && e.Args[0].Op == Variable:
		return e.Args[0].Name, e.Args[1]
	case e.Op != Variable:
		raise.Unsupported("only a variable or its top-level property can be updated")
	}
	return e.Name, nil
}

func (p *parser) assignment() Assignment {
	name, key := p.target()
	if key != nil {
		p.expect("=")
		return Assignment{Variable: name, Value: node(Map, "", key, p.expression())}
	}
	replace := p.accept("=")
	p.require(replace || p.accept("+="))
	value := p.expression()
	if value.Op == Literal {
		raise.Syntax("SET clause expects a map")
	}
	return Assignment{name, value, replace}
}

func (p *parser) removal() Assignment {
	name, key := p.target()
	if key == nil {
		raise.Syntax("REMOVE clause must be in the format: REMOVE variable.property_name")
	}
	return Assignment{Variable: name, Value: node(Map, "", key, literal(nil))}
}
