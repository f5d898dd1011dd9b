package age

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/compile"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// element is a vertex or edge of CREATE or MERGE.
type element struct {
	*cypher.Element
	label      string
	slot       int // of its variable in a row, or -1
	exists     bool
	properties func(row) any
}

// creation is a pattern of CREATE or MERGE.
type creation struct {
	elements []element
	slot     int
}

// declare adds a variable to the scope, and returns its position, or -1 if it has no name.
func (x *execution) declare(name string, kind compile.Kind) int {
	if name == "" {
		return -1
	}
	if compile.Lookup(x.scope, name) >= 0 {
		raise.Errorf(pgerr.DuplicateAlias, `variable "%s" already exists`, name)
	}
	x.scope = append(x.scope, compile.Variable{Name: name, Kind: kind})
	return len(x.scope) - 1
}

// planCreation checks a pattern, creates its labels and declares its variables.
func (x *execution) planCreation(p *cypher.Pattern, clause string) (c creation) {
	for i, e := range p.Elements {
		edge, slot := i%2 == 1, compile.Lookup(x.scope, e.Name)
		sameVertex := func(earlier element) bool { return earlier.slot == slot && slices.Equal(earlier.Labels, e.Labels) }
		switch {
		case slot >= 0 && (edge || len(p.Elements) == 1 || x.scope[slot].Kind != compile.Vertex && x.scope[slot].Kind != compile.Unknown):
			raise.Errorf(pgerr.DuplicateAlias, "variable %s already exists", e.Name)
		case slot >= 0 && e.Properties != nil:
			raise.Syntax("previously declared nodes in a create clause cannot have properties")
		case slot >= 0 && e.Labels != nil && (clause == "CREATE" || !slices.ContainsFunc(c.elements, sameVertex)):
			raise.Syntax("previously declared variables cannot have a label")
		case e.Repeated || p.Shortest || len(e.Labels) > 1:
			raise.Syntax("variable-length edges and alternative labels are not allowed in %s", clause)
		case edge && e.Direction == cypher.Any && clause == "CREATE":
			raise.Syntax("only directed relationships are allowed in CREATE")
		case edge && (e.Labels == nil || e.Labels[0] == compile.EdgeRoot):
			raise.Syntax("relationships must have a label in %s", clause)
		}
		planned := element{Element: e, slot: slot, exists: slot >= 0, properties: x.evaluator(cmp.Or(e.Properties, &cypher.Expr{Op: cypher.Map}))}
		if e.Labels != nil {
			planned.label = e.Labels[0]
			x.ensureLabel(planned.label, edge)
		}
		if !planned.exists {
			planned.slot = x.declare(e.Name, [...]compile.Kind{compile.Vertex, compile.Edge}[i%2])
		}
		c.elements = append(c.elements, planned)
	}
	c.slot = x.declare(p.Name, compile.Path)
	return c
}

// widen returns a row with nulls for the variables that were declared since it was made.
func (x *execution) widen(r row) row {
	x.grow(len(x.scope) * agtype.ElementSize)
	return append(r, slices.Repeat(row{agtype.Null}, len(x.scope)-len(r))...)
}

func (x *execution) bind(r row, slot int, v any) {
	if slot >= 0 {
		r[slot] = agtype.Encode(v)
		x.grow(len(r[slot]))
	}
}

func (x *execution) create(c *cypher.Clause) {
	patterns := sliceutil.Map(c.Patterns, func(p *cypher.Pattern) creation { return x.planCreation(p, c.Kind) })
	for i := range x.rows {
		x.rows[i] = x.widen(x.rows[i])
		for _, p := range patterns {
			x.createPath(p, x.rows[i])
		}
	}
}

// createPath inserts the vertices from the left and then the edges from the right, which yields the same ids as AGE.
func (x *execution) createPath(c creation, r row) {
	path := make(agtype.Path, len(c.elements))
	for i, e := range c.elements {
		switch {
		case e.exists:
			v := argument[agtype.Vertex](agtype.Decode(r[e.slot]), "variable "+e.Name+" does not hold a vertex")
			if x.deleted[v.ID] {
				raise.Errorf(pgerr.ObjectNotInPrerequisiteState, "vertex assigned to variable %s was deleted", e.Name)
			}
			path[i], x.endpoints[v.ID] = v, true
			continue
		case i%2 == 0:
			path[i] = agtype.Vertex(x.insert(agtype.Entity{Label: e.label, Properties: mapOf(e.properties(r))}, false))
		default: // later elements may read its properties
			path[i] = agtype.Edge{Label: e.label, Properties: mapOf(e.properties(r))}
		}
		x.bind(r, e.slot, path[i])
	}
	for i := len(path) - 2; i > 0; i -= 2 {
		edge := agtype.Entity(path[i].(agtype.Edge))
		if edge.Start, edge.End = path[i-1].(agtype.Vertex).ID, path[i+1].(agtype.Vertex).ID; c.elements[i].Direction == cypher.In {
			edge.Start, edge.End = edge.End, edge.Start
		}
		path[i] = agtype.Edge(x.insert(edge, true))
		x.bind(r, c.elements[i].slot, path[i])
	}
	x.bind(r, c.slot, path)
}

func (x *execution) insert(e agtype.Entity, edge bool) agtype.Entity {
	values, args := " (properties) VALUES ($1)", row{agtype.Encode(e.Properties.WithoutNulls())}
	if edge {
		values, args = " (properties, start_id, end_id) VALUES ($1, $2, $3)", append(args, agtype.Encode(e.Start), agtype.Encode(e.End))
	}
	rows := x.query("INSERT INTO "+x.graph.Table(e.Label)+values+" RETURNING ag_catalog.graphid_to_agtype(id), properties", args...)
	if len(rows) != 1 {
		raise.Errorf(pgerr.TriggeredActionException, "a trigger on %s has skipped a row of CREATE", x.graph.Table(e.Label))
	}
	e.ID, e.Properties = agtype.Integer(agtype.Decode(rows[0][0])), mapOf(agtype.Decode(rows[0][1]))
	if x.checked != nil {
		x.checked[e.ID] = true
	}
	return e
}

// lockEndpoints does for new edges what a foreign key would: as the graph's owner, it keeps their vertices from being deleted.
func (x *execution) lockEndpoints() {
	for ids := range slices.Chunk(slices.Sorted(maps.Keys(x.endpoints)), idBatch) {
		if len(x.queryAsOwner(ext.Query{SQL: "SELECT FROM " + x.graph.Table("") + " WHERE id" + inIDs + " FOR KEY SHARE"}, idList(ids))) < len(ids) {
			raise.Errorf(pgerr.ForeignKeyViolation, "a vertex of the new edge does not exist")
		}
	}
	clear(x.endpoints)
}

// merge matches or creates the pattern for each row in turn, so that a row finds what an earlier one has created.
func (x *execution) merge(c *cypher.Clause) {
	before := x.scope
	pattern := x.planCreation(c.Patterns[0], c.Kind)
	x.scope = before
	b := x.rowBlock()
	b.Match(c.Patterns, nil)
	x.scope = b.Scope
	match := x.onRow(b, b.Select(compile.Values(b.Scope[len(before):])...))
	onCreate, onMatch := x.assigner("SET", c.OnCreate), x.assigner("SET", c.OnMatch)
	var merged []row
	created := map[string][]row{}
	for _, r := range x.rows {
		x.refresh(r)
		matches, key := match(r), ""
		if matches == nil {
			key = pattern.keyWithNulls(x.widen(r))
			matches = created[key]
		}
		for _, found := range matches {
			found = slices.Concat(r, found)
			onMatch(found)
			merged = append(merged, found)
		}
		if matches == nil {
			r = x.widen(r)
			x.createPath(pattern, r)
			if onCreate(r); key != "" {
				created[key] = []row{r[len(before):]}
			}
			merged = append(merged, r)
		}
	}
	x.rows = merged
}

// keyWithNulls identifies the pattern for a row if one of its properties is null, and otherwise returns "". Such a pattern matches
// nothing, but a clause creates it only once.
func (c creation) keyWithNulls(r row) string {
	hasNull := false
	parts := mapList(c.elements, func(e element) any {
		if e.exists {
			return agtype.Decode(r[e.slot])
		}
		m := mapOf(e.properties(r))
		hasNull = hasNull || len(m.WithoutNulls()) < len(m)
		return m
	})
	if !hasNull {
		return ""
	}
	return agtype.Key(parts)
}
