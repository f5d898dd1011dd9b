package hnsw

import (
	"cmp"
	"strconv"

	"datapunk/feature/search/vector/space"
	"datapunk/index"
	"datapunk/index/ranked"
	"datapunk/kv"
)

// scan returns ef_search nodes from a first search of the graph. An iterative scan resumes that search with a growing beam. Once the
// graph is exhausted or has cost as much as reading all nodes, or after max_scan_tuples rows, it reads all, so that no row is missed.
type scan struct {
	*space.Scan
	*traversal
	query *ranked.Query

	iterative                  bool
	width, maxRows, maxVisited int

	queue     []space.Scored[int32] // found, and not returned yet
	duplicate space.Scored[uint64]  // the id of the next duplicate of the last row, or 0
	returned  []uint64
}

// lookupCost is the cost of visiting a node, relative to that of reading it in a scan of all.
const lookupCost = 2

func (x *structure) Search(q *ranked.Query) (ranked.Cursor, error) {
	rows, err := space.NewScan(x.space, q)
	if err != nil {
		return nil, err
	}
	g := openGraph(x, q)
	s := &scan{Scan: rows, traversal: newTraversal(x, q, rows.Point, g.lastID), query: q,
		iterative: x.env.Setting("hnsw.iterative_scan") != "off", maxVisited: int(g.lastID / lookupCost)}
	s.width, _ = strconv.Atoi(x.env.Setting("hnsw.ef_search"))
	s.maxRows, _ = strconv.Atoi(x.env.Setting("hnsw.max_scan_tuples"))
	if s.Round = s.compareAll; rows.Point != nil && g.entry != nil {
		s.cache = x.sharedCodes(g.lastID, len(g.entry.code))
		s.descend(g.entry.id, x.levelsOf(g.entry.id), s.width)
		s.queue, s.Round = s.next(0, s.width), s.addNext
	}
	return s, cmp.Or(g.err, s.err)
}

// Release is the optional method of a ranked.Cursor.
func (s *scan) Release() {
	s.traversal.release()
	s.traversal = nil
}

// addNext adds the next row from the graph.
func (s *scan) addNext() (more bool, err error) {
	switch {
	case s.duplicate.Item != 0:
		return true, s.addDuplicate()
	case len(s.queue) > 0:
		c := s.queue[0]
		v := s.vertices[c.Item]
		s.queue, s.duplicate = s.queue[1:], space.Scored[uint64]{Distance: c.Distance, Item: v.duplicate}
		return true, s.add(c.Distance, v.id, s.rowKey(c.Item))
	case !s.iterative:
		return false, nil
	case len(s.reserve) > 0 && len(s.returned) < s.maxRows && len(s.vertices) < s.maxVisited:
		s.queue = s.next(0, max(s.width, len(s.returned)/2))
	default:
		s.Round = s.compareAll
	}
	return true, cmp.Or(s.err, s.env.Context.Err())
}

func (s *scan) add(distance float32, id uint64, rowKey []byte) error {
	s.returned = append(s.returned, id)
	return s.Add(distance, rowKey)
}

func (s *scan) addDuplicate() error {
	id := s.duplicate.Item
	value, _, nodeErr := s.query.Get(s.appendKey(nil, tagNode, id))
	edges, _, edgesErr := s.query.Get(s.appendKey(nil, tagEdges, id))
	if err := cmp.Or(nodeErr, edgesErr, s.env.Context.Err()); err != nil {
		return err
	}
	rowKey, _, ok := index.RowKeyOf(value)
	if !ok {
		return kv.ErrCorrupt
	}
	links, _ := cutChain(edges)
	s.duplicate.Item = links.next
	return s.add(s.duplicate.Distance, id, rowKey)
}

// passRows is how many rows compareAll keeps: what fits scan_mem_multiplier times work_mem. It grows with the rows returned, so that
// a scan to the end takes few passes.
func (s *scan) passRows() int {
	const bytesPerRow = 96
	multiplier, _ := strconv.ParseFloat(s.env.Setting("hnsw.scan_mem_multiplier"), 64)
	return max(int(multiplier*float64(s.env.Memory)/bytesPerRow), len(s.returned), 1)
}

// compareAll reads all nodes, and adds the nearest of those that were not returned.
func (s *scan) compareAll() (more bool, err error) {
	type row struct {
		id  uint64
		key string
	}
	var nearest space.Heap[row] // with negated distances
	limit, returned := s.passRows(), newIDSet()
	for _, id := range s.returned {
		returned.add(id)
	}
	err = s.eachNode(s.query, func(id uint64, rowKey, code []byte) error {
		if returned.has(id) {
			return nil
		}
		distance := s.Distance(code)
		if len(nearest) == limit {
			if more = true; distance >= -nearest[0].Distance {
				return nil
			}
			nearest.Pop()
		}
		return nearest.PushChecked(-distance, row{id, string(rowKey)})
	})
	for i := len(nearest) - 1; i >= 0 && err == nil; i-- {
		err = s.add(-nearest[i].Distance, nearest[i].Item.id, []byte(nearest[i].Item.key))
	}
	return more, err
}
