package graph

import (
	"datapunk/feature/analytics/graph/algorithm"
	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/vector"
)

// The array of denseKeys has at most so many slots, in total and for each key that was read.
const maxSlots, slotsPerKey = 1 << 22, 256

// denseKeys numbers small int4 or int8 keys through an array, which is faster than a hash table.
type denseKeys struct {
	slots []int32 // by key: 1 + the node, or 0
	keys  []int32 // by node
	read  int
}

// number appends the nodes of some rows to out, and adds those that are new. It reports false at a key that does not fit.
func (d *denseKeys) number(column *vector.Vector, rows, out []int32) ([]int32, bool) {
	if d.read += len(rows); column.Type.BaseType().OID == types.OIDInt4 {
		return numberDense[int32](d, column, rows, out)
	}
	return numberDense[int64](d, column, rows, out)
}

func numberDense[T int32 | int64](d *denseKeys, column *vector.Vector, rows, out []int32) ([]int32, bool) {
	values := vector.Of[T](column)
	for _, i := range rows {
		key := uint64(values[column.Index(int(i))])
		if key >= uint64(len(d.slots)) && !d.extend(key) {
			return out, false
		}
		if d.slots[key] == 0 {
			d.keys = append(d.keys, int32(key))
			d.slots[key] = int32(len(d.keys))
		}
		out = append(out, d.slots[key]-1)
	}
	return out, true
}

// extend makes a slot for a key if the limits allow that.
func (d *denseKeys) extend(key uint64) bool {
	size := min(2*int(key)+1, maxSlots)
	if key >= uint64(min(maxSlots, slotsPerKey*d.read)) || budget.Check(8*int64(size)) != nil {
		return false
	}
	d.slots = append(make([]int32, 0, size), d.slots...)[:size]
	return true
}

// find returns the node of the key in the first row, or algorithm.None.
func (d *denseKeys) find(column *vector.Vector) int32 {
	var key uint64
	if column.Type.OID == types.OIDInt4 {
		key = uint64(vector.Of[int32](column)[0])
	} else {
		key = uint64(vector.Of[int64](column)[0])
	}
	if key >= uint64(len(d.slots)) {
		return algorithm.None
	}
	return d.slots[key] - 1
}

// integerVector returns keys as a vector of int4 or int8.
func integerVector(t *types.Type, keys []int32) *vector.Vector {
	column := vector.New(t, len(keys))
	if t.OID == types.OIDInt4 {
		copy(vector.Of[int32](column), keys)
		return column
	}
	values := vector.Of[int64](column)
	for i, key := range keys {
		values[i] = int64(key)
	}
	return column
}
