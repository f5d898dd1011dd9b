// Package bom applies a byte order mark: it removes the mark, and converts UTF-16 to UTF-8. Text without a mark stays as it is, even if
// it is not valid.
package bom

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader decodes a stream.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Decode decodes text in memory.
func Decode[T string | []byte](text T) T {
	if len(text) == 0 || text[0] < 0xef { // saves the copy: no mark begins so
		return text
	}
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), []byte(text)) // invalid UTF-16 is replaced, and no error
	return T(decoded)
}
