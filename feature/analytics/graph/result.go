package graph

import (
	"datapunk/feature/analytics/graph/algorithm"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// column writes its value in a row of the result to position i of out.
type column func(row int, out *vector.Vector, i int) error

// result streams the rows of a function.
type result struct {
	next, rows int
	columns    []column
}

func newResult(rows int, columns ...column) *result { return &result{rows: rows, columns: columns} }

// Next implements function.Rows.
func (r *result) Next(out []*vector.Vector, limit int) (int, error) {
	n := min(limit, r.rows-r.next)
	for k, write := range r.columns {
		for i := range n {
			if err := write(r.next+i, out[k], i); err != nil {
				return 0, err
			}
		}
	}
	r.next += n
	return n, nil
}

func numbers[T int64 | float64](value func(row int) T) column {
	return func(row int, out *vector.Vector, i int) error {
		vector.Of[T](out)[i] = value(row)
		return nil
	}
}

// keys is a column of nodes. Keys are converted through their text if the call asks for another type.
func (g *graph) keys(node func(row int) int32) column {
	keys, style := g.nodeKeys, g.session.Env().Format
	var text []byte
	return func(row int, out *vector.Vector, i int) error {
		switch v := int(node(row)); {
		case v == algorithm.None:
			out.SetNull(i)
		case out.Type.OID == keys.Type.OID:
			out.Set(i, keys, v)
		default:
			text = format.AppendText(text[:0], style, keys, v)
			return format.ParseText(style, out.Type, -1, string(text), out, i)
		}
		return nil
	}
}

// perNode is a result with a row for each node, which begins with its key.
func (g *graph) perNode(columns ...column) *result {
	return newResult(g.Nodes, append([]column{g.keys(func(v int) int32 { return int32(v) })}, columns...)...)
}
