// Package ivfflat is an inverted file of vectors in the keys of a ranked index: each is in the list of its nearest centroid. The centroids
// are trained again as the data changes. docs/format/vector.md has the keys.
package ivfflat

import (
	"bytes"
	"encoding/binary"
	"strconv"

	"datapunk/feature/search/vector/space"
	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// The tags of keys.
const (
	tagCentroid = 'c'
	tagHeader   = 'h'
	tagList     = 'l'
	tagRow      = 'r'
)

// listID numbers the centroids.
type listID uint16

func (id listID) bytes() []byte { return binary.BigEndian.AppendUint16(nil, uint16(id)) }

type structure struct {
	*ranked.Def
	env   *ranked.Env
	space space.Averager
}

// Open returns the lists of an index.
func Open(env *ranked.Env, def *ranked.Def, s space.Space) (ranked.Structure, error) {
	averager, ok := s.(space.Averager)
	if !ok {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "type not supported for ivfflat index")
	}
	return &structure{def, env, averager}, nil
}

func (x *structure) entryKey(list listID, rowKey []byte) []byte {
	return append(x.Key(tagList, list.bytes()...), rowKey...)
}

func (x *structure) parseKey(key []byte) (list listID, rowKey []byte) {
	key = key[len(x.Prefix)+1:]
	return listID(binary.BigEndian.Uint16(key)), key[2:]
}

// find returns the key of a row's entry, or nil.
func (x *structure) find(r ranked.Reader, rowKey []byte) ([]byte, error) {
	list, found, err := r.Get(x.Key(tagRow, rowKey...))
	if !found || err != nil {
		return nil, err
	}
	return append(x.Key(tagList, list...), rowKey...), nil
}

// Search reads ivfflat.probes lists per round. Only an iterative scan has several rounds.
func (x *structure) Search(q *ranked.Query) (ranked.Cursor, error) {
	scan, err := space.NewScan(x.space, q)
	if err != nil {
		return nil, err
	}
	var lists space.Heap[listID]
	err = q.Each(x.Span(tagCentroid), func(_, code []byte) error {
		lists.Push(scan.Distance(code), listID(len(lists)))
		return nil
	})
	probes, _ := strconv.Atoi(x.env.Setting("ivfflat.probes"))
	limit, _ := strconv.Atoi(x.env.Setting("ivfflat.max_probes"))
	if x.env.Setting("ivfflat.iterative_scan") == "off" {
		limit = probes
	}
	left := min(max(limit, probes), len(lists))
	scan.Round = func() (bool, error) {
		for range min(probes, left) {
			left--
			list := lists.Pop().Item
			err := q.Each(kv.Span{Start: x.entryKey(list, nil), End: x.entryKey(list+1, nil)}, func(key, code []byte) error {
				_, rowKey := x.parseKey(key)
				return scan.Add(scan.Distance(code), rowKey)
			})
			if err != nil {
				return false, err
			}
		}
		return left > 0, nil
	}
	return scan, err
}

func (x *structure) Rows(r ranked.Reader, fn func(rowKey []byte) error) error {
	return r.Each(x.Span(tagList), func(key, _ []byte) error {
		_, rowKey := x.parseKey(key)
		return fn(rowKey)
	})
}

func (x *structure) Holds(r ranked.Reader, rowKey, value []byte) (correct, indexed bool, err error) {
	var stored []byte
	key, err := x.find(r, rowKey)
	if key != nil {
		stored, _, err = r.Get(key)
	}
	code := x.space.Encode(value)
	return bytes.Equal(stored, code), code != nil, err
}
