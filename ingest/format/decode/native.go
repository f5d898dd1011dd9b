package decode

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

// LittleEndian reports whether numbers lie in memory as they do in Parquet and Arrow files.
const LittleEndian = !cpu.IsBigEndian

// NativeBytes returns the memory of a slice of numbers, without copying it.
func NativeBytes[T int16 | int32 | int64 | uint32 | uint64 | float32 | float64](numbers []T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(numbers))), len(numbers)*int(unsafe.Sizeof(numbers[0])))
}
