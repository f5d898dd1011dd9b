package vector

import (
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/types"
)

// A single value takes little, and many take few buffers.
func TestHeapGrows(t *testing.T) {
	v := New(types.Text, 1)
	v.SetBytes(0, []byte(strings.Repeat("x", 20)))
	if got := cap(v.heap.buffers[0]); got > 64 {
		t.Errorf("a string of 20 bytes takes %d", got)
	}
	many := New(types.Text, Size)
	for i := range Size {
		many.SetBytes(i, []byte(strings.Repeat("y", 100)))
	}
	if got := len(many.heap.buffers); got > 12 {
		t.Errorf("%d strings are in %d buffers", Size, got)
	}
	if got := string(many.Bytes(Size - 1)); got != strings.Repeat("y", 100) {
		t.Errorf("the last one is %q", got)
	}
}

// What stands under a null can be read (V2), also where a vector had long strings before.
func TestNullAfterReuse(t *testing.T) {
	v := New(types.Text, Size)
	for i := range Size {
		v.SetBytes(i, []byte(strings.Repeat("z", 100)))
	}
	v.Init(types.Text, 2)
	v.SetNull(0)
	v.SetBytes(1, []byte("short"))
	for i := range Size {
		if i != 1 && len(v.Bytes(i)) != 0 {
			t.Fatalf("row %d still has %d bytes", i, len(v.Bytes(i)))
		}
	}
}

// Views are compared as words, so nothing of an earlier value may stay behind a short one.
func TestShortViews(t *testing.T) {
	const text = "abcdefghijklmnopqrstuvwxyz"
	v, fresh := New(types.Text, 1), New(types.Text, 1)
	for n := inline + 2; n >= 0; n-- {
		v.SetString(0, text[:n+1])
		v.SetBytes(0, v.Bytes(0)[1:]) // its own bytes
		fresh.SetConcatenated(0, nil, []byte(text[1:n+1]))
		if v.String(0) != text[1:n+1] || n <= inline && Of[View](v)[0] != Of[View](fresh)[0] {
			t.Errorf("%d bytes: %q, %v", n, v.String(0), Of[View](v)[0])
		}
	}
}

// TestLargeValuesAreShared is V6: a shared value survives whatever happens to the vectors that had it.
func TestLargeValuesAreShared(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const rows = 4
	var vectors [3]*Vector
	var want [3][rows]string
	for k := range vectors {
		vectors[k] = New(types.Text, rows)
	}
	for step := range 5000 {
		k, from, i, j := random.IntN(3), random.IntN(3), random.IntN(rows), random.IntN(rows)
		switch v := vectors[k]; random.IntN(8) {
		case 0:
			v.Init(types.Text, rows)
			want[k] = [rows]string{}
			clear(Of[View](v))
		case 1, 2, 3:
			want[k][i] = strings.Repeat(string(rune('a'+step%26)), []int{5, 40, Large - 1, Large, 3 * Large}[random.IntN(5)])
			v.SetString(i, want[k][i])
		default:
			v.Gather(i, vectors[from], []int32{int32(j)})
			if want[k][i] = want[from][j]; v.Len(i) >= Large && &v.Bytes(i)[0] != &vectors[from].Bytes(j)[0] {
				t.Fatalf("step %d copied a large value", step)
			}
		}
		for k, v := range vectors {
			for i := range rows {
				if v.String(i) != want[k][i] {
					t.Fatalf("step %d changed row %d of vector %d", step, i, k)
				}
			}
		}
	}
}
