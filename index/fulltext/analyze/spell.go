package analyze

import (
	"maps"
	"regexp"
	"slices"
	"sort"
	"strings"
)

// speller finds the words of a dictionary from which others are made by prefixes and suffixes, and of which compounds consist.
type speller struct {
	words map[string]base
	order []string // the same words, sorted
	// ends are the affixes by what they leave at an end of a word, and longest is the longest of these.
	prefixes, suffixes ends
	// joints are the affixes that compounds have between their parts, and compounds tells whether there are any.
	joints    []joint
	compounds bool
}

// base is a word of the dictionary.
type base struct {
	flags []string // the affixes that it may have
	may   role
}

type ends struct {
	by      map[string][]*affix
	longest int
}

// affix makes a word of another: find is taken off its end, put is added, if the result of taking that back is like mask.
type affix struct {
	flag, find, put string
	suffix          bool
	mask            *regexp.Regexp // nil: any
	may             role
}

type joint struct {
	text   string
	suffix bool
}

// role is where in compounds words and affixes stand.
type role uint8

const (
	compoundOnly role = 1 << iota
	compoundBegin
	compoundMiddle
	compoundLast
	compoundPermit
	compoundForbid
	crossProduct // with an affix at the other end, the word needs the flag of one alone

	inCompound  = compoundBegin | compoundMiddle | compoundLast
	wordsMask   = compoundOnly | inCompound
	longestWord = 256
	mostForms   = 1023
)

// finish makes what is looked up of what was read.
func (s *speller) finish(list []*affix) {
	s.order = slices.AppendSeq(s.order, maps.Keys(s.words))
	sort.Strings(s.order)
	used := map[string]bool{}
	for _, w := range s.words {
		for _, f := range w.flags {
			used[f] = true
		}
	}
	s.prefixes.by, s.suffixes.by = map[string][]*affix{}, map[string][]*affix{}
	var joints []joint
	for _, a := range list {
		if a.may&(compoundOnly|compoundPermit) != 0 && a.may&inCompound == 0 {
			a.may |= inCompound
		}
		e := &s.prefixes
		if a.suffix {
			e = &s.suffixes
		}
		e.by[a.put] = append(e.by[a.put], a)
		e.longest = max(e.longest, len(a.put))
		if a.may&inCompound == inCompound && a.put != "" && used[a.flag] {
			joints = append(joints, joint{a.put, a.suffix})
		}
	}
	// Of joints that begin (or end) alike the shortest is enough.
	slices.SortStableFunc(joints, func(a, b joint) int { return len(a.text) - len(b.text) })
	for _, j := range joints {
		if !slices.ContainsFunc(s.joints, func(o joint) bool {
			return o.suffix == j.suffix && (j.suffix && strings.HasSuffix(j.text, o.text) || !j.suffix && strings.HasPrefix(j.text, o.text))
		}) {
			s.joints = append(s.joints, j)
		}
	}
}

// has tells whether the dictionary has a word that may have an affix ("" for none), at a place in compounds (0 for words alone).
func (s *speller) has(word, flag string, place role) bool {
	w, ok := s.words[word]
	if !ok || place == 0 && w.may&compoundOnly != 0 || place != 0 && w.may&place == 0 {
		return false
	}
	return flag == "" || slices.Contains(w.flags, flag)
}

// begins tells whether words begin with a text, longer ones than it with longer set.
func (s *speller) begins(text string, longer bool) bool {
	i := sort.SearchStrings(s.order, text)
	if longer && i < len(s.order) && s.order[i] == text {
		i++
	}
	return i < len(s.order) && strings.HasPrefix(s.order[i], text)
}

// fits tells whether an affix may stand at a place.
func (a *affix) fits(place role) bool {
	switch {
	case place == 0:
		return a.may&compoundOnly == 0
	case a.may&compoundForbid != 0:
		return false
	case place&compoundBegin != 0:
		return a.may&compoundBegin != 0 || !a.suffix
	case place&compoundMiddle != 0:
		return a.may&compoundMiddle != 0
	}
	return a.may&compoundLast != 0 || a.suffix
}

// off takes an affix off a word. kept is how much of the beginning another affix has left as it was, or 0.
func (a *affix) off(word string, place role, kept int) (string, bool) {
	if !a.fits(place) {
		return "", false
	}
	if a.suffix {
		word = word[:len(word)-len(a.put)] + a.find
	} else {
		if kept > 0 && kept+len(a.find) <= len(a.put) {
			return "", false
		}
		word = a.find + word[len(a.put):]
	}
	return word, a.mask == nil || a.mask.MatchString(word)
}

// each goes through the affixes that a word may end or begin with, the shortest first.
func (e *ends) each(word string, suffix bool, fn func(*affix)) {
	for n := 0; n <= min(e.longest, len(word)); n++ {
		end := word[:n]
		if suffix {
			end = word[len(word)-n:]
		}
		for _, a := range e.by[end] {
			fn(a)
		}
	}
}

// forms are the words of the dictionary of which a word is a form.
func (s *speller) forms(word string, place role) (list []string) {
	if len(word) > longestWord {
		return nil
	}
	add := func(form, flag string) {
		if s.has(form, flag, place) && len(list) < mostForms && (len(list) == 0 || list[len(list)-1] != form) {
			list = append(list, form)
		}
	}
	add(word, "")
	s.prefixes.each(word, false, func(p *affix) {
		if form, ok := p.off(word, place, 0); ok {
			add(form, p.flag)
		}
	})
	s.suffixes.each(word, true, func(a *affix) {
		form, ok := a.off(word, place, 0)
		if !ok {
			return
		}
		add(form, a.flag)
		kept := len(word) - len(a.put)
		s.prefixes.each(form, false, func(p *affix) {
			if shorter, ok := p.off(form, place, kept); ok {
				flag := p.flag
				if p.may&a.may&crossProduct != 0 {
					flag = ""
				}
				add(shorter, flag)
			}
		})
	})
	return list
}

// joint finds the next of the joints, from the one numbered at on, with which a text begins, or that it has somewhere. end is
// how much of the text belongs to the part before it, -1 if there is none.
func (s *speller) joint(at *int, text string, here bool) (end int) {
	for *at < len(s.joints) {
		j := s.joints[*at]
		*at++
		found := -1
		if len(text) > len(j.text) {
			if !here {
				found = strings.Index(text, j.text)
			} else if strings.HasPrefix(text, j.text) {
				found = 0
			}
		}
		switch {
		case found < 0:
		case j.suffix:
			return found + len(j.text)
		default:
			return 0
		}
	}
	return -1
}

// splitting cuts a word into the parts of a compound.
type splitting struct {
	*speller
	word string
	left int // ways that may still be tried
}

// from gives the ways to cut the word from a place on, before which it has parts already. With more than 0, the part that begins
// there is longer than that.
func (s *splitting) from(parts []string, start, more int, longer bool) (ways [][]string) {
	if s.left--; s.left < 0 {
		return nil
	}
	parts = slices.Clone(parts)
	tried := make([]bool, len(s.word))
	at, known := start, true
	if longer {
		at = more
	}
	place := func(first bool) role {
		switch {
		case first:
			return compoundBegin
		case at == len(s.word)-1:
			return compoundLast
		}
		return compoundMiddle
	}
	for ; at < len(s.word); at++ {
		for next := 0; at > start; {
			n := s.joint(&next, s.word[at:], known)
			if n < 0 {
				break
			}
			end := at + n
			if tried[end-1] || at+end-start-1 <= more || end-start >= longestWord {
				continue
			}
			if forms := s.forms(s.word[start:end], place(at == 0)); forms != nil {
				tried[end-1] = true
				ways = append(ways, s.from(append(slices.Clone(parts), forms...), end, end, false)...)
			}
		}
		if !known {
			break
		}
		part := s.word[start : at+1]
		if w, ok := s.words[part]; ok && w.may&place(start == 0) != 0 && !tried[at] && at > more {
			if at+1 == len(s.word) {
				return append([][]string{append(parts, part)}, ways...)
			}
			ways = append(ways, s.from(parts, start, at, true)...)
			parts, start = append(parts, part), at+1
			continue
		}
		known = s.begins(part, true)
	}
	return append([][]string{append(parts, s.word[start:])}, ways...)
}

// lexemes are the words of which one is a form, and then the parts of compounds, each way by itself.
func (s *speller) lexemes(word string, to []Lexeme) []Lexeme {
	variant := 0
	for _, form := range s.forms(word, 0) {
		variant++
		to = append(to, Lexeme{Word: form, Variant: variant})
	}
	if !s.compounds || len(word) > longestWord {
		return to
	}
	all := splitting{s, word, mostForms}
	for _, parts := range all.from(nil, 0, -1, false) {
		last := len(parts) - 1
		if last == 0 {
			continue
		}
		for _, form := range s.forms(parts[last], compoundLast) {
			variant++
			for _, part := range append(parts[:last:last], form) {
				if len(to) < mostForms {
					to = append(to, Lexeme{Word: part, Variant: variant})
				}
			}
		}
	}
	return to
}
