package vector

import "datapunk/types/numeric"

// form is the encoding of a numeric vector.
type form uint8

const (
	decimals form = iota // numeric.Decimal, the layout that Of returns
	open                 // nothing is written yet: the first value decides
	scaled               // int64 values with a common scale
)

// Scaled returns a numeric vector's values as integers to be multiplied by 10^-scale, if it has that encoding. A column such as
// numeric(15,2) is read from disk in it, and sums and products keep it as long as they fit. Of converts the vector to decimals.
func (v *Vector) Scaled() (values []int64, scale int, ok bool) {
	return v.short, int(v.scale), v.form == scaled
}

// Number returns row i of a numeric vector. Unlike Of it does not change the encoding, so goroutines may call it concurrently.
func (v *Vector) Number(i int) numeric.Decimal {
	switch i = v.Index(i); v.form {
	case scaled:
		return numeric.FromScaled(v.short[i], int(v.scale))
	case open: // only nulls
		return numeric.Decimal{}
	}
	return Of[numeric.Decimal](v)[i]
}

// SetScaled makes row i of a numeric column the number value / 10^scale.
func (v *Vector) SetScaled(i int, value int64, scale int) {
	if v.form == scaled && scale == int(v.scale) {
		v.short[i] = value
	} else if values := v.Scale(scale); values != nil {
		values[i] = value
	} else {
		Of[numeric.Decimal](v)[i] = numeric.FromScaled(value, scale)
	}
}

// Scale selects the scaled encoding and returns the integers for the caller to write. It returns nil if the vector already has
// values in another encoding or scale.
func (v *Vector) Scale(scale int) []int64 {
	if v.form != open && (v.form != scaled || int(v.scale) != scale) {
		return nil
	}
	if len(v.short) < v.cap {
		v.short = make([]int64, v.cap)
	}
	v.form, v.scale = scaled, uint16(scale)
	return v.short
}

// widen turns the values into decimals.
func (v *Vector) widen() {
	if v.data == nil {
		v.data = allocate[numeric.Decimal](v.cap)
	}
	was := v.form
	v.form = decimals
	if was == scaled {
		values := Of[numeric.Decimal](v)
		for i, x := range v.short[:v.cap] {
			values[i] = numeric.FromScaled(x, int(v.scale))
		}
	}
}

// gatherNumbers is Gather for numeric columns; src stays as it is.
func (v *Vector) gatherNumbers(at int, src *Vector, rows []int32, mask int) {
	switch {
	case src.form == open: // only nulls
	case src.form == decimals:
		gather[numeric.Decimal](v, at, src, rows, mask)
		for k, d := range Of[numeric.Decimal](v)[at : at+len(rows)] {
			if n := d.HeapBytes(); n > 0 && !v.Nulls.Get(at+k) {
				v.heap.size += n
			}
		}
	case v.form == open || v.form == scaled && v.scale == src.scale:
		if v.form == open {
			v.Scale(int(src.scale))
		}
		gatherValues(v.short[at:], src.short, rows, mask)
	default:
		to := Of[numeric.Decimal](v)[at : at+len(rows)]
		for k, r := range rows {
			if r >= 0 {
				to[k] = numeric.FromScaled(src.short[int(r)&mask], int(src.scale))
			}
		}
	}
}

// growNumbers makes room for n values of a numeric column, keeping those there.
func (v *Vector) growNumbers(n int) {
	n = max(n, 2*v.cap)
	if v.form == decimals {
		old := Of[numeric.Decimal](v)
		v.data = allocate[numeric.Decimal](n)
		v.cap = n
		copy(Of[numeric.Decimal](v), old)
		return
	}
	v.data, v.cap = nil, n
	if v.form == scaled {
		v.short = append(make([]int64, 0, n), v.short...)[:n]
	}
}
