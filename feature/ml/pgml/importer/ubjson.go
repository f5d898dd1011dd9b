package importer

import (
	"encoding/json"
	"math"
	"strconv"

	"datapunk/feature/ml/pgml/model"
)

// standardJSON converts either of XGBoost's encodings: Universal Binary JSON, or JSON with NaN and Infinity.
func standardJSON(data []byte) ([]byte, error) {
	if !startsWith(data, "{L", "{l", "{I", "{i", "{U", "{#", "{$") {
		return replaceNonFinite(data), nil
	}
	u := ubjson{in: data}
	if u.value(u.marker(), 0); u.failed {
		return nil, model.Invalid("XGBoost UBJSON is truncated or malformed near byte %d", len(data)-len(u.in))
	}
	return u.out, nil
}

// appendFloat writes NaN, which XGBoost has in unused fields, as null, and an infinity as the largest real.
func appendFloat(out []byte, x float64, bits int) []byte {
	if math.IsNaN(x) {
		return append(out, "null"...)
	}
	return strconv.AppendFloat(out, max(min(x, math.MaxFloat32), -math.MaxFloat32), 'g', -1, bits)
}

func replaceNonFinite(text []byte) []byte {
	out, quoted := make([]byte, 0, len(text)), false
	for len(text) > 0 {
		switch c := text[0]; {
		case c == '\\' && len(text) > 1:
			out, text = append(out, text[:2]...), text[2:]
		case c == 'N' && !quoted && startsWith(text, "NaN"):
			out, text = appendFloat(out, math.NaN(), 32), text[len("NaN"):]
		case c == 'I' && !quoted && startsWith(text, "Infinity"):
			out, text = appendFloat(out, math.Inf(1), 32), text[len("Infinity"):]
		default:
			out, text, quoted = append(out, c), text[1:], quoted != (c == '"')
		}
	}
	return out
}

// ubjson transcodes Universal Binary JSON to JSON.
type ubjson struct {
	in, out []byte
	failed  bool
}

const maxNesting = 32

func (u *ubjson) take(n int64) (taken []byte) {
	if u.failed = u.failed || n < 0 || n > int64(len(u.in)); !u.failed {
		taken, u.in = u.in[:n], u.in[n:]
	}
	return taken
}

func (u *ubjson) bigEndian(size int64) (x uint64) {
	for _, b := range u.take(size) {
		x = x<<8 | uint64(b)
	}
	return x
}

func (u *ubjson) marker() byte { return byte(u.bigEndian(1)) }

func (u *ubjson) accept(marker byte) bool {
	return len(u.in) > 0 && u.in[0] == marker && u.take(1) != nil
}

func (u *ubjson) integer(marker byte) int64 {
	switch marker {
	case 'U':
		return int64(u.bigEndian(1))
	case 'i':
		return int64(int8(u.bigEndian(1)))
	case 'I':
		return int64(int16(u.bigEndian(2)))
	case 'l':
		return int64(int32(u.bigEndian(4)))
	case 'L':
		return int64(u.bigEndian(8))
	}
	u.failed = true
	return 0
}

func (u *ubjson) value(marker byte, depth int) {
	switch marker {
	case 'Z':
		u.out = append(u.out, "null"...)
	case 'T', 'F':
		u.out = strconv.AppendBool(u.out, marker == 'T')
	case 'd':
		u.out = appendFloat(u.out, float64(math.Float32frombits(uint32(u.bigEndian(4)))), 32)
	case 'D':
		u.out = appendFloat(u.out, math.Float64frombits(u.bigEndian(8)), 64)
	case 'S':
		quoted, _ := json.Marshal(string(u.take(u.integer(u.marker())))) // a string cannot fail
		u.out = append(u.out, quoted...)
	case '[':
		u.container('[', ']', depth+1)
	case '{':
		u.container('{', '}', depth+1)
	default:
		u.out = strconv.AppendInt(u.out, u.integer(marker), 10)
	}
}

func (u *ubjson) container(open, end byte, depth int) {
	element, count := byte(0), int64(-1)
	if u.accept('$') {
		element = u.marker()
	}
	if u.accept('#') {
		count = u.integer(u.marker())
	}
	// Elements that take no bytes would let a short file expand without limit.
	u.failed = u.failed || depth > maxNesting || element == 'Z' || element == 'T' || element == 'F'
	u.out = append(u.out, open)
	for i := int64(0); !u.failed && (i < count || count < 0 && !u.accept(end)); i++ {
		if i > 0 {
			u.out = append(u.out, ',')
		}
		if open == '{' {
			u.value('S', depth)
			u.out = append(u.out, ':')
		}
		if element != 0 {
			u.value(element, depth)
		} else {
			u.value(u.marker(), depth)
		}
	}
	u.out = append(u.out, end)
}
