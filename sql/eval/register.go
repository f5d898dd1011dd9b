package eval

import (
	"datapunk/types"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// Register is reusable memory for one value, for code that works row by row.
type Register struct{ current, previous *vector.Vector }

// Load is vector.NewConst without an allocation. The result is valid until the next call, whose argument may share its memory.
func (r *Register) Load(src *vector.Vector, i int) *vector.Vector {
	if src.Type.Phys == types.Bytes {
		r.current, r.previous = r.previous, r.current
	}
	v := r.current
	if v == nil || v.Type != src.Type {
		r.current = vector.NewConst(src, i)
		return r.current
	}
	switch phys, known := v.Phys(), len(src.Nulls)+len(v.Nulls) == 0; {
	case phys == types.Int32 && known:
		vector.Of[int32](v)[0] = vector.Of[int32](src)[src.Index(i)]
	case phys == types.Int64 && known:
		vector.Of[int64](v)[0] = vector.Of[int64](src)[src.Index(i)]
	case phys == types.Numeric && !src.Null(i):
		v.Nulls.Clear(0)
		vector.Of[numeric.Decimal](v)[0] = src.Number(i)
	case phys == types.Bytes:
		v.Init(v.Type, 1)
		v.Const = true
		fallthrough
	default:
		v.Set(0, src, i)
	}
	return v
}

// Registers is reusable memory for one row.
type Registers struct {
	list []Register
	row  []*vector.Vector
}

// Load copies row i of some columns, or returns nil for nil. The result is valid until the next call.
func (r *Registers) Load(cols []*vector.Vector, i int) []*vector.Vector {
	if cols == nil {
		return nil
	}
	if r.row == nil || len(r.row) != len(cols) {
		r.list, r.row = make([]Register, len(cols)), make([]*vector.Vector, len(cols))
	}
	for k, v := range cols {
		r.row[k] = r.list[k].Load(v, i)
	}
	return r.row
}

// Replace changes column k of the loaded row to row 0 of v.
func (r *Registers) Replace(k int, v *vector.Vector) { r.row[k] = r.list[k].Load(v, 0) }
