package model

import (
	"math"
	"sync"
)

const (
	lanes     = 8  // rows that descend a tree together, so that their loads overlap
	blockRows = 64 // rows that visit one tree before the next
)

// packedForest evaluates trees without data-dependent branches. Features become integer keys in the same order, with a missing
// value as the lowest or highest key, so that a step is one comparison and one addition.
type packedForest struct {
	columns []keyColumn
	trees   []packedTree
	keys    sync.Pool // of *[]int64: blockRows for each column
}

// keyColumn is a feature with one treatment of missing values.
type keyColumn struct {
	feature                  int32
	missingLeft, zeroMissing bool
}

// packedTree has the children of split i at 2i+1 and 2i+2. It is empty for a tree without splits or with categorical ones.
type packedTree struct {
	nodes  []packedNode
	leaves []int32 // for each node
	depth  int
}

// packedNode is a split, or a leaf, which is its own left child and has the highest threshold.
type packedNode struct {
	threshold    int64
	offset, left uint32
}

// orderedKey maps numbers to integers in the same order, and both zeros to 0.
func orderedKey(x float64) int64 {
	bits := int64(math.Float64bits(x))
	sign := bits >> 63
	return (bits&math.MaxInt64 ^ sign) - sign
}

func pack(f *Forest) *packedForest {
	p := &packedForest{trees: make([]packedTree, len(f.Trees))}
	offsets := map[keyColumn]uint32{}
	offsetOf := func(s Split) uint32 {
		column := keyColumn{s.Feature, s.MissingLeft, s.ZeroMissing}
		if _, known := offsets[column]; !known {
			offsets[column] = uint32(len(p.columns) * blockRows)
			p.columns = append(p.columns, column)
		}
		return offsets[column]
	}
	for n, t := range f.Trees {
		if len(t.Splits) > 0 && len(t.Sets) == 0 {
			p.trees[n] = packTree(t.Splits, offsetOf)
		}
	}
	p.keys.New = func() any {
		return new(make([]int64, len(p.columns)*blockRows))
	}
	return p
}

func packTree(splits []Split, offsetOf func(Split) uint32) packedTree {
	t := packedTree{nodes: make([]packedNode, 2*len(splits)+1), leaves: make([]int32, 2*len(splits)+1)}
	depths := make([]int, len(splits))
	place := func(at int, child int32, depth int) {
		if child < 0 {
			t.nodes[at] = packedNode{threshold: math.MaxInt64, left: uint32(at)}
			t.leaves[at], t.depth = ^child, max(t.depth, depth)
			return
		}
		t.nodes[at] = packedNode{orderedKey(splits[child].Threshold), offsetOf(splits[child]), uint32(2*child + 1)}
		depths[child] = max(depths[child], depth)
	}
	place(0, 0, 0)
	for i, s := range splits {
		place(2*i+1, s.Left, depths[i]+1)
		place(2*i+2, s.Right, depths[i]+1)
	}
	return t
}

func (p *packedForest) addScores(f *Forest, x, out Matrix) {
	keys := p.keys.Get().(*[]int64)
	defer p.keys.Put(keys)
	for start := 0; start < x.Rows; start += blockRows {
		block, scores := x.Slice(start, start+blockRows), out.Slice(start, start+blockRows)
		for c, column := range p.columns {
			column.fill((*keys)[c*blockRows:][:block.Rows], block, f.Float32)
		}
		for n := range p.trees {
			if t := &p.trees[n]; t.nodes != nil {
				t.addScores(&f.Trees[n], *keys, scores)
			} else {
				f.Trees[n].addScores(block, scores, f.Float32)
			}
		}
	}
}

func (c keyColumn) fill(keys []int64, block Matrix, round bool) {
	missing := int64(math.MaxInt64)
	if c.missingLeft {
		missing = math.MinInt64
	}
	for i := range keys {
		x := block.Data[i*block.Cols+int(c.feature)]
		if round {
			x = float64(float32(x))
		}
		if keys[i] = orderedKey(x); isMissing(x, c.zeroMissing) {
			keys[i] = missing
		}
	}
}

func (t *packedTree) addScores(source *Tree, keys []int64, scores Matrix) {
	var reached [blockRows]uint32
	for i := 0; i < scores.Rows; i += lanes {
		t.descend(keys[i:], (*[lanes]uint32)(reached[i:]))
	}
	if source.Leaves.Cols != 1 {
		for i, node := range reached[:scores.Rows] {
			source.addLeaf(int(t.leaves[node]), scores.Row(i))
		}
		return
	}
	sums, values, leaves, stride := scores.Data[source.Score:], source.Leaves.Data, t.leaves, scores.Cols
	for i, node := range reached[:scores.Rows] {
		sums[i*stride] += values[leaves[node]]
	}
}

// descend moves each lane to its leaf. Lanes past the last row follow stale keys, which is harmless.
func (t *packedTree) descend(keys []int64, at *[lanes]uint32) {
	nodes := t.nodes
	step := func(lane uint32) uint32 {
		n := &nodes[at[lane]]
		var right uint32
		if keys[n.offset+lane] > n.threshold {
			right = 1
		}
		at[lane] = n.left + right
		return at[lane]
	}
	var before uint32
	for range t.depth {
		sum := step(0) + step(1) + step(2) + step(3) + step(4) + step(5) + step(6) + step(7)
		if sum == before { // positions only grow, so no lane has moved
			return
		}
		before = sum
	}
}
