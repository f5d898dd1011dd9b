package rowcodec

import (
	"bytes"
	"testing"

	"datapunk/types/vector"
)

func TestPointer(t *testing.T) {
	const text, bytea = 1, 5
	c := New(columns)
	plain := c.Encode(nil, Header{}, row(len(columns), 9), 0)
	original, _ := c.Fields(nil, plain)
	fields, _ := c.Fields(nil, plain)
	fields[text] = Field{[]byte("pointer"), true}
	pointing := c.Replace(nil, plain, fields)
	if f, ok := c.Field(pointing, text); !ok || !f.Pointer || string(f.Bytes) != "pointer" || !HasPointers(pointing) || HasPointers(plain) {
		t.Fatalf("field %v, %v", f, ok)
	}
	out := vector.New(columns[text], 1)
	if c.Decode(pointing, text, out, 0) != External || len(c.DecodeColumn([][]byte{pointing}, []int32{0}, text, out, nil)) != 1 {
		t.Error("a pointer was decoded as a value")
	}
	if rest := c.DecodeColumn([][]byte{pointing}, []int32{0}, bytea, out, nil); rest != nil || !bytes.Equal(out.Bytes(0), original[bytea].Bytes) {
		t.Errorf("the column after a pointer is %q", out.Bytes(0))
	}
	if !bytes.Equal(c.Replace(nil, pointing, original), plain) {
		t.Error("the row does not return to its plain form")
	}
	for n := range pointing {
		if _, ok := c.Fields(nil, pointing[:n]); ok {
			t.Errorf("a row cut at %d is accepted", n)
		}
	}
}
