// Package graph provides graph algorithms on ordinary edge tables and views, as functions of the built-in schema.
//
// A call reads the edges with a query of the caller's, numbers their keys in a hash table (load.go) or an array (dense.go),
// runs a function of package algorithm, and streams its result (result.go). Nothing is kept between calls.
package graph

import (
	"slices"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

func init() {
	key := types.BuiltinNamed("anycompatible")
	optional := func(name string, t *types.Type, comment string) ext.Parameter {
		return ext.Parameter{Name: name, Type: t, Comment: comment}
	}
	output := func(name string, t *types.Type) ext.Column { return ext.Column{Name: name, Type: t} }
	var (
		weight    = optional("weight", types.Text, "the column of weights; by default each edge weighs 1")
		directed  = optional("directed", types.BoolType, "whether edges lead only from source to target; true by default")
		limit     = optional("max_distance", types.Float8, "the length of the longest path to consider")
		nodeType  = optional("node_type", key, "a value of the type in which to return nodes, such as NULL::bigint; text by default")
		start     = ext.Parameter{Name: "start", Type: key, Comment: "the first node; nodes are returned in its type", Required: true}
		goal      = ext.Parameter{Name: "goal", Type: key, Comment: "the last node", Required: true}
		node      = output("node", key)
		distance  = output("distance", types.Float8)
		component = []ext.Column{node, output("component", key)}
	)
	ext.Register(ext.Extension{Name: "datapunk_graph", BuiltinFunctions: []ext.BuiltinFunction{
		declare(15640, "pagerank", "Ranks the nodes of a graph by PageRank.", pageRank, []ext.Column{node, output("rank", types.Float8)}, weight, directed,
			optional("damping", types.Float8, "the probability of following an edge; 0.85 by default"),
			optional("tolerance", types.Float8, "the total change of ranks at which to stop; 1e-7 by default"),
			optional("max_iterations", types.Int4, "200 by default"), nodeType),
		declare(15641, "shortest_path", "Returns the nodes of a shortest path.", shortestPath,
			[]ext.Column{output("step", types.Int8), node, distance}, start, goal, weight, directed, limit),
		declare(15642, "shortest_paths", "Returns the distance to each reachable node.", shortestPaths,
			[]ext.Column{node, distance, output("previous", key)}, start, weight, directed, limit),
		declare(15643, "wcc", "Finds the weakly connected components of a graph.", weakComponents, component, nodeType),
		declare(15644, "scc", "Finds the strongly connected components of a graph.", strongComponents, component, nodeType),
		declare(15645, "louvain", "Finds communities in a graph by the Louvain method.", louvain, []ext.Column{node, output("community", key)}, weight,
			optional("resolution", types.Float8, "higher values give smaller communities; 1 by default"), nodeType),
		declare(15646, "triangles", "Counts the triangles at each node of a graph.", triangles,
			[]ext.Column{node, output("triangles", types.Int8), output("clustering", types.Float8)}, nodeType),
	}})
}

// declare defines a function whose first three parameters name the edges.
func declare(oid types.OID, name, comment string, run func(*graph, arguments) (*result, error), columns []ext.Column, more ...ext.Parameter) ext.BuiltinFunction {
	parameters := slices.Concat([]ext.Parameter{
		{Name: "edges", Type: ext.Regclass, Comment: "a table or view with a row for each edge", Required: true},
		{Name: "source", Type: types.Text, Comment: "the column where an edge begins", Required: true},
		{Name: "target", Type: types.Text, Comment: "the column where it ends", Required: true}}, more)
	kernel := func(c *function.Call, values []*vector.Vector) (function.Rows, error) {
		s, err := ext.SessionOf(c.Env)
		if err != nil {
			return nil, err
		}
		args := arguments{}
		for i, value := range ext.RowOf(c.Env.Format, values, 0) {
			if err := checkArgument(parameters[i], value); err != nil {
				return nil, err
			}
			args[parameters[i].Name] = value
		}
		g, err := load(s, args)
		if err != nil {
			return nil, err
		}
		r, err := run(g, args)
		if g.From, g.To, g.Weights = nil, nil, nil; err != nil { // an open cursor keeps only the nodes
			return nil, err
		}
		return r, nil
	}
	return ext.BuiltinFunction{OID: oid, Name: name, Comment: comment, Parameters: parameters, Grantee: ext.Public, Columns: columns,
		Impl: function.Impl{Set: kernel}}
}

// arguments are the values of a call by name, as in ext.Row.
type arguments map[string]any

func argument[T any](args arguments, name string, fallback T) T {
	if value, ok := args[name].(T); ok {
		return value
	}
	return fallback
}

func checkArgument(p ext.Parameter, value any) error {
	number, _ := value.(float64)
	var problem string
	switch {
	case value == nil && p.Required:
		return pgerr.Newf(pgerr.NullValueNotAllowed, "%s must not be null", p.Name)
	case value == nil:
	case p.Name == "damping" && !(number >= 0 && number <= 1):
		problem = "must be between 0 and 1"
	case p.Name == "resolution" && !(number >= 0 && number <= 1e6):
		problem = "must be between 0 and 1000000"
	case p.Name == "tolerance" && !(number > 0), p.Name == "max_iterations" && value.(int64) < 1:
		problem = "must be positive"
	case p.Name == "max_distance" && !(number >= 0):
		problem = "must not be negative"
	}
	if problem != "" {
		return pgerr.Newf(pgerr.InvalidParameterValue, "%s %s", p.Name, problem)
	}
	return nil
}
