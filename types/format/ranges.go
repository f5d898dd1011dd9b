package format

import (
	"encoding/binary"
	"strings"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/ranges"
	"datapunk/types/vector"
)

func badRange(what, text, detail string) error {
	return pgerr.Newf(pgerr.InvalidTextRepresentation, "malformed %s literal: \"%s\"", what, text).WithDetail("%s", detail)
}

const emptyRange = "empty"

func hasEmpty(s string) bool {
	return len(s) >= len(emptyRange) && strings.EqualFold(s[:len(emptyRange)], emptyRange)
}

func parseRange(ctx *Context, t *types.Type, text string, out *vector.Vector, i int) error {
	k := kernel.Ranges(t)
	r, err := readRange(ctx, k, text)
	if err == nil {
		out.SetBytes(i, k.Append(nil, r))
	}
	return err
}

func readRange(ctx *Context, k *ranges.Kind, text string) (r ranges.Range, err error) {
	bad := func(detail string) (ranges.Range, error) { return r, badRange("range", text, detail) }
	s := trimLeft(text)
	if hasEmpty(s) {
		if trimSpace(s[len(emptyRange):]) != "" {
			return bad("Junk after \"empty\" key word.")
		}
		return ranges.Range{Empty: true}, nil
	}
	if s == "" || s[0] != '[' && s[0] != '(' {
		return bad("Missing left parenthesis or bracket.")
	}
	r.Lower.Inclusive = s[0] == '['
	var texts [2]string
	var given [2]bool
	for e, ends := range []string{",", ")]"} {
		if s = s[1:]; s != "" && strings.IndexByte(ends, s[0]) >= 0 {
			continue
		}
		var ok bool
		if texts[e], s, ok = recordField(s, ",)]"); !ok {
			return bad("Unexpected end of input.")
		}
		given[e] = true
		if strings.IndexByte(ends, s[0]) < 0 {
			return bad([]string{"Missing comma after lower bound.", "Too many commas."}[e])
		}
	}
	r.Upper.Inclusive = s[0] == ']'
	if trimSpace(s[1:]) != "" {
		return bad("Junk after right parenthesis or bracket.")
	}
	for e, b := range []*ranges.Bound{&r.Lower, &r.Upper} {
		if !given[e] {
			continue
		}
		b.Value = vector.New(k.Subtype, 1)
		if err := ParseText(ctx, k.Subtype, -1, texts[e], b.Value, 0); err != nil {
			return r, err
		}
	}
	return k.Make(r.Lower, r.Upper)
}

func parseMultirange(ctx *Context, t *types.Type, text string, out *vector.Vector, i int) error {
	const bytesPerBound = 64
	if err := budget.Check(bytesPerBound * int64(strings.Count(text, ","))); err != nil {
		return err
	}
	bad := func(detail string) error { return badRange("multirange", text, detail) }
	k := kernel.Ranges(t)
	s := trimLeft(text)
	if !strings.HasPrefix(s, "{") {
		return bad("Missing left brace.")
	}
	s = trimLeft(s[1:])
	var list []ranges.Range
	for first := true; !first || !strings.HasPrefix(s, "}"); first = false {
		switch {
		case s == "":
			return bad("Unexpected end of input.")
		case hasEmpty(s):
			s = s[len(emptyRange):]
		case s[0] == '[' || s[0] == '(':
			end := rangeEnd(s)
			if end < 0 {
				return bad("Unexpected end of input.")
			}
			r, err := readRange(ctx, k, s[:end])
			if err != nil {
				return err
			}
			list, s = append(list, r), s[end:]
		default:
			return bad("Expected range start.")
		}
		if s = trimLeft(s); s == "" {
			return bad("Unexpected end of input.")
		}
		if s[0] == '}' {
			break
		}
		if s[0] != ',' {
			return bad("Expected comma or end of multirange.")
		}
		s = trimLeft(s[1:])
	}
	if trimSpace(s[1:]) != "" {
		return bad("Junk after closing right brace.")
	}
	out.SetBytes(i, k.AppendMulti(nil, k.Normal(list)))
	return nil
}

// rangeEnd is where the range ends with which s begins, or -1.
func rangeEnd(s string) int {
	quotes := false
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '\\':
			i++
		case c == '"':
			quotes = !quotes
		case !quotes && (c == ']' || c == ')'):
			return i + 1
		}
	}
	return -1
}

func appendRanges(dst []byte, ctx *Context, t *types.Type, b []byte) []byte {
	list, err := kernel.Ranges(t).List(t, b)
	if err != nil {
		return dst
	}
	if t.Kind == types.Range {
		return appendRange(dst, ctx, list[0])
	}
	dst = append(dst, '{')
	for i, r := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendRange(dst, ctx, r)
	}
	return append(dst, '}')
}

func appendRange(dst []byte, ctx *Context, r ranges.Range) []byte {
	if r.Empty {
		return append(dst, emptyRange...)
	}
	flags := r.Flags()
	if flags&ranges.LowerInclusive != 0 {
		dst = append(dst, '[')
	} else {
		dst = append(dst, '(')
	}
	dst = append(appendBound(dst, ctx, r.Lower), ',')
	dst = appendBound(dst, ctx, r.Upper)
	if flags&ranges.UpperInclusive != 0 {
		return append(dst, ']')
	}
	return append(dst, ')')
}

func appendBound(dst []byte, ctx *Context, b ranges.Bound) []byte {
	if b.Value == nil {
		return dst
	}
	start := len(dst)
	dst = AppendText(dst, ctx, b.Value, b.Row)
	need, escapes := len(dst) == start, 0
	for _, c := range dst[start:] {
		switch {
		case c == '"' || c == '\\':
			escapes++
			need = true
		case strings.IndexByte("()[],", c) >= 0 || isSpace(c):
			need = true
		}
	}
	if need {
		dst = insertQuotes(dst, ctx, start, escapes, '"', '\\')
	}
	return dst
}

func appendBinaryRanges(dst []byte, ctx *Context, t *types.Type, b []byte) ([]byte, error) {
	list, err := kernel.Ranges(t).List(t, b)
	if err != nil {
		return nil, err
	}
	if t.Kind == types.Range {
		return appendBinaryRange(dst, ctx, list[0])
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(list)))
	for _, r := range list {
		at := len(dst)
		if dst, err = appendBinaryRange(append(dst, 0, 0, 0, 0), ctx, r); err != nil {
			return nil, err
		}
		binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	}
	return dst, nil
}

func appendBinaryRange(dst []byte, ctx *Context, r ranges.Range) ([]byte, error) {
	dst = append(dst, r.Flags())
	for _, b := range []ranges.Bound{r.Lower, r.Upper} {
		if b.Value != nil && !r.Empty {
			var err error
			if dst, err = appendSized(dst, ctx, b.Value, b.Row); err != nil {
				return nil, err
			}
		}
	}
	return dst, nil
}

func parseBinaryRanges(ctx *Context, t *types.Type, m *message, out *vector.Vector, i int) error {
	k := kernel.Ranges(t)
	if t.Kind == types.Range {
		r, err := readBinaryRange(ctx, k, m)
		if err == nil {
			out.SetBytes(i, k.Append(nil, r))
		}
		return err
	}
	count := m.u32()
	var list []ranges.Range
	for n := uint32(0); n < count && !m.short; n++ {
		part := message{b: m.take(int(int32(m.u32())))}
		if m.short {
			break
		}
		r, err := readBinaryRange(ctx, k, &part)
		if err != nil {
			return err
		}
		list = append(list, r)
	}
	if err := m.end(); err != nil {
		return err
	}
	out.SetBytes(i, k.AppendMulti(nil, k.Normal(list)))
	return nil
}

func readBinaryRange(ctx *Context, k *ranges.Kind, m *message) (ranges.Range, error) {
	flags := m.take(1)[0]
	r := ranges.Range{Lower: ranges.Bound{Inclusive: flags&ranges.LowerInclusive != 0}, Upper: ranges.Bound{Inclusive: flags&ranges.UpperInclusive != 0}}
	for e, b := range []*ranges.Bound{&r.Lower, &r.Upper} {
		if flags&[]byte{ranges.Empty | ranges.LowerInfinite, ranges.Empty | ranges.UpperInfinite}[e] != 0 {
			continue
		}
		data := m.take(int(int32(m.u32())))
		if m.short {
			break
		}
		b.Value = vector.New(k.Subtype, 1)
		if err := ParseBinary(ctx, k.Subtype, -1, data, b.Value, 0); err != nil {
			return r, err
		}
	}
	if err := m.end(); err != nil {
		return r, err
	}
	if flags&ranges.Empty != 0 {
		return ranges.Range{Empty: true}, nil
	}
	return k.Make(r.Lower, r.Upper)
}
