package text

import (
	"encoding/binary"
	"unsafe"
)

// These functions process eight bytes at a time.

const everyByte, highBits = 0x0101010101010101, 0x8080808080808080

// isASCII reports whether characters are bytes.
func isASCII(s string) bool {
	b, all := unsafe.Slice(unsafe.StringData(s), len(s)), uint64(0)
	for ; len(b) >= 8; b = b[8:] {
		all |= binary.LittleEndian.Uint64(b)
	}
	for _, c := range b {
		all |= uint64(c)
	}
	return all&highBits == 0
}

// flipCase changes the case of the 26 letters from first on in an ASCII text. The result uses the memory of buffer.
func flipCase(buffer []byte, s string, first uint64) []byte {
	buffer = append(append(buffer[:0], s...), 0, 0, 0, 0, 0, 0, 0)
	for b := buffer; len(b) >= 8; b = b[8:] {
		word := binary.LittleEndian.Uint64(b)
		letters := (word + (0x80-first)*everyByte) &^ (word + (0x80-first-26)*everyByte) & highBits
		binary.LittleEndian.PutUint64(b, word^letters>>2)
	}
	return buffer[:len(s)]
}
