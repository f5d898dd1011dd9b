// Package hnsw is a hierarchical navigable small world graph (Malkov and Yashunin, 2016) in the keys of a ranked index. Deletions repair
// the graph in place, after IP-DiskANN (Xu et al., 2025). docs/format/vector.md has the keys.
//
// Node ids are never reused. An edge to a deleted node is ignored, and dropped when its list is next changed.
package hnsw

import (
	"bytes"
	"encoding/binary"

	"datapunk/feature/search/vector/space"
	"datapunk/index"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// The tags of keys.
const (
	tagCode   = 'c'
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

// appendKey appends a key of a node.
func (x *structure) appendKey(dst []byte, tag byte, id uint64) []byte {
	return binary.BigEndian.AppendUint64(append(append(dst, x.Prefix...), tag), id)
}

// idOf is the inverse of appendKey.
func idOf(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

func (x *structure) eachNode(r ranked.Reader, fn func(id uint64, rowKey, code []byte) error) error {
	return r.Each(x.Span(tagNode), func(key, value []byte) error {
		rowKey, code, ok := index.RowKeyOf(value)
		if !ok {
			return kv.ErrCorrupt
		}
		return fn(idOf(key), rowKey, code)
	})
}

func (x *structure) Rows(r ranked.Reader, fn func(rowKey []byte) error) error {
	return x.eachNode(r, func(_ uint64, rowKey, _ []byte) error { return fn(rowKey) })
}

func (x *structure) Holds(r ranked.Reader, rowKey, value []byte) (correct, indexed bool, err error) {
	g, code := newGraph(x, r), x.space.Encode(value)
	n := g.nodeOf(rowKey)
	if n == nil {
		return code == nil, code != nil, g.err
	}
	return g.levels(n) > 0 && bytes.Equal(n.code, code) && bytes.Equal(n.rowKey, rowKey), true, g.err
}
