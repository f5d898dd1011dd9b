package array

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"datapunk/types"
	"datapunk/types/vector"
)

// TestPlaces reads, replaces and adds elements where they lie, and compares with arrays that are decoded for it.
func TestPlaces(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	element := func(v *vector.Vector, i int) {
		switch v.Type {
		case types.Int4:
			vector.Of[int32](v)[i] = r.Int32()
		case types.Text:
			v.SetString(i, fmt.Sprint(make([]byte, r.IntN(60))))
		}
	}
	direct := 0
	for range 3000 {
		elem := []*types.Type{types.Int4, types.Text}[r.IntN(2)]
		var dims []Dim
		n := 1
		for range r.IntN(3) {
			dims = append(dims, Dim{1 + r.Int32N(5), r.Int32N(4) - 1})
			n *= int(dims[len(dims)-1].Length)
		}
		if dims == nil {
			n = 0
		}
		v := vector.New(elem, n+1)
		nulls := r.IntN(3) == 0
		for i := range n {
			if element(v, i); nulls && r.IntN(2) == 0 {
				v.SetNull(i)
			}
		}
		b := Append(nil, elem.OID, dims, v, vector.Sequence(nil, n))
		var at []int32
		for _, d := range dims {
			at = append(at, d.Lower+r.Int32N(d.Length+2)-1)
		}
		a, err := Decode(b, elem)
		if err != nil {
			t.Fatal(err)
		}
		out, want := vector.New(elem, 1), vector.New(elem, 1)
		if k := a.At(at); k >= 0 {
			want.Set(0, a.Elems, k)
		} else {
			want.SetNull(0)
		}
		if Element(b, elem, at, out, 0) {
			direct++
			if out.Null(0) != want.Null(0) || !out.Null(0) && !bytes.Equal(vector.AppendDatum(nil, out, 0), vector.AppendDatum(nil, want, 0)) {
				t.Fatalf("element %v of %v differs", at, dims)
			}
		}
		value, arrays := vector.New(elem, 1), vector.New(types.Text, 1)
		element(value, 0)
		if Store(b, elem, at, value, 0, arrays, 0) {
			direct++
			if err := a.SetElement(at, value, 0); err != nil || !bytes.Equal(arrays.Bytes(0), a.Bytes()) {
				t.Fatalf("element %v of %v is stored differently: %v", at, dims, err)
			}
		}
		for _, front := range []bool{false, true} {
			if !Push(b, value, 0, front, arrays, 0) {
				continue
			}
			direct++
			rows := vector.Sequence(nil, n+1)
			if front {
				rows = append([]int32{int32(n)}, rows[:n]...)
			}
			v.Set(n, value, 0)
			longer := Append(nil, elem.OID, []Dim{{dims[0].Length + 1, dims[0].Lower}}, v, rows)
			if !bytes.Equal(arrays.Bytes(0), longer) {
				t.Fatalf("an element more to %v differs", dims)
			}
		}
	}
	if direct < 3000 {
		t.Errorf("only %d of 9000 were done in place", direct)
	}
}
