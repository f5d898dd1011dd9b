package text

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/format"
)

func formatInt(n int64) string { return strconv.FormatInt(n, 10) }

// maxText is the longest value PostgreSQL allocates, in bytes.
const maxText = 1<<30 - 1

func tooLong() error {
	return pgerr.New(pgerr.ProgramLimitExceeded, "requested length too large")
}

// length counts characters.
func length(s string) int32 {
	if isASCII(s) {
		return int32(len(s))
	}
	return int32(utf8.RuneCountInString(s))
}

// substring takes count characters from the 1-based start; count below 0 with
// limited is an error.
func substring(s string, start, count int32, limited bool) (string, error) {
	from, to := int64(start), int64(math.MaxInt32)
	if limited {
		if to = from + int64(count); count < 0 && to < from {
			return "", pgerr.New(pgerr.SubstringError, "negative substring length not allowed")
		}
	}
	if from < 1 {
		from = 1
	}
	if to <= from {
		return "", nil
	}
	low := format.Offset(s, int(from-1))
	return s[low : low+format.Offset(s[low:], int(min(to-from, math.MaxInt32)))], nil
}

func overlay(s, with string, start, count int32) (string, error) {
	if start <= 0 {
		return "", pgerr.New(pgerr.SubstringError, "negative substring length not allowed")
	}
	end := int64(start) + int64(count)
	if end > math.MaxInt32 || end < math.MinInt32 {
		return "", pgerr.New(pgerr.NumericValueOutOfRange, "integer out of range")
	}
	head, err := substring(s, 1, start-1, true)
	if err != nil {
		return "", err
	}
	tail, err := substring(s, int32(end), 0, false)
	return head + with + tail, err
}

func position(s, sub string) int32 {
	i := strings.Index(s, sub)
	if i < 0 {
		return 0
	}
	return length(s[:i]) + 1
}

func repeat(c *function.Call, s string, n int32) (string, error) {
	if n <= 0 || s == "" {
		return "", nil
	}
	if int64(len(s))*int64(n) > maxText-4 {
		return "", tooLong()
	}
	if err := c.Reserve(2 * int64(len(s)) * int64(n)); err != nil {
		return "", err
	}
	return strings.Repeat(s, int(n)), nil
}

func left(s string, n int32) string {
	if n < 0 {
		n += length(s)
	}
	return s[:format.Offset(s, int(n))]
}

func right(s string, n int32) string {
	if n < 0 {
		n = -n
	} else {
		n = length(s) - n
	}
	return s[format.Offset(s, int(n)):]
}

func reverse(s string) string {
	if isASCII(s) {
		b := []byte(s)
		slices.Reverse(b)
		return string(b)
	}
	b := make([]byte, len(s))
	at := len(s)
	for i := 0; i < len(s); {
		n := 1
		if s[i] >= utf8.RuneSelf {
			_, n = utf8.DecodeRuneInString(s[i:])
		}
		at -= n
		copy(b[at:], s[i:i+n])
		i += n
	}
	return string(b)
}

// pad fills s up to n characters, at its left or right.
func pad(c *function.Call, s string, n int32, fill string, atLeft bool) (string, error) {
	n = max(n, 0)
	have := length(s)
	if have >= n {
		return s[:format.Offset(s, int(n))], nil
	}
	if fill == "" {
		return s, nil
	}
	need := int(n - have)
	if int64(need)*4+int64(len(s)) > maxText {
		return "", tooLong()
	}
	size := len(s) + (need/int(length(fill))+1)*len(fill)
	if err := c.Reserve(2 * int64(size)); err != nil {
		return "", err
	}
	var b strings.Builder
	b.Grow(size)
	if !atLeft {
		b.WriteString(s)
	}
	for unit := int(length(fill)); need >= unit; need -= unit {
		b.WriteString(fill)
	}
	b.WriteString(fill[:format.Offset(fill, need)])
	if atLeft {
		b.WriteString(s)
	}
	return b.String(), nil
}

func translate(s, from, to string) string {
	if from == "" {
		return s
	}
	target := []rune(to)
	table := map[rune]rune{}
	for i, r := range []rune(from) {
		if _, twice := table[r]; twice {
			continue
		}
		if i < len(target) {
			table[r] = target[i]
		} else {
			table[r] = -1
		}
	}
	return strings.Map(func(r rune) rune {
		if out, ok := table[r]; ok {
			return out
		}
		return r
	}, s)
}

func replace(c *function.Call, s, from, to string) (string, error) {
	if from == "" {
		return s, nil
	}
	if more := len(to) - len(from); more > 0 && int64(len(s))*int64(len(to)) > budget.Large {
		if err := c.Reserve(2 * int64(more) * int64(strings.Count(s, from))); err != nil {
			return "", err
		}
	}
	return strings.ReplaceAll(s, from, to), nil
}

func ascii(s string) int32 {
	if s == "" {
		return 0
	}
	r, _ := utf8.DecodeRuneInString(s)
	return r
}

func chr(n int32) (string, error) {
	switch {
	case n < 0:
		return "", pgerr.New(pgerr.InvalidParameterValue, "character number must be positive")
	case n == 0:
		return "", pgerr.New(pgerr.ProgramLimitExceeded, "null character not permitted")
	case n > unicode.MaxRune:
		return "", pgerr.Newf(pgerr.ProgramLimitExceeded, "requested character too large for encoding: %d", n)
	case n >= 0xD800 && n < 0xE000:
		return "", pgerr.Newf(pgerr.ProgramLimitExceeded, "requested character not valid for encoding: %d", n)
	}
	return string(rune(n)), nil
}

func splitPart(s, sep string, n int32) (string, error) {
	if n == 0 {
		return "", pgerr.New(pgerr.InvalidParameterValue, "field position must not be zero")
	}
	if s == "" {
		return "", nil
	}
	if sep == "" {
		if n == 1 || n == -1 {
			return s, nil
		}
		return "", nil
	}
	if n < 0 {
		return nthPart(strings.Split(s, sep), n), nil
	}
	for part := range strings.SplitSeq(s, sep) {
		if n--; n == 0 {
			return part, nil
		}
	}
	return "", nil
}

// nthPart counts from 1, or from the end if n is negative.
func nthPart(parts []string, n int32) string {
	at := int(n) - 1
	if n < 0 {
		at = len(parts) + int(n)
	}
	if at < 0 || at >= len(parts) {
		return ""
	}
	return parts[at]
}

func strings_(t function.Table) {
	t["textlen"] = function.Map1(length)
	t["bpcharlen"] = function.Map1(func(s string) int32 { return length(strings.TrimRight(s, " ")) })
	t["textoctetlen"] = function.Map1(func(s string) int32 { return int32(len(s)) })
	t["bpcharoctetlen"], t["byteaoctetlen"] = t["textoctetlen"], t["textoctetlen"]
	t["bit_length(text)"] = function.Map1(func(s string) int32 { return int32(8 * len(s)) })
	t["bit_length(bytea)"] = t["bit_length(text)"]
	t["text_substr"] = function.Map3E(func(s string, from, n int32) (string, error) { return substring(s, from, n, true) })
	t["text_substr_no_len"] = function.Map2E(func(s string, from int32) (string, error) { return substring(s, from, 0, false) })
	t["textoverlay"] = function.Map4C(func(_ *function.Call, s, with string, from, n int32) (string, error) {
		return overlay(s, with, from, n)
	})
	t["textoverlay_no_len"] = function.Map3E(func(s, with string, from int32) (string, error) { return overlay(s, with, from, length(with)) })
	t["textpos"] = function.Map2(position)
	t["repeat"] = function.Map2C(repeat)
	t["text_left"], t["text_right"] = function.Map2(left), function.Map2(right)
	t["text_reverse"] = function.Map1(reverse)
	t["text_starts_with"] = function.Map2(strings.HasPrefix)
	t["lpad"] = function.Map3C(func(c *function.Call, s string, n int32, fill string) (string, error) {
		return pad(c, s, n, fill, true)
	})
	t["rpad"] = function.Map3C(func(c *function.Call, s string, n int32, fill string) (string, error) {
		return pad(c, s, n, fill, false)
	})
	t["lpad(text,int4)"] = function.Map2C(func(c *function.Call, s string, n int32) (string, error) { return pad(c, s, n, " ", true) })
	t["rpad(text,int4)"] = function.Map2C(func(c *function.Call, s string, n int32) (string, error) { return pad(c, s, n, " ", false) })
	t["translate"] = function.Map3E(func(s, from, to string) (string, error) { return translate(s, from, to), nil })
	t["replace_text"] = function.Map3C(replace)
	t["ascii"], t["chr"] = function.Map1(ascii), function.Map1E(chr)
	t["split_part"] = function.Map3E(splitPart)
	t["to_hex32"] = function.Map1(func(n int32) string { return strconv.FormatUint(uint64(uint32(n)), 16) })
	t["to_hex64"] = function.Map1(func(n int64) string { return strconv.FormatUint(uint64(n), 16) })
	for name, base := range map[string]int{"to_bin": 2, "to_oct": 8} {
		t[name+"(int4)"] = function.Map1(func(n int32) string { return strconv.FormatUint(uint64(uint32(n)), base) })
		t[name+"(int8)"] = function.Map1(func(n int64) string { return strconv.FormatUint(uint64(n), base) })
	}
}
