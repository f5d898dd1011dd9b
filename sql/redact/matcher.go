package redact

import (
	"encoding/binary"
	"regexp"
	"regexp/syntax"
	"slices"
	"sync"
	"unicode/utf8"
)

const (
	longText       = 4 << 10 // below this, building an automaton does not pay
	maxStates      = 1 << 12 // that an automaton keeps, of about 1 kB each
	maxTransitions = 1 << 17
)

// matcher is a regular expression that tests long texts with a lazily built DFA. Package regexp simulates an NFA, which takes
// microseconds for each byte with patterns like ours.
type matcher struct {
	*regexp.Regexp
	program *syntax.Prog
}

func pattern(text string) func() *matcher {
	return sync.OnceValue(func() *matcher {
		m := &matcher{Regexp: regexp.MustCompile(text)} // so the same steps cannot fail below
		tree, _ := syntax.Parse(text, syntax.Perl)
		m.program, _ = syntax.Compile(tree.Simplify())
		return m
	})
}

func (m *matcher) MatchString(text string) bool {
	if len(text) < longText {
		return m.Regexp.MatchString(text)
	}
	return m.scan(text)
}

func (m *matcher) ReplaceAllString(text, replacement string) string {
	if len(text) >= longText && !m.scan(text) {
		return text
	}
	return m.Regexp.ReplaceAllString(text, replacement)
}

// state is a set of instructions to resume.
type state struct {
	threads  []uint32
	previous rune // stands for the last character in \b and ^
	ascii    [utf8.RuneSelf]*state
	others   map[rune]*state
}

func (m *matcher) scan(text string) bool {
	s, states, transitions := &state{previous: -1}, map[string]*state{}, 0
	for _, c := range text {
		next := s.after(c)
		if next == nil {
			threads, matched := m.step(s, c)
			if matched {
				return true
			}
			if transitions++; len(states) >= maxStates || transitions >= maxTransitions {
				states, transitions = map[string]*state{}, 0
			}
			next = intern(states, threads, c)
			s.link(c, next)
		}
		s = next
	}
	_, matched := m.step(s, -1)
	return matched
}

func (s *state) after(c rune) *state {
	if c < utf8.RuneSelf {
		return s.ascii[c]
	}
	return s.others[c]
}

func (s *state) link(c rune, next *state) {
	switch {
	case c < utf8.RuneSelf:
		s.ascii[c] = next
	case s.others == nil:
		s.others = map[rune]*state{c: next}
	default:
		s.others[c] = next
	}
}

func intern(states map[string]*state, threads []uint32, previous rune) *state {
	if syntax.IsWordChar(previous) {
		previous = 'a'
	} else if previous != '\n' {
		previous = ' '
	}
	key := []byte{byte(previous)}
	for _, pc := range threads {
		key = binary.AppendUvarint(key, uint64(pc))
	}
	if states[string(key)] == nil {
		states[string(key)] = &state{threads: threads, previous: previous}
	}
	return states[string(key)]
}

// step returns the threads after a character, which is -1 at the end, or reports that a match ends before it.
func (m *matcher) step(s *state, c rune) (threads []uint32, matched bool) {
	seen := make([]bool, len(m.program.Inst))
	for todo := append([]uint32{uint32(m.program.Start)}, s.threads...); len(todo) > 0; {
		pc := todo[len(todo)-1]
		if todo = todo[:len(todo)-1]; seen[pc] {
			continue
		}
		seen[pc] = true
		switch in := &m.program.Inst[pc]; in.Op {
		case syntax.InstMatch:
			return nil, true
		case syntax.InstAlt, syntax.InstAltMatch:
			todo = append(todo, in.Out, in.Arg)
		case syntax.InstCapture, syntax.InstNop:
			todo = append(todo, in.Out)
		case syntax.InstEmptyWidth:
			if in.MatchEmptyWidth(s.previous, c) {
				todo = append(todo, in.Out)
			}
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if in.MatchRune(c) {
				threads = append(threads, in.Out)
			}
		}
	}
	slices.Sort(threads)
	return slices.Compact(threads), false
}
