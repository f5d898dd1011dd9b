package format

import (
	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// ParseCost is what to add to a budget.Growth before a text of a length is parsed. It is generous for short texts, since some, such as
// 1e99999, take much time and memory: so cancellation and memory are checked every thousand values.
func ParseCost(length int) int { return 4<<10 + 3*length }

// Convert brings the first n values of a column to the type that a query wants, by way of text as COPY would.
func Convert(values *format.Context, from *vector.Vector, n int, to *vector.Vector, as Column) (err error) {
	if whole(from, n, to, as) {
		return nil
	}
	var text []byte
	var memory budget.Growth
	if values != nil {
		memory.Stop = values.Interrupt
	}
	for i := range n {
		if from.Null(i) {
			to.SetNull(i)
			continue
		}
		if from.Phys() == types.Bytes {
			if err := memory.Add(ParseCost(from.Len(i))); err != nil {
				return err
			}
		}
		if nested := as.Type.BaseType(); from.Type == types.JSONB && (nested.IsArray() || nested.Kind == types.Composite) {
			text = append(text[:0], Literal(as.Type, from.Bytes(i))...)
		} else if text, err = format.Text(text[:0], values, from, i); err != nil {
			return err
		}
		if err := format.ParseText(values, as.Type, as.Mod, string(text), to, i); err != nil {
			return err
		}
	}
	return nil
}

// whole is Convert between integers, if all fit.
func whole(from *vector.Vector, n int, to *vector.Vector, as Column) bool {
	value := reader(from)
	if value == nil || as.Type != types.Int2 && as.Type != types.Int4 && as.Type != types.Int8 {
		return false
	}
	for i := range n {
		if from.Null(i) {
			to.SetNull(i)
			continue
		}
		x := value(i)
		switch as.Type {
		case types.Int8:
			vector.Of[int64](to)[i] = x
		case types.Int4:
			if vector.Of[int32](to)[i] = int32(x); int64(int32(x)) != x {
				return false
			}
		default:
			if vector.Of[int16](to)[i] = int16(x); int64(int16(x)) != x {
				return false
			}
		}
	}
	return true
}

// reader reads integers, and is nil for all else.
func reader(v *vector.Vector) func(i int) int64 {
	switch v.Type {
	case types.Int2:
		return func(i int) int64 { return int64(vector.Of[int16](v)[i]) }
	case types.Int4:
		return func(i int) int64 { return int64(vector.Of[int32](v)[i]) }
	case types.Int8:
		return func(i int) int64 { return vector.Of[int64](v)[i] }
	}
	return nil
}
