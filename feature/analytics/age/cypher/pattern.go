package cypher

import (
	"strconv"

	"datapunk/feature/analytics/age/raise"
)

func (p *parser) pattern() *Pattern {
	path := &Pattern{}
	if p.isAt(1, "=") {
		path.Name = p.variable()
		p.next()
	}
	path.AllShortest = p.accept("allShortestPaths", "(")
	path.Shortest = path.AllShortest || p.accept("shortestPath", "(")
	path.Elements = []*Element{p.vertex()}
	for p.is("-") || p.is("<", "-") {
		path.Elements = append(path.Elements, p.edge(), p.vertex())
	}
	if path.Shortest {
		p.require(len(path.Elements) == 3 && p.accept(")"))
	}
	return path
}

// isPattern distinguishes a pattern with an edge from an expression in parentheses, without backtracking.
func (p *parser) isPattern(ahead int) bool {
	if first := p.peek(ahead + 1); !p.isAt(ahead, "(") || p.peek(ahead).closer == 0 || first.kind == number || first.source == "(" {
		return false
	}
	i := p.peek(ahead).closer - p.at + 1
	if p.isAt(i, "<") {
		i++
	}
	if !p.isAt(i, "-") {
		return false
	}
	if i++; p.isAt(i, "[") && p.peek(i).closer > 0 {
		i = p.peek(i).closer - p.at + 1
	}
	return p.isAt(i, "-", "(") || p.isAt(i, "-", ">", "(")
}

func (p *parser) vertex() *Element {
	e := &Element{}
	p.expect("(")
	p.nameAndLabels(e)
	p.properties(e)
	p.expect(")")
	return e
}

func (p *parser) edge() *Element {
	e := &Element{Min: 1, Max: 1}
	if p.accept("<") {
		e.Direction = In
	}
	p.expect("-")
	if p.accept("[") {
		p.nameAndLabels(e)
		if e.Repeated = p.accept("*"); e.Repeated {
			if e.Max = p.hops(); e.Max >= 0 {
				e.Min = e.Max
			}
			if p.accept("..") {
				e.Max = p.hops()
			}
		}
		p.properties(e)
		p.expect("]")
	}
	p.expect("-")
	if e.Direction == Any && p.accept(">") {
		e.Direction = Out
	}
	return e
}

// hops reads a bound of a repeated edge, or returns -1.
func (p *parser) hops() int64 {
	n, err := strconv.ParseInt(p.peek(0).source, 10, 64)
	if err != nil {
		return -1
	}
	p.next()
	return n
}

func (p *parser) nameAndLabels(e *Element) {
	if p.isName() {
		e.Name = p.variable()
	}
	for more := p.accept(":"); more; more = p.accept("|", ":") || p.accept("|") {
		e.Labels = append(e.Labels, p.name())
	}
	if p.is(":") {
		raise.Unsupported("multiple labels are not supported")
	}
}

func (p *parser) properties(e *Element) {
	if e.Exact = p.accept("="); p.is("{") || p.peek(0).kind == parameter {
		e.Properties = p.atom()
	}
	p.require(!e.Exact || e.Properties != nil)
}
