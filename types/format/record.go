package format

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

func badRecord(text, detail string) error {
	return pgerr.Newf(pgerr.InvalidTextRepresentation, "malformed record literal: \"%s\"", text).WithDetail("%s", detail)
}

func parseRecord(ctx *Context, t *types.Type, text string, out *vector.Vector, i int) error {
	cols := make([]*vector.Vector, len(t.Fields))
	for k, f := range t.Fields {
		cols[k] = vector.New(f.Type, 1)
	}
	places, s := fieldPlaces(ctx, t, trimLeft(text))
	if !strings.HasPrefix(s, "(") {
		return badRecord(text, "Missing left parenthesis.")
	}
	s = s[1:]
	count := len(t.Fields)
	if places != nil {
		count = len(places)
		for k := range cols {
			if !slices.Contains(places, k) { // the column was added later
				cols[k].SetNull(0)
			}
		}
	}
	for n := range count {
		if n > 0 {
			if !strings.HasPrefix(s, ",") {
				return badRecord(text, "Too few columns.")
			}
			s = s[1:]
		}
		null := s != "" && (s[0] == ',' || s[0] == ')')
		value, rest, ok := recordField(s, ",)")
		if !ok {
			return badRecord(text, "Unexpected end of input.")
		}
		s = rest
		k := n
		if places != nil {
			k = places[n]
		}
		var err error
		switch {
		case k < 0:
		case null:
			err = SetNull(ctx, t.Fields[k].Type, cols[k], 0)
		default:
			err = ParseText(ctx, t.Fields[k].Type, t.Fields[k].Mod, value, cols[k], 0)
		}
		if err != nil {
			return err
		}
	}
	if !strings.HasPrefix(s, ")") {
		return badRecord(text, "Too many columns.")
	}
	if trimSpace(s[1:]) != "" {
		return badRecord(text, "Junk after right parenthesis.")
	}
	out.SetBytes(i, record.Append(nil, cols, 0))
	return nil
}

// appendNumbers writes the numbers of a type's columns (see Context.Positions).
func appendNumbers(dst []byte, t *types.Type) []byte {
	for _, f := range t.Fields {
		dst = append(strconv.AppendInt(dst, int64(f.Number), 10), '.')
	}
	return dst
}

// fieldPlaces parses those column numbers, if the text has them, and returns each one's current field index, or -1 if it was
// dropped.
func fieldPlaces(ctx *Context, t *types.Type, text string) (places []int, rest string) {
	for ctx.Positions {
		digits, after, _ := strings.Cut(text, ".")
		number, err := strconv.Atoi(digits)
		if err != nil {
			break
		}
		places, text = append(places, slices.IndexFunc(t.Fields, func(f types.Field) bool { return int(f.Number) == number })), after
	}
	return places, text
}

// laterFields rearranges the fields of a row of t for a later version of that type. An added field is nil.
func laterFields(fields []*vector.Vector, t, later *types.Type) []*vector.Vector {
	out := make([]*vector.Vector, len(later.Fields))
	for k, now := range later.Fields {
		if at := slices.IndexFunc(t.Fields, func(f types.Field) bool { return f.Number == now.Number }); at >= 0 {
			out[k] = fields[at]
		}
	}
	return out
}

// recordField reads up to one of the characters that end a field.
func recordField(s, ends string) (value, rest string, ok bool) {
	var b []byte
	quotes := false
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case c == '\\':
			if i++; i >= len(s) {
				return "", "", false
			}
			b = append(b, s[i])
		case c == '"' && !quotes:
			quotes = true
		case c == '"' && i+1 < len(s) && s[i+1] == '"':
			b = append(b, '"')
			i++
		case c == '"':
			quotes = false
		case !quotes && strings.IndexByte(ends, c) >= 0:
			return string(b), s[i:], true
		default:
			b = append(b, c)
		}
	}
	return "", "", false
}

func appendRecord(dst []byte, ctx *Context, fields []*vector.Vector) []byte {
	dst = append(dst, '(')
	for k, f := range fields {
		if k > 0 {
			dst = append(dst, ',')
		}
		if f == nil || f.Null(0) {
			continue
		}
		start := len(dst)
		dst = AppendText(dst, ctx, f, 0)
		need, escapes := len(dst) == start, 0
		for _, c := range dst[start:] {
			switch {
			case c == '"' || c == '\\':
				escapes++
				need = true
			case c == '(' || c == ')' || c == ',' || isSpace(c):
				need = true
			}
		}
		if need {
			dst = insertQuotes(dst, ctx, start, escapes, '"', '\\')
		}
	}
	return append(dst, ')')
}
