package mysqltype

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"datapunk/internal/pgerr"
)

// AppendInput appends a value in the input syntax of the Postgres type. raw is what the server sends for the bare column to a client in
// UTF-8 and UTC. The caller deals with zero dates and NUL characters.
func (t *Type) AppendInput(dst, raw []byte) ([]byte, error) {
	switch {
	case t.Kind == Binary:
		return hex.AppendEncode(append(dst, `\x`...), raw), nil
	case t.Kind == Bit:
		return fmt.Appendf(dst, "%0*b", t.Length, Bits(raw)), nil
	case t.Kind == Spatial:
		return appendGeometry(dst, raw)
	case t.Name == "timestamp":
		return append(append(dst, raw...), "+00"...), nil
	case t.Name == "float":
		f, err := strconv.ParseFloat(string(raw), 32)
		return strconv.AppendFloat(dst, f, 'g', -1, 32), err
	}
	return append(dst, raw...), nil
}

// Bits returns the number that a Bit value stands for.
func Bits(raw []byte) (n uint64) {
	for _, b := range raw {
		n = n<<8 | uint64(b)
	}
	return n
}

var encodings = map[string]encoding.Encoding{"latin1": charmap.Windows1252, "latin2": charmap.ISO8859_2, "latin5": charmap.ISO8859_9,
	"latin7": charmap.ISO8859_13, "cp1250": charmap.Windows1250, "cp1251": charmap.Windows1251, "cp1256": charmap.Windows1256,
	"cp1257": charmap.Windows1257, "cp850": charmap.CodePage850, "cp852": charmap.CodePage852, "koi8r": charmap.KOI8R,
	"gbk": simplifiedchinese.GBK, "euckr": korean.EUCKR, "ucs2": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	"utf16": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), "utf16le": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	"utf32": utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)}

// ToUTF8 converts text from a character set. The result may be raw itself.
func ToUTF8(charset string, raw []byte) ([]byte, error) {
	switch charset {
	case "", "utf8", "utf8mb3", "utf8mb4", "ascii":
		return raw, nil
	}
	switch e := encodings[charset].(type) {
	case nil:
		return nil, pgerr.Unsupported("the MySQL character set " + charset)
	case *charmap.Charmap:
		out := make([]byte, 0, len(raw))
		for _, b := range raw {
			r := e.DecodeByte(b)
			if r == utf8.RuneError && charset == "latin1" { // latin1 has control characters in the gaps of its code page
				r = rune(b)
			} else if r == utf8.RuneError {
				r = '?'
			}
			out = utf8.AppendRune(out, r)
		}
		return out, nil
	default:
		return e.NewDecoder().Bytes(raw)
	}
}
