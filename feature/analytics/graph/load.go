package graph

import (
	"encoding/binary"
	"fmt"
	"slices"

	"datapunk/executor/hash"
	"datapunk/ext"
	"datapunk/feature/analytics/graph/algorithm"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// maxWeight keeps all sums of weights finite.
const maxWeight = 1e280

// graph is a loaded edge table. A node's number is the row of its key in nodeKeys.
type graph struct {
	algorithm.Graph
	session   ext.Session
	nodes     *hash.Table
	dense     *denseKeys // replaces nodes while all keys are small integers
	nodeKeys  *vector.Vector
	keyType   *types.Type
	collation types.OID

	all, complete, partial, numbers []int32 // scratch space for a batch
}

// load reads the edges with the caller's privileges, row policies and snapshot.
func load(s ext.Session, args arguments) (*graph, error) {
	relation, snapshot, err := ext.Relation(s, argument(args, "edges", ""))
	if err != nil {
		return nil, err
	}
	g := &graph{session: s, Graph: algorithm.Graph{Interrupt: s.Env().Interrupt}}
	sameType := false
	for _, c := range relation.Columns {
		if c.Name == args["source"] {
			g.collation = c.Collation
			for _, other := range relation.Columns {
				sameType = sameType || other.Name == args["target"] && other.Type == c.Type && other.Collation == c.Collation
			}
		}
	}
	column := func(parameter string) string { return "edges." + ext.QuoteName(argument(args, parameter, "")) }
	list := column("source") + ", " + column("target")
	if !sameType { // CASE converts both ends to their common type
		list = fmt.Sprintf("CASE WHEN true THEN %[1]s ELSE %[2]s END, CASE WHEN false THEN %[1]s ELSE %[2]s END", column("source"), column("target"))
	}
	if args["weight"] != nil {
		list += ", " + column("weight") + "::pg_catalog.float8"
	}
	_, err = s.Run(ext.Query{SQL: "SELECT " + list + " FROM " + ext.QualifiedName(snapshot, relation) + " AS edges", Columns: g.begin, Batches: g.add})
	if err != nil {
		return nil, err
	}
	if g.nodeKeys = g.nodes.Keys.Cols[0]; g.dense != nil {
		if err := budget.Check(8 * int64(g.Nodes)); err != nil {
			return nil, err
		}
		g.nodeKeys = integerVector(g.keyType, g.dense.keys)
	}
	return g, nil
}

func (g *graph) begin(columns []types.Field) error {
	if g.keyType = columns[0].Type; keycodec.Supported(g.keyType) != nil {
		return pgerr.Newf(pgerr.DatatypeMismatch, "type %s cannot identify nodes, because it has no ordering", g.keyType.Name)
	}
	g.nodes = hash.New([]*types.Type{g.keyType}, []types.OID{g.collation})
	if g.keyType.OID == types.OIDInt4 || g.keyType.OID == types.OIDInt8 {
		g.dense = new(denseKeys)
	}
	return nil
}

// add appends the edges of a batch.
func (g *graph) add(b *vector.Batch) (err error) {
	if max(len(g.From), g.Nodes)+2*b.Rows() > algorithm.MaxEdges {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "a graph can have at most %d edges and nodes", algorithm.MaxEdges)
	}
	if err := budget.Check(g.nodes.Grown(2 * b.Rows())); err != nil { // the hash table grows by copying
		return err
	}
	rows := b.Sel
	if rows == nil {
		g.all = b.Selection(g.all)
		rows = g.all
	}
	if b.Cols[0].Nulls.Any() || b.Cols[1].Nulls.Any() {
		if rows, err = g.addIsolated(b, rows); err != nil {
			return err
		}
	}
	for end, list := range []*[]int32{&g.From, &g.To} {
		if *list, err = grow(*list, len(rows)); err != nil {
			return err
		}
		if err := g.number(b, end, rows); err != nil {
			return err
		}
		*list = append(*list, g.numbers...)
	}
	if len(b.Cols) > 2 {
		return g.addWeights(b.Cols[2], rows)
	}
	return nil
}

// addIsolated adds the nodes of rows that have only one end, and returns the rows that have both.
func (g *graph) addIsolated(b *vector.Batch, rows []int32) ([]int32, error) {
	for end := range 2 {
		g.complete, g.partial = g.complete[:0], g.partial[:0]
		for _, i := range rows {
			switch {
			case b.Cols[end].Null(int(i)):
			case b.Cols[1-end].Null(int(i)):
				g.partial = append(g.partial, i)
			default:
				g.complete = append(g.complete, i)
			}
		}
		if err := g.number(b, end, g.partial); err != nil {
			return nil, err
		}
	}
	return g.complete, nil
}

// number sets g.numbers to the nodes at one end of some rows, and adds those that are new.
func (g *graph) number(b *vector.Batch, end int, rows []int32) error {
	if g.numbers = g.numbers[:0]; len(rows) == 0 {
		return nil
	}
	if g.dense != nil {
		if numbers, ok := g.dense.number(b.Cols[end], rows, g.numbers); ok {
			g.numbers, g.Nodes = numbers, len(g.dense.keys)
			return nil
		} else if err := g.useHashTable(); err != nil {
			return err
		}
	}
	g.numbers = g.nodes.Groups(b.Cols[end:end+1], b.N, rows, g.numbers[:0])
	g.Nodes = g.nodes.Len()
	return nil
}

// useHashTable moves the dense keys to the hash table. They are added in order, so the nodes keep their numbers.
func (g *graph) useHashTable() error {
	rows := algorithm.Sequence(min(1024, len(g.dense.keys)+1))
	for keys := range slices.Chunk(g.dense.keys, len(rows)) {
		if err := budget.Check(g.nodes.Grown(len(keys))); err != nil {
			return err
		}
		g.numbers = g.nodes.Groups([]*vector.Vector{integerVector(g.keyType, keys)}, len(keys), rows[:len(keys)], g.numbers)
	}
	g.dense = nil
	return nil
}

func (g *graph) addWeights(column *vector.Vector, rows []int32) (err error) {
	if g.Weights, err = grow(g.Weights, len(rows)); err != nil {
		return err
	}
	values := vector.Of[float64](column)
	for _, i := range rows {
		w := values[column.Index(int(i))]
		if column.Null(int(i)) {
			return pgerr.New(pgerr.NullValueNotAllowed, "edge weights must not be null")
		} else if !(w >= 0 && w <= maxWeight) {
			return pgerr.Newf(pgerr.InvalidParameterValue, "edge weight %g is not between 0 and %g", w, maxWeight)
		}
		g.Weights = append(g.Weights, w)
	}
	return nil
}

// grow makes room for n more elements within the memory limit.
func grow[T int32 | float64](list []T, n int) ([]T, error) {
	if len(list)+n <= cap(list) {
		return list, nil
	}
	size := 2*len(list) + n
	memory, err := budget.NewClaim(int64(size) * int64(binary.Size(T(0))))
	if err != nil {
		return nil, err
	}
	defer memory.Release()
	return append(make([]T, 0, size), list...), nil
}

// find returns the node of an argument, or algorithm.None.
func (g *graph) find(value any) (int32, error) {
	key := vector.New(g.keyType, 1)
	if err := ext.SetValue(g.session.Env().Format, key, 0, value); pgerr.Is(err, pgerr.NumericValueOutOfRange) {
		return algorithm.None, nil
	} else if err != nil || g.Nodes == 0 {
		return algorithm.None, err
	}
	if g.dense != nil {
		return g.dense.find(key), nil
	}
	found, _ := g.nodes.Lookup([]*vector.Vector{key}, 1, []int32{0}, nil)
	return found[0], nil
}

// keyOrder returns a comparison of nodes by their keys.
func (g *graph) keyOrder() func(u, v int32) int {
	compare, keys := kernel.Comparer(g.keyType, g.collation), g.nodeKeys
	return func(u, v int32) int { return compare(keys, int(u), keys, int(v)) }
}
