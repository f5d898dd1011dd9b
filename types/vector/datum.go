package vector

import (
	"encoding/binary"
	"math"
	"slices"

	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
)

// AppendDatum appends the self-delimiting bytes of row i, which must not be
// null: the form in which arrays, records, plans and spilled runs hold a value.
// Fixed-width values are little-endian; bytes have a uvarint length in front.
func AppendDatum(dst []byte, v *Vector, i int) []byte {
	i = v.Index(i)
	switch v.phys {
	case types.Bool:
		if Of[bool](v)[i] {
			return append(dst, 1)
		}
		return append(dst, 0)
	case types.Int16:
		return binary.LittleEndian.AppendUint16(dst, uint16(Of[int16](v)[i]))
	case types.Int32:
		return binary.LittleEndian.AppendUint32(dst, uint32(Of[int32](v)[i]))
	case types.Int64:
		return binary.LittleEndian.AppendUint64(dst, uint64(Of[int64](v)[i]))
	case types.Float32:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(Of[float32](v)[i]))
	case types.Float64:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(Of[float64](v)[i]))
	case types.Numeric:
		return v.Number(i).AppendStorage(dst)
	case types.Interval:
		x := Of[datetime.Interval](v)[i]
		dst = binary.LittleEndian.AppendUint64(dst, uint64(x.Micros))
		dst = binary.LittleEndian.AppendUint32(dst, uint32(x.Days))
		return binary.LittleEndian.AppendUint32(dst, uint32(x.Months))
	case types.TimeTZ:
		x := Of[datetime.TimeTZ](v)[i]
		dst = binary.LittleEndian.AppendUint64(dst, uint64(x.Micros))
		return binary.LittleEndian.AppendUint32(dst, uint32(x.Zone))
	case types.Bytes:
		return AppendBytesDatum(dst, v.Bytes(i))
	}
	return dst
}

// AppendBytesDatum is AppendDatum for a string.
func AppendBytesDatum(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// DecodeDatum reads into row i what AppendDatum wrote and returns the rest, or
// false if the bytes are cut short. Bytes are copied.
func (v *Vector) DecodeDatum(i int, src []byte) (rest []byte, ok bool) {
	width := v.phys.Width()
	if len(src) < width {
		return nil, false
	}
	switch v.phys {
	case types.Bool:
		Of[bool](v)[i] = src[0] != 0
	case types.Int16:
		Of[int16](v)[i] = int16(binary.LittleEndian.Uint16(src))
	case types.Int32, types.Float32:
		Of[int32](v)[i] = int32(binary.LittleEndian.Uint32(src))
	case types.Int64, types.Float64:
		Of[int64](v)[i] = int64(binary.LittleEndian.Uint64(src))
	case types.Numeric:
		d, n, err := numeric.DecodeStorage(src)
		if err != nil {
			return nil, false
		}
		Of[numeric.Decimal](v)[i], width = d, n
	case types.Interval:
		Of[datetime.Interval](v)[i] = DecodeInterval([16]byte(src))
	case types.TimeTZ:
		Of[datetime.TimeTZ](v)[i] = datetime.TimeTZ{Micros: int64(binary.LittleEndian.Uint64(src)),
			Zone: int32(binary.LittleEndian.Uint32(src[8:]))}
	case types.Bytes:
		length, n := binary.Uvarint(src)
		if n <= 0 || uint64(len(src)-n) < length {
			return nil, false
		}
		v.SetBytes(i, src[n:n+int(length)])
		width = n + int(length)
	}
	return src[width:], true
}

// DecodeInterval reads the datum of an interval.
func DecodeInterval(b [16]byte) datetime.Interval {
	return datetime.Interval{Micros: int64(binary.LittleEndian.Uint64(b[:])),
		Days: int32(binary.LittleEndian.Uint32(b[8:])), Months: int32(binary.LittleEndian.Uint32(b[12:]))}
}

// DatumLen returns the length of the datum at the start of src, or -1 if it is truncated.
func DatumLen(phys types.Phys, src []byte) int {
	width := phys.Width()
	switch phys {
	case types.Numeric:
		_, n, err := numeric.DecodeStorage(src)
		if err != nil {
			return -1
		}
		return n
	case types.Bytes:
		length, n := binary.Uvarint(src)
		if n <= 0 || uint64(len(src)-n) < length {
			return -1
		}
		return n + int(length)
	}
	if len(src) < width {
		return -1
	}
	return width
}

// AppendDatums appends rows 0 to n-1, none of which is null.
func AppendDatums(dst []byte, v *Vector, n int) []byte {
	switch v.phys {
	case types.Int32, types.Float32:
		dst = slices.Grow(dst, 4*n)
		for _, x := range Of[uint32](v)[:n] {
			dst = binary.LittleEndian.AppendUint32(dst, x)
		}
	case types.Int64, types.Float64:
		dst = slices.Grow(dst, 8*n)
		for _, x := range Of[uint64](v)[:n] {
			dst = binary.LittleEndian.AppendUint64(dst, x)
		}
	default:
		for i := range n {
			dst = AppendDatum(dst, v, i)
		}
	}
	return dst
}

// DecodeDatums reads what AppendDatums wrote, as DecodeDatum does.
func (v *Vector) DecodeDatums(n int, src []byte) (rest []byte, ok bool) {
	switch width := v.phys.Width(); v.phys {
	case types.Int32, types.Float32:
		if len(src)/width < n {
			return nil, false
		}
		for i := range Of[uint32](v)[:n] {
			Of[uint32](v)[i] = binary.LittleEndian.Uint32(src[width*i:])
		}
		return src[width*n:], true
	case types.Int64, types.Float64:
		if len(src)/width < n {
			return nil, false
		}
		for i := range Of[uint64](v)[:n] {
			Of[uint64](v)[i] = binary.LittleEndian.Uint64(src[width*i:])
		}
		return src[width*n:], true
	}
	for i := range n {
		if src, ok = v.DecodeDatum(i, src); !ok {
			return nil, false
		}
	}
	return src, true
}
