package array

import (
	"datapunk/internal/budget"
	"datapunk/types"
)

// Nest joins arrays of equal dimensions into one array with the given dimensions. It copies their datums without decoding them.
func Nest(elem types.OID, dims []Dim, arrays [][]byte) ([]byte, error) {
	n, err := Count(dims)
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return AppendHeader(nil, elem, nil, false), nil
	}
	var nulls []byte
	size := 0
	for k, b := range arrays {
		each, own, datums, ok := parts(b)
		if !ok {
			return nil, corrupt()
		}
		size += len(datums)
		for i := 0; i < each && own != nil; i++ {
			if own[i/8]&(1<<(i%8)) == 0 {
				continue
			}
			if nulls == nil {
				nulls = make([]byte, (n+7)/8)
			}
			nulls[(k*each+i)/8] |= 1 << ((k*each + i) % 8)
		}
	}
	out, err := budget.Grow(AppendHeader(nil, elem, dims, nulls != nil), len(nulls)+size)
	if err != nil {
		return nil, err
	}
	out = append(out, nulls...)
	for _, b := range arrays {
		_, _, datums, _ := parts(b)
		out = append(out, datums...)
	}
	return out, nil
}
