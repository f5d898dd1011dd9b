package bind

import (
	"datapunk/internal/stack"
	"datapunk/sql/logical"
)

// PostgreSQL's limits on the grouping sets of one query, and on the elements of a CUBE.
const (
	maxSets = 4096
	maxCube = 12
)

// exceedsMaxSets reports whether the items of GROUP BY stand for more than maxSets sets, without building any.
func exceedsMaxSets(items []logical.GroupItem) bool {
	product := 1
	for _, item := range items {
		if product *= min(countSets(item), maxSets+1); product > maxSets {
			return true
		}
	}
	return false
}

func countSets(item logical.GroupItem) (n int) {
	switch item.Kind {
	case logical.Rollup:
		return len(item.Parts) + 1
	case logical.Cube:
		return 1 << len(item.Parts)
	case logical.GroupingSets:
		for _, part := range item.Parts {
			n += countSets(part)
		}
		return n
	}
	return 1
}

// expandGroups returns the grouping sets of GROUP BY in PostgreSQL's order: the cross product of the sets of its items. A set
// lists indexes of the query's keys.
func expandGroups(items []logical.GroupItem, keys int) [][]int {
	counts, total := make([]int, len(items)), 1
	for i, item := range items {
		counts[i] = countSets(item)
		total *= counts[i]
	}
	sets, has := make([][]int, total), make([]bool, keys)
	for n := range sets {
		stack.Poll()
		clear(has)
		add := func(key int) {
			if !has[key] {
				has[key], sets[n] = true, append(sets[n], key)
			}
		}
		stride := total
		for i, item := range items {
			stride /= counts[i]
			eachKey(item, n/stride%counts[i], add)
		}
	}
	return sets
}

// eachKey visits the keys of an item's set number n. The first set of ROLLUP and CUBE is the full one.
func eachKey(item logical.GroupItem, n int, visit func(int)) {
	for _, key := range item.Keys {
		visit(key)
	}
	for i, part := range item.Parts {
		switch later := len(item.Parts) - 1 - i; item.Kind {
		case logical.Rollup:
			if later >= n {
				eachKey(part, 0, visit)
			}
		case logical.Cube:
			if n>>later&1 == 0 {
				eachKey(part, 0, visit)
			}
		default:
			count := countSets(part)
			if n < count {
				eachKey(part, n, visit)
				return
			}
			n -= count
		}
	}
}

// distinctSets keeps the first of the sets that have the same keys.
func distinctSets(sets [][]int, keys int) (out [][]int) {
	seen, bits := map[string]bool{}, make([]byte, (keys+7)/8)
	for _, set := range sets {
		clear(bits)
		for _, key := range set {
			bits[key/8] |= 1 << (key % 8)
		}
		if !seen[string(bits)] {
			seen[string(bits)], out = true, append(out, set)
		}
	}
	return out
}
