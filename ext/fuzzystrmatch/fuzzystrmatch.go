// Package fuzzystrmatch is the extension fuzzystrmatch: how far texts lie apart, and how English words sound.
package fuzzystrmatch

import (
	"embed"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	t := function.Table{
		"metaphone":                         function.Map2E(metaphoneOf),
		"soundex":                           function.Map1(soundex),
		"daitch_mokotoff":                   function.Row(daitchMokotoff),
		"dmetaphone":                        function.Map1(func(s string) string { p, _ := doubleMetaphone(s); return p }),
		"dmetaphone_alt":                    function.Map1(func(s string) string { _, a := doubleMetaphone(s); return a }),
		"levenshtein":                       distances(false, false),
		"levenshtein_with_costs":            distances(true, false),
		"levenshtein_less_equal":            distances(false, true),
		"levenshtein_less_equal_with_costs": distances(true, true),
		"difference": function.Map2(func(a, b string) int32 {
			x, y, same := soundex(a), soundex(b), int32(0)
			for i := range soundexLength {
				if x == "" && y == "" || x != "" && y != "" && x[i] == y[i] {
					same++
				}
			}
			return same
		}),
	}
	ext.Register(ext.Extension{Name: "fuzzystrmatch", Files: files, Functions: t})
}

// longest is how long an argument may be.
const longest = 255

func distances(costs, limited bool) function.Impl {
	return function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		given := []int{}
		for _, a := range args[2:] {
			given = append(given, int(loop.At[int32](a, i)))
		}
		insert, remove, replace, limit := 1, 1, 1, -1
		if costs {
			insert, remove, replace = given[0], given[1], given[2]
		}
		if limited {
			limit = given[len(given)-1]
		}
		d, err := distance([]rune(args[0].String(i)), []rune(args[1].String(i)), insert, remove, replace, limit)
		vector.Of[int32](out)[i] = int32(d)
		return err
	})
}

// distance is what it takes to make one text of another (Levenshtein's distance), or one more than a limit that is not negative if
// it is beyond that.
func distance(from, to []rune, insert, remove, replace, limit int) (int, error) {
	switch {
	case len(from) == 0:
		return len(to) * insert, nil
	case len(to) == 0:
		return len(from) * remove, nil
	case len(from) > longest || len(to) > longest:
		return 0, pgerr.Newf(pgerr.InvalidParameterValue, "levenshtein argument exceeds maximum length of %d characters", longest)
	}
	if least := max((len(to)-len(from))*insert, (len(from)-len(to))*remove); limit >= 0 && least > limit {
		return limit + 1, nil
	}
	row := make([]int, len(from)+1) // of what the first letters of from cost
	for k := range row {
		row[k] = k * remove
	}
	for j, letter := range to {
		before := row[0]
		row[0] = (j + 1) * insert
		best := row[0]
		for k, old := range from {
			cost := before
			if old != letter {
				cost += replace
			}
			before = row[k+1]
			row[k+1] = min(cost, row[k]+remove, before+insert)
			best = min(best, row[k+1])
		}
		if limit >= 0 && best > limit && min(insert, remove, replace) >= 0 {
			return limit + 1, nil
		}
	}
	if d := row[len(from)]; limit < 0 || d <= limit {
		return d, nil
	}
	return limit + 1, nil
}

// upper changes the letters of ASCII, which are the only ones that these functions know.
func upper(c byte) byte {
	if c >= 'a' && c <= 'z' {
		return c - 'a' + 'A'
	}
	return c
}

func letter(c byte) bool { c = upper(c); return c >= 'A' && c <= 'Z' }

const soundexLength = 4

// soundexCodes are those of the letters from A on; a letter that has the code of the one before it does not count.
const soundexCodes = "01230120022455012623010202"

// soundex is a letter and three digits for the consonants behind it, or "" if there is no letter.
func soundex(s string) string {
	code := func(c byte) byte {
		if letter(c) {
			return soundexCodes[upper(c)-'A']
		}
		return c
	}
	for s != "" && !letter(s[0]) {
		s = s[1:]
	}
	if s == "" {
		return ""
	}
	out := []byte{upper(s[0])}
	for i := 1; i < len(s) && len(out) < soundexLength; i++ {
		if c := code(s[i]); letter(s[i]) && c != code(s[i-1]) && c != '0' {
			out = append(out, c)
		}
	}
	for len(out) < soundexLength {
		out = append(out, '0')
	}
	return string(out)
}

func metaphoneOf(s string, length int32) (string, error) {
	switch {
	case s == "":
		return "", nil
	case len(s) > longest:
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "argument exceeds the maximum length of %d bytes", longest)
	case length > longest:
		return "", pgerr.Newf(pgerr.InvalidParameterValue, "output exceeds the maximum length of %d bytes", longest)
	case length <= 0:
		return "", pgerr.New(pgerr.ZeroLengthCharacterString, "output cannot be empty string")
	}
	return metaphone(s, int(length)), nil
}
