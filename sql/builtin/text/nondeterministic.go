package text

import (
	"strings"

	"datapunk/sql/function"
	"datapunk/types/collate"
)

// Under a nondeterministic collation equal strings may differ in length, so searches compare every candidate substring.

// nondeterministic adds the variants of LIKE and the substring searches for such collations.
func nondeterministic(t function.Table) {
	add := func(variant function.Impl, keys ...string) {
		for _, key := range keys {
			impl := t[key]
			impl.Nondeterministic = &variant
			t[key] = impl
		}
	}
	add(function.Map2C(collatedLike), "textlike", "namelike")
	add(function.Map2C(func(c *function.Call, s, pattern string) (bool, error) {
		matches, err := collatedLike(c, s, pattern)
		return !matches, err
	}), "textnlike", "namenlike")
	add(function.Map2C(func(c *function.Call, s, sub string) (int32, error) {
		if sub == "" {
			return 1, nil
		}
		start, _, err := collatedIndex(c, s, sub)
		if start < 0 {
			return 0, err
		}
		return length(s[:start]) + 1, nil
	}), "textpos")
	add(function.Map3C(func(c *function.Call, s, from, to string) (string, error) {
		pieces, err := collatedSplit(c, s, from)
		if err == nil {
			err = c.Reserve(2 * int64(len(pieces)) * int64(len(to)))
		}
		if err != nil {
			return "", err
		}
		return strings.Join(pieces, to), nil
	}), "replace_text")
	add(function.Map3C(func(c *function.Call, s, sep string, n int32) (string, error) {
		if n == 0 {
			return splitPart(s, sep, n)
		}
		pieces, err := collatedSplit(c, s, sep)
		return nthPart(pieces, n), err
	}), "split_part")
	for _, key := range []string{"text_to_array", "text_to_array_null", "text_to_table", "text_to_table_null"} {
		add(t[key], key) // see parts
	}
}

// equalPrefixes calls found with the length of each prefix of s that equals sub, in ascending order.
func equalPrefixes(c *function.Call, s, sub string, found func(int)) error {
	for end := 0; ; end += next(s[end:], false) {
		if collate.Compare(uint32(c.Collation), s[:end], sub) == 0 {
			found(end)
		}
		if err := c.Env.Interrupt(); err != nil || end == len(s) {
			return err
		}
	}
}

// collatedIndex returns the bounds of the first, longest, nonempty match of sub in s. start is -1 if there is none.
func collatedIndex(c *function.Call, s, sub string) (start, end int, err error) {
	for start := range s {
		if err := equalPrefixes(c, s[start:], sub, func(n int) { end = start + n }); err != nil {
			return -1, 0, err
		}
		if end > start {
			return start, end, nil
		}
	}
	return -1, 0, nil
}

// collatedSplit splits s at each match of sep. An empty separator matches nowhere.
func collatedSplit(c *function.Call, s, sep string) (pieces []string, err error) {
	for sep != "" {
		var start, end int
		if start, end, err = collatedIndex(c, s, sep); start < 0 {
			break
		}
		pieces, s = append(pieces, s[:start]), s[end:]
	}
	return append(pieces, s), err
}

// collatedLike tracks the offsets of s that the pattern can reach, so it never backtracks.
func collatedLike(c *function.Call, s, pattern string) (bool, error) {
	reached, following := make([]bool, len(s)+1), make([]bool, len(s)+1)
	for reached[0] = true; pattern != ""; reached, following = following, reached {
		literal, rest, err := cutLiteral(pattern)
		if clear(following); err == nil {
			err = c.Env.Interrupt()
		}
		for at := 0; at <= len(s) && err == nil; at++ {
			switch {
			case !reached[at]:
			case literal != "":
				err = equalPrefixes(c, s[at:], literal, func(n int) { following[at+n] = true })
			case pattern[0] == '%':
				if following[at] = true; at < len(s) {
					reached[at+next(s[at:], false)] = true
				}
			case at < len(s):
				following[at+next(s[at:], false)] = true
			}
		}
		if pattern = rest; err != nil {
			return false, err
		}
	}
	return reached[len(s)], nil
}

// cutLiteral removes the unescaped text before the first wildcard from a pattern. If there is none, it removes the wildcard.
func cutLiteral(pattern string) (literal, rest string, err error) {
	var text []byte
	i := 0
	for ; i < len(pattern) && pattern[i] != '%' && pattern[i] != '_'; i++ {
		if pattern[i] == '\\' {
			if i++; i == len(pattern) {
				return "", "", badEscape()
			}
		}
		text = append(text, pattern[i])
	}
	return string(text), pattern[max(i, 1):], nil
}
