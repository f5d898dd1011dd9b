package credcheck

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

var classes = []struct {
	name, plural string
	has          func(rune) bool
	cased        bool
}{
	{"upper", "upper-case letters", unicode.IsUpper, true},
	{"lower", "lower-case letters", unicode.IsLower, true},
	{"digit", "digits", unicode.IsDigit, false},
	{"special", "special characters", func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }, false},
}

// checkText applies the rules for a "username" or a "password". other is the other of the two, whose text may be unknown.
func (p policy) checkText(of, text, other, otherText string) error {
	needed, banned := strings.ReplaceAll(p.text(of+"_contain"), ",", ""), strings.ReplaceAll(p.text(of+"_not_contain"), ",", "")
	ignoreCase := p.on(of + "_ignore_case")
	if ignoreCase {
		text, otherText, needed, banned = strings.ToLower(text), strings.ToLower(otherText), strings.ToLower(needed), strings.ToLower(banned)
	}
	broken := func(rule, how string) error {
		return violation("%s %s (%s = %s)", of, how, prefix+of+rule, p.text(of+rule))
	}
	switch repeat := p.number(of + "_min_repeat"); {
	case utf8.RuneCountInString(text) < p.number(of+"_min_length"):
		return broken("_min_length", "is too short")
	case p.on(of+"_contain_"+other) && otherText != "" && strings.Contains(text, otherText):
		return broken("_contain_"+other, "contains the "+other)
	case needed != "" && !strings.ContainsAny(text, needed):
		return broken("_contain", "has none of the required characters")
	case strings.ContainsAny(text, banned):
		return broken("_not_contain", "has a forbidden character")
	case repeat > 0 && longestRun(text) > repeat:
		return broken("_min_repeat", "repeats a character too often")
	}
	for _, c := range classes {
		missing := p.number(of + "_min_" + c.name)
		for _, r := range text {
			if c.has(r) {
				missing--
			}
		}
		if missing > 0 && !(c.cased && ignoreCase) {
			return broken("_min_"+c.name, "has too few "+c.plural)
		}
	}
	return nil
}

func longestRun(text string) (longest int) {
	run, last := 0, rune(-1)
	for _, r := range text {
		if r != last {
			run, last = 0, r
		}
		run++
		longest = max(longest, run)
	}
	return longest
}
