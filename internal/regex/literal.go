package regex

import (
	"strings"
	"unicode/utf8"
)

// facts finds what can be searched for as a string: whether the pattern is one,
// with what every match begins, and what each contains. Searching for a string is
// many times as fast as a DFA.
func (re *Regexp) facts(p *parser) {
	f := factFinder{sets: p.sets.list, whole: true}
	re.anchored = f.anchored(p.top)
	if len(p.top.branches) != 1 {
		return
	}
	f.items(p.top.branches[0])
	f.end()
	re.prefix, re.required = f.prefix, f.longest
	if f.whole && re.groups == 0 {
		re.literal, re.isLit = f.prefix, true
	} else if re.groups == 0 {
		re.literal, re.caseBits = caselessLiteral(p.top.branches[0], p.sets.list)
		re.isLit = re.literal != ""
	}
}

// caselessLiteral returns the string in lower case, and its caseBits, if each item is an ASCII character or both cases of an ASCII letter.
func caselessLiteral(items []item, sets []runeSet) (literal, caseBits string) {
	const maxLength = 32 // indexLiteral may compare so many bytes at each position
	var text, bits [maxLength]byte
	if len(items) > maxLength {
		return "", ""
	}
	for k, it := range items {
		if it.none || it.what != itemSet || !it.once() {
			return "", ""
		}
		set := sets[it.set]
		r, one := set.single()
		if len(set) == 2 {
			upper, first := set[:1].single()
			r, one = set[1:].single()
			one, bits[k] = one && first && 'A' <= upper && upper <= 'Z' && r == upper|0x20, 0x20
		}
		if text[k] = byte(r); !one || r >= utf8.RuneSelf {
			return "", ""
		}
	}
	return string(text[:len(items)]), string(bits[:len(items)])
}

// indexLiteral returns the position of the first match of a literal pattern, or -1.
func (re *Regexp) indexLiteral(s string) int {
	text, bits := re.literal, re.caseBits
	if bits == "" {
		return strings.Index(s, text)
	}
	first, firstBit := text[0], bits[0]
	for i := range len(s) - len(text) + 1 {
		if s[i]|firstBit != first {
			continue
		}
		k := 1
		for k < len(text) && s[i+k]|bits[k] == text[k] {
			k++
		}
		if k == len(text) {
			return i
		}
	}
	return -1
}

// factFinder walks over what every match contains.
type factFinder struct {
	sets    []runeSet
	run     []rune // the string being put together
	first   bool   // run is no longer the first
	whole   bool   // nothing but the first string was seen
	prefix  string
	longest string
}

// end closes the string being put together.
func (f *factFinder) end() {
	s := string(f.run)
	if !f.first {
		f.prefix, f.first = s, true
	}
	if len(s) > len(f.longest) {
		f.longest = s
	}
	f.run = f.run[:0]
}

func (f *factFinder) gap() {
	f.end()
	f.whole = false
}

func (f *factFinder) items(list []item) {
	for k := range list {
		it := &list[k]
		switch {
		case it.none:
		case it.constraint(): // takes no room
			f.whole = false
		case it.what == itemSet:
			r, one := f.sets[it.set].single()
			if !one || r == '\uFFFD' {
				f.gap()
				continue
			}
			for range it.min {
				f.run = append(f.run, r)
			}
			if it.max > it.min {
				f.gap()
			}
		case it.what == itemGroup && it.once() && len(it.sub.branches) == 1:
			f.items(it.sub.branches[0])
		default:
			f.gap()
		}
	}
}

// anchored tells whether a match can begin at the start of the subject alone.
func (f *factFinder) anchored(e *expr) bool {
	for _, branch := range e.branches {
		if !f.anchoredBranch(branch) {
			return false
		}
	}
	return true
}

func (f *factFinder) anchoredBranch(items []item) bool {
	for k := range items {
		it := &items[k]
		switch {
		case it.what == itemBefore && it.edge && len(f.sets[it.set]) == 0:
			return true
		case it.constraint() || it.none:
		default:
			return it.what == itemGroup && it.min > 0 && f.anchored(it.sub)
		}
	}
	return false
}
