package value

import (
	"math"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
)

// Form returns the type's I/O functions.
func (t *Type) Form() *types.Form {
	f := &types.Form{Read: t.readDense, Write: t.writeDense, Receive: t.receiveDense, Send: t.sendDense, Key: t.denseKey}
	if t == Sparsevec {
		f = &types.Form{Read: readSparse, Write: writeSparse, Receive: receiveSparse, Send: sendSparse, Key: sparseKey}
	}
	f.ReadMod = t.readMod
	f.ApplyMod = func(v string, mod int32) (string, error) { return v, Expect(mod, t.Dims(readOnly(v))) }
	return f
}

func (t *Type) readMod(args []string) (int32, error) {
	if len(args) != 1 {
		return 0, pgerr.New(pgerr.InvalidParameterValue, "invalid type modifier")
	}
	n, err := format.ParseInt(args[0], 32, "integer")
	switch {
	case err != nil:
		return 0, err
	case n < 1:
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "dimensions for type %s must be at least 1", t.Name)
	case int(n) > t.MaxDims:
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "dimensions for type %s cannot exceed %d", t.Name, t.MaxDims)
	}
	return int32(n), nil
}

// appendOrdered appends bytes that sort as the number does.
func appendOrdered(dst []byte, x float32) []byte {
	if x < 0 {
		return be.AppendUint32(dst, ^math.Float32bits(x))
	}
	return be.AppendUint32(dst, math.Float32bits(x)|1<<31)
}

func (t *Type) denseKey(v string) string {
	x := t.Floats(nil, readOnly(v))
	key := make([]byte, 0, 4*len(x))
	for _, e := range x {
		key = appendOrdered(key, e)
	}
	return string(key)
}

// sparseKey orders as denseKey would. The earlier a negative element comes, the smaller the vector, and the reverse for a positive one.
// The end counts as minus infinity.
func sparseKey(v string) string {
	s := DecodeSparse(readOnly(v))
	key := make([]byte, 0, len(v))
	for i, x := range s.Values {
		at := uint32(s.Indices[i])
		if x > 0 {
			at = ^at
		}
		key = appendOrdered(be.AppendUint32(key, at), x)
	}
	return string(be.AppendUint32(key, uint32(s.Dims)))
}
