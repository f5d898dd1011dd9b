package age

import (
	"maps"
	"math"
	"slices"
	"strings"

	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
)

func (l *library) paths() {
	const parameters = "(graph_name agtype, source agtype, target agtype, labels agtype = NULL, direction agtype = NULL, min_hops agtype = NULL, max_hops agtype = NULL) SETOF agtype"
	l.declare("age_shortest_path"+parameters, stable+" ROWS 1 COST 10000", setOf(func(c *function.Call, a []any) agtype.List { return shortestPaths(c, a, false) }))
	l.declare("age_all_shortest_paths"+parameters, stable+" ROWS 5 COST 10000", setOf(func(c *function.Call, a []any) agtype.List { return shortestPaths(c, a, true) }))
	l.declare("age_vertex_stats(agtype, agtype)", stable+" STRICT", withCall(vertexStats))
}

func vertexStats(call *function.Call, args []any) any {
	c, v := connect(call), argument[agtype.Vertex](args[1], "vertex_stats() argument must be a vertex")
	c.open(agtype.Plain(args[0]))
	count := func(where string) any {
		sql := "SELECT ag_catalog.int8_to_agtype(pg_catalog.count(*)) FROM " + c.graph.EdgeScan(nil, cypher.Out) + " e WHERE " + where
		return agtype.Decode(c.query(sql, agtype.Encode(v.ID))[0][0])
	}
	return agtype.MapOf("id", v.ID, "label", v.Label, "in_degree", count("far"+isID), "out_degree", count("near"+isID), "self_loops", count("near"+isID+" AND far"+isID))
}

// search is a breadth-first search from both ends, which reads the edges of each frontier through the indexes.
type search struct {
	*connection
	labels []string
	all    bool
}

// side is the part of a search that starts at one end.
type side struct {
	sql      string
	frontier []int64
	depth    int64
	visited  map[int64]visit
}

// visit tells how a vertex is reached on shortest paths.
type visit struct {
	depth int64
	steps []step
}

type step struct{ edge, from int64 }

func shortestPaths(call *function.Call, args []any, all bool) agtype.List {
	name := call.Func.Name
	if args[0] == nil {
		raise.Invalid("%s: graph name cannot be NULL", name)
	}
	if args[1] == nil || args[2] == nil {
		return nil
	}
	s := &search{connection: connect(call), all: all}
	s.open(agtype.Plain(args[0]))
	for _, label := range agtype.AsList(args[3]) {
		if args[3] != nil && label != "" {
			s.labels = append(s.labels, argument[string](label, name+": relationship type must be a string"))
		}
	}
	options := []any{"any", int64(0), int64(-1)}
	for i, v := range args[4:] {
		if v != nil && agtype.KindOf(v) != agtype.KindOf(options[i]) {
			raise.Invalid("%s: agtype argument of wrong type", name)
		} else if v != nil {
			options[i] = v
		}
	}
	direction, ok := map[string]cypher.Direction{"in": cypher.In, "any": cypher.Any, "out": cypher.Out}[strings.ToLower(options[0].(string))]
	if !ok {
		raise.Invalid("%s: direction argument must be one of 'out', 'in', or 'any'", name)
	}
	least, most := options[1].(int64), options[2].(int64)
	if most < 0 {
		most = math.MaxInt64
	}
	found := s.find(vertexID(args[1], "start"), vertexID(args[2], "end"), direction, most)
	if found == nil || least > most {
		return nil
	}
	if int64(len(found[0].(agtype.Path))/2) < least {
		raise.Unsupported("%s: a minimum hop count greater than the shortest path length is not supported", name)
	}
	return found
}

// find first searches the edges alone. Only if the result has a vertex that is hidden or missing does it check each vertex on the way.
func (s *search) find(start, end int64, direction cypher.Direction, most int64) (paths agtype.List) {
	for _, checked := range []bool{false, true} {
		ids := s.run(s.side(start, direction, checked), s.side(end, -direction, checked), most)
		if paths = s.load(ids); len(paths) == len(ids) {
			break
		}
	}
	return paths
}

func vertexID(v any, which string) int64 {
	if vertex, ok := v.(agtype.Vertex); ok {
		return vertex.ID
	}
	return argument[int64](v, which+" vertex argument must be a vertex or the integer id")
}

func (s *search) side(start int64, direction cypher.Direction, checked bool) *side {
	sql := "SELECT e.id::ag_catalog.agtype, near::ag_catalog.agtype, far::ag_catalog.agtype FROM " + s.graph.EdgeScan(s.labels, direction) + " e WHERE near" + inIDs
	if checked {
		sql += " AND EXISTS (SELECT FROM " + s.graph.VertexScan(nil) + " v WHERE v.id OPERATOR(ag_catalog.=) e.far OFFSET 0)"
	}
	return &side{sql: sql, frontier: []int64{start}, visited: map[int64]visit{start: {}}}
}

// run returns shortest paths as alternating ids of vertices and edges.
func (s *search) run(from, to *side, most int64) (paths [][]int64) {
	for near, far := from, to; len(near.frontier) > 0; s.advance(near) {
		for _, middle := range near.frontier {
			if _, met := far.visited[middle]; !met {
				continue
			}
			tails := s.trace(to, middle)
			for _, head := range s.trace(from, middle) {
				for _, tail := range tails {
					s.grow((len(head) + len(tail)) * agtype.ElementSize)
					paths = append(paths, append(sliceutil.Reversed(head), tail[1:]...))
				}
			}
			if !s.all {
				break
			}
		}
		if paths != nil || from.depth+to.depth >= most {
			break
		}
		if len(far.frontier) < len(near.frontier) {
			near, far = far, near
		}
	}
	return paths
}

// advance moves a frontier by one edge.
func (s *search) advance(d *side) {
	d.depth++
	var next []int64
	for ids := range slices.Chunk(d.frontier, idBatch) {
		for _, r := range s.query(d.sql, idList(ids)) {
			id := func(i int) int64 { return agtype.Integer(agtype.Decode(r[i])) }
			far := id(2)
			v, seen := d.visited[far]
			if !seen {
				next = append(next, far)
			}
			if !seen || s.all && v.depth == d.depth {
				d.visited[far] = visit{d.depth, append(v.steps, step{id(0), id(1)})}
			}
		}
	}
	d.frontier = next
}

// trace returns the paths from a visited vertex back to the start of a side.
func (s *search) trace(d *side, vertex int64) [][]int64 {
	paths := [][]int64{{vertex}}
	for range d.visited[vertex].depth {
		var longer [][]int64
		for _, path := range paths {
			for _, back := range d.visited[path[len(path)-1]].steps {
				s.grow(agtype.ElementSize + 8*len(path))
				longer = append(longer, append(path, back.edge, back.from))
				path = slices.Clip(path)
			}
		}
		paths = longer
	}
	return paths
}

// load reads the entities of paths, and leaves out the paths of which one is missing.
func (s *search) load(paths [][]int64) (list agtype.List) {
	var entities [2]map[int64]any
	for kind, source := range []string{
		"_vertex(id, label, properties) FROM " + s.graph.VertexScan(nil),
		"_edge(id, label, properties, start_id, end_id) FROM " + s.graph.EdgeScan(s.labels, cypher.Out),
	} {
		entities[kind] = map[int64]any{}
		for _, path := range paths {
			for i := kind; i < len(path); i += 2 {
				entities[kind][path[i]] = nil
			}
		}
		for ids := range slices.Chunk(slices.Sorted(maps.Keys(entities[kind])), idBatch) {
			for _, r := range s.query("SELECT ag_catalog."+source+" t WHERE id"+inIDs, idList(ids)) {
				v := agtype.Decode(r[0])
				e, _ := agtype.EntityOf(v)
				entities[kind][e.ID] = v
			}
		}
	}
	for _, ids := range paths {
		s.grow(len(ids) * agtype.ElementSize)
		path := make(agtype.Path, len(ids))
		for i, id := range ids {
			path[i] = entities[i%2][id]
		}
		if !slices.Contains(path, nil) {
			list = append(list, path)
		}
	}
	return list
}
