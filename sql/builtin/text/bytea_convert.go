package text

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
)

// byteaConversions adds checksums, reverse, and the casts between integers and bytea.
func byteaConversions(t function.Table) {
	t["crc32(bytea)"] = function.Map1(func(b []byte) int64 { return int64(crc32.ChecksumIEEE(b)) })
	t["crc32c(bytea)"] = function.Map1(func(b []byte) int64 { return int64(crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))) })
	t["reverse(bytea)"] = function.Map1(func(b []byte) []byte {
		b = slices.Clone(b)
		slices.Reverse(b)
		return b
	})
	t["bytea(int2)"], t["int2(bytea)"] = integerCasts[int16](2, "smallint")
	t["bytea(int4)"], t["int4(bytea)"] = integerCasts[int32](4, "integer")
	t["bytea(int8)"], t["int8(bytea)"] = integerCasts[int64](8, "bigint")
}

// integerCasts converts to and from big-endian two's complement. Short input is padded with leading zeros.
func integerCasts[T int16 | int32 | int64](size int, name string) (toBytea, fromBytea function.Impl) {
	toBytea = function.Map1(func(n T) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n))[8-size:] })
	return toBytea, function.Map1E(func(b []byte) (n T, err error) {
		if len(b) > size {
			return 0, loop.RangeError(name)
		}
		for _, c := range b {
			n = n<<8 | T(c)
		}
		return n, nil
	})
}
