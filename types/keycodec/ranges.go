package keycodec

import (
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/ranges"
)

// boundColumn returns the encoding of a range's bound. An infinite bound is a null, which sorts first for a lower bound and
// last for an upper one.
func boundColumn(t *types.Type, lower bool) Column {
	return Column{Type: t.Subtype, Collation: t.SubOrder, NullsFirst: lower}
}

// appendRanges appends a range or a multirange.
func appendRanges(dst []byte, t *types.Type, b []byte) []byte {
	list, err := kernel.Ranges(t).List(t, b)
	if err != nil {
		return append(dst, 0)
	}
	if t.Kind == types.Range {
		return appendRange(dst, t, list[0])
	}
	for _, r := range list {
		dst = appendRange(append(dst, 1), t, r)
	}
	return append(dst, 0)
}

func appendRange(dst []byte, t *types.Type, r ranges.Range) []byte {
	if r.Empty {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	for _, b := range []ranges.Bound{r.Lower, r.Upper} {
		c := boundColumn(t, b.Lower)
		if b.Value == nil {
			dst = AppendNull(dst, c)
			continue
		}
		// Next to the value a range begins or ends: [1 before (1, and 1) before 1].
		if dst = Append(dst, c, b.Value, b.Row); b.Inclusive == b.Lower {
			dst = append(dst, 0)
		} else {
			dst = append(dst, 1)
		}
	}
	return dst
}

// skipRanges skips a value that appendRanges encoded.
func skipRanges(b []byte, t *types.Type) (rest []byte, ok bool) {
	if t.Kind == types.Range {
		return skipRange(b, t)
	}
	for len(b) > 0 && b[0] == 1 {
		if b, ok = skipRange(b[1:], t); !ok {
			return nil, false
		}
	}
	if len(b) == 0 {
		return nil, false
	}
	return b[1:], true
}

func skipRange(b []byte, t *types.Type) (rest []byte, ok bool) {
	if len(b) == 0 {
		return nil, false
	}
	if b[0] == 0 {
		return b[1:], true
	}
	b = b[1:]
	for _, lower := range []bool{true, false} {
		if len(b) == 0 {
			return nil, false
		}
		infinite := b[0] != present
		if b, ok = Skip(b, boundColumn(t, lower)); !ok {
			return nil, false
		}
		if !infinite {
			if len(b) == 0 {
				return nil, false
			}
			b = b[1:]
		}
	}
	return b, true
}
