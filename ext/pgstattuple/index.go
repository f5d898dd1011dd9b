package pgstattuple

import (
	"math"

	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// indexFigures has the size of an index in bytes, and its entries. Dead ones are estimated from the table's statistics.
type indexFigures struct{ size, live, dead int64 }

func indexStatistics(method string, columns func(indexFigures) []*vector.Vector) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s, oid, err := open(c, args[0], i, "statistics for")
		if s == nil {
			return err
		}
		table, err := s.IndexedTable(oid, method) // has the better message for a relation without storage
		if err != nil {
			return err
		}
		var f indexFigures
		f.size, _ = c.Env.Names.Size("relation", oid)
		f.dead, _ = c.Env.State.Counter("dead_tuples", table)
		f.live, _, err = s.CountTuples(oid)
		out.SetBytes(i, record.Append(nil, columns(f), 0))
		return err
	})
}

func number(n int64) *vector.Vector { return vector.Value(types.Int8, n) }

func null(t *types.Type) *vector.Vector {
	v := vector.New(t, 1)
	v.SetNull(0)
	return v
}

// btreeColumns counts all storage as leaf pages, whose density is the share of live entries.
func btreeColumns(f indexFigures) []*vector.Vector {
	density := math.Round(1e4*float64(f.live)/float64(f.live+f.dead)) / 100
	return []*vector.Vector{null(types.Int4), null(types.Int4), number(f.size), null(types.Int8), number(0), number(f.size / pageSize),
		number(0), number(0), vector.Value(types.Float8, density), null(types.Float8)}
}

// ginStatistics reports the pending list in the pages that it would fill.
func ginStatistics(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	s, oid, err := open(c, args[0], i, "statistics for")
	if s == nil {
		return err
	} else if _, err := s.IndexedTable(oid, "GIN"); err != nil {
		return err
	}
	rows, bytes, err := s.PendingRows(oid)
	pages := vector.Value(types.Int4, int32((bytes+pageSize-1)/pageSize))
	out.SetBytes(i, record.Append(nil, []*vector.Vector{null(types.Int4), pages, number(rows)}, 0))
	return err
}

func hashColumns(f indexFigures) []*vector.Vector {
	return []*vector.Vector{null(types.Int4), number(f.size / pageSize), number(0), number(0), number(0), number(f.live), number(f.dead),
		vector.Value(types.Float8, 0.0)}
}
