package compile

import (
	"fmt"
	"slices"

	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// matcher compiles the patterns of one clause, in which no edge may be used twice.
type matcher struct {
	*Block
	edges []Variable
	// restricted names the variables that earlier clauses have bound, or that WHERE compares for equality.
	restricted map[string]bool
}

// Match joins the scans of some patterns, and declares their new variables.
func (b *Block) Match(patterns []*cypher.Pattern, where *cypher.Expr) {
	m := matcher{Block: b, restricted: map[string]bool{}}
	for _, v := range b.Scope {
		m.restricted[v.Name] = true
	}
	m.noteRestrictions(where, false)
	var elements []*cypher.Element
	var variables []Variable
	for _, p := range patterns {
		elements, variables = append(elements, p.Elements...), append(variables, m.pattern(p)...)
	}
	for i, e := range elements { // last, since a property may refer to any variable of the clause
		if !e.Repeated {
			b.matchProperties(variables[i], e)
		}
	}
	if where != nil {
		b.filter(b.condition(where))
	}
}

func (m *matcher) noteRestrictions(e *cypher.Expr, compared bool) {
	if e == nil {
		return
	}
	if e.Op == cypher.Variable && compared {
		m.restricted[e.Name] = true
	}
	for _, arg := range e.Args {
		m.noteRestrictions(arg, compared || e.Op == cypher.Operator && (e.Name == "=" || e.Name == "IN"))
	}
}

func (b *Block) optionalMatch(c *cypher.Clause) {
	inner, volatile := b.nested(), b.volatile
	inner.Match(c.Patterns, c.Where)
	inner.filter(b.eachRow(volatile)...)
	if b.from == "" {
		b.join("(SELECT)", "")
	}
	added, alias := inner.Scope[len(b.Scope):], b.alias("")
	b.from += " LEFT JOIN LATERAL (" + inner.Select(Values(added)...) + ") " + alias + " ON true"
	b.sources = append(b.sources, alias)
	b.Scope = append(b.Scope, columnsOf(alias, added)...)
}

// pattern returns a variable for each element.
func (m *matcher) pattern(p *cypher.Pattern) []Variable {
	if Lookup(m.Scope, p.Name) >= 0 {
		raise.Errorf(pgerr.DuplicateAlias, `variable "%s" already exists`, p.Name)
	}
	if p.Name != "" && slices.ContainsFunc(p.Elements, func(e *cypher.Element) bool { return e.Name == p.Name }) {
		raise.Errorf(pgerr.DuplicateAlias, `variable "%s" is for a path`, p.Name)
	}
	// Repeated edges are followed away from the first vertex that is restricted.
	anchor := 0
	for i := len(p.Elements) - 1; i >= 0; i -= 2 {
		if e := p.Elements[i]; e.Properties != nil || m.restricted[e.Name] {
			anchor = i
		}
	}
	variables := []Variable{m.vertex(p.Elements[0])}
	parts := Values(variables)
	for i := 1; i < len(p.Elements); i += 2 {
		e, left := p.Elements[i], variables[i-1]
		var edge, right Variable
		if e.Repeated || p.Shortest {
			position := len(m.Scope)
			var path string
			path, right = m.subpath(p, i, left, i < anchor)
			edge = Variable{Name: e.Name, Kind: Edges, SQL: call("age_relationships", path)}
			m.addEdge(e, edge, position)
			parts = append(parts, path)
		} else {
			edge = m.scanEdges(e, e.Direction)
			m.addEdge(e, edge, len(m.Scope))
			right = m.vertex(p.Elements[i+1])
			m.filter(infix(edge.table+".near", "=", left.id()))
			m.filter(infix(edge.table+".far", "=", right.id()))
			parts = append(parts, edge.SQL, right.SQL)
		}
		variables = append(variables, edge, right)
	}
	m.declare(Variable{Name: p.Name, Kind: Path, SQL: call("_path", list(parts))})
	return variables
}

// bound returns the variable of an element if it is in scope already.
func (m *matcher) bound(e *cypher.Element, kind Kind) (Variable, bool) {
	i := Lookup(m.Scope, e.Name)
	if i < 0 {
		return Variable{}, false
	}
	v := m.Scope[i]
	if v.Kind != Unknown && v.Kind != kind && (v.Kind != Value || kind != Edges) {
		raise.Errorf(pgerr.DuplicateAlias, "variable '%s' is for %s", v.Name, v.Kind)
	}
	if e.Labels != nil && v.labels != nil && len(e.Labels)+len(v.labels) == 2 && e.Labels[0] != v.labels[0] {
		raise.Unsupported("multiple labels for variable '%s' are not supported", v.Name)
	}
	return v, true
}

func labelList(labels []string) string {
	var names agtype.List = sliceutil.Map(labels, func(l string) any { return l })
	return constant(names)
}

func hasLabel(v Variable, labels []string) string {
	return call("_in", call("age_label", v.SQL), labelList(labels))
}

func (m *matcher) vertex(e *cypher.Element) Variable {
	v, ok := m.bound(e, Vertex)
	switch {
	case !ok:
		v = m.scanVertices(e)
		m.declare(v)
	case e.Labels != nil:
		m.filter(hasLabel(v, e.Labels))
	case v.table == "":
		m.filter(v.SQL + " IS NOT NULL")
	}
	return v
}

func (b *Block) scanVertices(e *cypher.Element) Variable {
	t := b.join(b.graph.VertexScan(e.Labels), e.Name)
	return Variable{e.Name, Vertex, call("_vertex", t+".id", t+".label", t+".properties"), t, e.Labels}
}

func (b *Block) scanEdges(e *cypher.Element, direction cypher.Direction) Variable {
	t := b.join(b.graph.EdgeScan(e.Labels, direction), e.Name)
	return Variable{e.Name, Edge, call("_edge", t+".id", t+".label", t+".properties", t+".start_id", t+".end_id"), t, e.Labels}
}

// addEdge declares an edge or a list of edges at a position of the scope, and keeps it distinct from the others.
func (m *matcher) addEdge(e *cypher.Element, v Variable, position int) {
	switch earlier, ok := m.bound(e, v.Kind); {
	case ok && v.Kind == Edge:
		m.filter(infix(v.id(), "=", earlier.id()))
	case ok:
		m.filter(infix(v.SQL, "=", earlier.SQL))
	case v.Name != "":
		m.Scope = slices.Insert(slices.Clip(m.Scope), position, v)
	}
	for _, other := range m.edges {
		switch {
		case v.Name != "" && other.Name == v.Name:
			raise.Errorf(pgerr.DuplicateAlias, "duplicate edge variable '%s' within a clause", v.Name)
		case v.Kind == Edge && other.Kind == Edge:
			m.filter(infix(v.id(), "<>", other.id()))
		default:
			m.filter(call("_disjoint", v.SQL, other.SQL))
		}
	}
	m.edges = append(m.edges, v)
}

// matchProperties compares each property by itself, which expression indexes and hash joins serve. A constant map is also
// tested with @>, which a GIN index serves.
func (b *Block) matchProperties(v Variable, e *cypher.Element) {
	switch p := e.Properties; {
	case p == nil:
	case p.Op != cypher.Map && e.Exact:
		b.filter(infix(v.properties(), "@>>", b.Value(p)))
	case p.Op != cypher.Map:
		b.filter(infix(v.properties(), "@>", b.Value(p)))
	default:
		for i := 0; i < len(p.Args); i += 2 {
			op, value := "=", p.Args[i+1]
			if !e.Exact && (value.Op == cypher.List || value.Op == cypher.Map || value.Op == cypher.Comprehension) {
				op = "@>"
			}
			b.filter(infix(property(v, b.Value(p.Args[i])), op, b.Value(value)))
		}
		if all, ok := Constant(p); ok && len(p.Args) > 0 {
			b.filter(infix(v.properties(), "@>", constant(all)))
		}
	}
}

// subpath joins the paths of the repeated edge at position i, and returns their SQL and the vertex to the right.
func (m *matcher) subpath(p *cypher.Pattern, i int, left Variable, backward bool) (string, Variable) {
	e, next := p.Elements[i], p.Elements[i+1]
	if !p.Shortest && !backward && Lookup(m.Scope, next.Name) < 0 { // the walk has read the vertex already
		w := m.walk(p, e, left, e.Direction)
		right := Variable{Name: next.Name, Kind: Vertex, SQL: w + ".vertex", labels: next.Labels}
		if m.declare(right); next.Labels != nil {
			m.filter(hasLabel(right, next.Labels))
		}
		return w + ".path", right
	}
	right := m.vertex(next)
	switch {
	case p.Shortest:
		return m.shortest(p, e, left, right), right
	case backward:
		w := m.walk(p, e, right, -e.Direction)
		m.filter(infix(w+".id", "=", left.id()))
		return call("_reverse_path", w+".path"), right
	}
	w := m.walk(p, e, left, e.Direction)
	m.filter(infix(w+".id", "=", right.id()))
	return w + ".path", right
}

func (b *Block) shortest(p *cypher.Pattern, e *cypher.Element, left, right Variable) string {
	if e.Properties != nil {
		raise.Unsupported("properties of edges are not supported in shortestPath")
	}
	function, direction := "age_shortest_path", [...]string{"in", "any", "out"}[e.Direction-cypher.In]
	if p.AllShortest {
		function = "age_all_shortest_paths"
	}
	least := e.Min
	if least == 1 {
		least = 0
		b.filter(infix(left.id(), "<>", right.id()))
	}
	return b.join(call(function, constant(b.graph.Name), left.SQL, right.SQL, labelList(e.Labels), constant(direction), constant(least), constant(e.Max)), p.Name)
}

// walk enumerates paths with a recursive query, which shares the statement's snapshot, memory limit and cancellation. OFFSET 0
// keeps each step an index lookup. It returns the alias of a relation with the path, its last vertex and that vertex's id.
func (b *Block) walk(p *cypher.Pattern, e *cypher.Element, from Variable, direction cypher.Direction) string {
	w := b.alias("walk")
	edges, vertices := b.nested(), b.nested()
	edge, vertex := edges.scanEdges(e, direction), vertices.scanVertices(&cypher.Element{})
	edges.filter(infix(edge.table+".near", "=", w+".id"))
	edges.matchProperties(edge, e)
	if t := edge.table; p.Name == "" && e.Name == "" { // the path only keeps edges distinct, so it need not carry their properties
		edge.SQL = call("_edge", t+".id", t+".label", constant(agtype.Map{}), t+".start_id", t+".end_id")
	}
	vertices.filter(infix(vertex.id(), "=", "e.c0"))
	condition := call("_disjoint", w+".path", "e.c1")
	if e.Max >= 0 {
		condition += fmt.Sprintf(" AND hops < %d", e.Max)
	}
	return b.join(fmt.Sprintf(`LATERAL (WITH RECURSIVE %[1]s(id, hops, vertex, path) AS (SELECT %[2]s, 0, %[3]s, ag_catalog._path(%[3]s) UNION ALL
SELECT e.c0, hops + 1, v.c0, ag_catalog._extend(path, e.c1, v.c0) FROM %[1]s, LATERAL (%[4]s OFFSET 0) e, LATERAL (%[5]s LIMIT 1) v WHERE %[6]s)
SELECT id, vertex, path FROM %[1]s WHERE hops >= %[7]d)`,
		w, from.id(), from.SQL, edges.Select(edge.table+".far", edge.SQL), vertices.Select(vertex.SQL), condition, e.Min), e.Name)
}
