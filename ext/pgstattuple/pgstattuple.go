// Package pgstattuple is the extension pgstattuple: the number and size of a relation's tuples.
//
// Live tuples are counted by a scan, and dead ones are estimated from the cumulative statistics. An LSM tree has neither free space
// nor index pages, so the columns about the layout of an index are null.
package pgstattuple

import (
	"embed"
	"math"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

const pageSize = 8192

func init() {
	tuples, pages := function.Row(tupleStatistics(false)), function.Row(pageCount)
	btree := indexStatistics("btree", btreeColumns)
	ext.Register(ext.Extension{Name: "pgstattuple", Files: files, Functions: function.Table{
		"pgstattuple_v1_5": tuples, "pgstattuplebyid_v1_5": tuples, "pgstattuple_approx_v1_5": function.Row(tupleStatistics(true)),
		"pg_relpages_v1_5": pages, "pg_relpagesbyid_v1_5": pages,
		"pgstatindex_v1_5": btree, "pgstatindexbyid_v1_5": btree,
		"pgstatginindex_v1_5": function.Row(ginStatistics), "pgstathashindex": indexStatistics("hash", hashColumns),
	}})
}

// storage is what this extension needs of a session's function.Storage.
type storage interface {
	CountTuples(relation types.OID) (count, bytes int64, err error)
	IndexedTable(index types.OID, method string) (types.OID, error)
	PendingRows(index types.OID) (rows, bytes int64, err error)
	RequireStorage(relation types.OID, purpose string) error
}

// open resolves a text or regclass argument to a relation that has storage.
func open(c *function.Call, arg *vector.Vector, i int, purpose string) (s storage, oid types.OID, err error) {
	s, ok := c.Env.Storage.(storage)
	if !ok {
		return nil, 0, pgerr.Unsupported("%s outside a session", c.Func.Name)
	}
	if arg.Phys() != types.Bytes {
		oid = types.OID(loop.At[int64](arg, i))
	} else if oid, err = c.Env.Format.Names.RegIn("regclass", arg.String(i)); err != nil {
		return nil, 0, err
	}
	return s, oid, s.RequireStorage(oid, purpose)
}

func pageCount(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	_, oid, err := open(c, args[0], i, "page count of")
	if err == nil {
		size, _ := c.Env.Names.Size("relation", oid)
		loop.Put(out, i, size/pageSize)
	}
	return err
}

// tupleStatistics implements pgstattuple, or pgstattuple_approx, which has the additional column scanned_percent.
func tupleStatistics(approx bool) func(*function.Call, []*vector.Vector, int, *vector.Vector) error {
	return func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s, oid, err := open(c, args[0], i, "tuple-level statistics for")
		if pgerr.Is(err, pgerr.WrongObjectType) {
			e := pgerr.Of(err)
			e.Code = pgerr.FeatureNotSupported
			return e
		} else if err != nil {
			return err
		}
		live, liveBytes, err := s.CountTuples(oid)
		if err != nil {
			return err
		}
		dead, _ := c.Env.State.Counter("dead_tuples", oid)
		size, _ := c.Env.Names.Size("relation", oid)
		deadBytes := min(dead, 1) * size
		if live > 0 {
			deadBytes = liveBytes / live * dead
		}
		size = max(size, liveBytes+deadBytes) // the files are compressed, and the percentages must not exceed 100
		percent := func(n int64) *vector.Vector {
			return vector.Value(types.Float8, math.Round(1e4*float64(n)/float64(max(size, 1)))/100)
		}
		fields := []*vector.Vector{number(size)}
		if approx {
			fields = append(fields, percent(size))
		}
		fields = append(fields, number(live), number(liveBytes), percent(liveBytes), number(dead), number(deadBytes), percent(deadBytes))
		out.SetBytes(i, record.Append(nil, append(fields, number(0), percent(0)), 0))
		return nil
	}
}
