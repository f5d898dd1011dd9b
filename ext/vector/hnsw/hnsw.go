// Package hnsw is a hierarchical navigable small world graph (Malkov and Yashunin, 2016) in the keys of a ranked index. Deletions repair
// the graph in place, after IP-DiskANN (Xu et al., 2025). docs/format/vector.md has the keys.
//
// Node ids are never reused. An edge to a deleted node is ignored, and dropped when its list is next changed.
package hnsw

import (
	"bytes"
	"strconv"

	"datapunk/ext/vector/space"
	"datapunk/index"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// The tags of keys.
const (
	tagEdges  = 'e'
	tagHeader = 'h'
	tagNode   = 'n'
	tagRow    = 'r'
)

type structure struct {
	*ranked.Def
	env               *ranked.Env
	space             space.Space
	m, efConstruction int
}

// Open returns the graph of an index.
func Open(env *ranked.Env, def *ranked.Def, s space.Space) (ranked.Structure, error) {
	x := &structure{def, env, s, def.Options.Int("m"), def.Options.Int("ef_construction")}
	if x.efConstruction < 2*x.m && env.Creating {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "ef_construction must be greater than or equal to 2 * m")
	}
	return x, nil
}

// lookupCost is the cost of visiting a node, relative to that of reading it in a scan of all.
const lookupCost = 4

// Search returns ef_search rows per round, and more later on. Once the graph is exhausted or has cost as much as a scan, or after
// max_scan_tuples rows, a last round reads all nodes, so that no row is missed.
func (x *structure) Search(q *ranked.Query) (ranked.Cursor, error) {
	scan, err := space.NewScan(x.space, q)
	if err != nil {
		return nil, err
	}
	ef, _ := strconv.Atoi(x.env.Setting("hnsw.ef_search"))
	budget, _ := strconv.Atoi(x.env.Setting("hnsw.max_scan_tuples"))
	g := openGraph(x, q)
	s := &searcher{graph: g, resumable: true}
	if scan.Point != nil && g.entry != nil {
		s.start(scan.Point, s.descend(scan.Point, g.entry, 0, ef))
	}
	returned := 0
	scan.Round = func() (bool, error) {
		var nearest []candidate
		if returned == 0 || returned < budget && uint64(len(g.byID)) < g.lastID/lookupCost {
			nearest = s.next(0, max(ef, returned/2))
		}
		if g.err != nil {
			return false, g.err
		}
		if len(nearest) == 0 {
			return false, x.eachNode(q, func(rowKey, code []byte) error { return scan.Add(scan.Distance(code), rowKey) })
		}
		returned += len(nearest)
		for _, c := range nearest {
			if err := scan.Add(c.Distance, c.Item.rowKey); err != nil {
				return false, err
			}
		}
		return true, x.env.Context.Err()
	}
	return scan, g.err
}

func (x *structure) eachNode(r ranked.Reader, fn func(rowKey, code []byte) error) error {
	return r.Each(x.Span(tagNode), func(_, value []byte) error {
		rowKey, code, ok := index.RowKeyOf(value)
		if !ok {
			return kv.ErrCorrupt
		}
		return fn(rowKey, code)
	})
}

func (x *structure) Rows(r ranked.Reader, fn func(rowKey []byte) error) error {
	return x.eachNode(r, func(rowKey, _ []byte) error { return fn(rowKey) })
}

func (x *structure) Holds(r ranked.Reader, rowKey, value []byte) (correct, indexed bool, err error) {
	g, code := newGraph(x, r), x.space.Encode(value)
	n := g.nodeOf(rowKey)
	if n == nil {
		return code == nil, code != nil, g.err
	}
	return g.levels(n) > 0 && bytes.Equal(n.code, code) && bytes.Equal(n.rowKey, rowKey), true, g.err
}
