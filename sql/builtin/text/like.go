package text

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// pattern is a LIKE pattern taken apart. The common shapes are searched for as
// strings, the rest is matched from left to right.
type pattern struct {
	text   string
	parts  []string // literals between the %, when there are no other wildcards
	simple bool
	exact  bool // has no wildcard at all
	first  bool // begins with a literal
	last   bool // ends with one
}

func compile(text string) pattern {
	p := pattern{text: text, simple: !strings.ContainsAny(text, `_\`)}
	if p.simple {
		p.exact = !strings.Contains(text, "%")
		p.first = text == "" || text[0] != '%'
		p.last = text == "" || text[len(text)-1] != '%'
		for _, part := range strings.Split(text, "%") {
			if part != "" {
				p.parts = append(p.parts, part)
			}
		}
	}
	return p
}

// lastPattern is the pattern that a call has used last. The next row mostly has the same.
type lastPattern struct {
	pattern
	written string
	lower   func(string) string
	rows    []int32 // scratch
}

func (l *lastPattern) take(text string, fold bool) {
	if text == l.written {
		return
	}
	l.written = strings.Clone(text) // the vector's memory is used again
	if text = l.written; fold {
		text = strings.Clone(l.lower(text))
	}
	l.pattern = compile(text)
}

func (p *pattern) match(env *function.Env, s string, bytewise bool) (bool, error) {
	if !p.simple {
		return like(env, s, p.text, bytewise)
	}
	parts := p.parts
	if p.exact {
		return s == p.text, nil
	}
	if len(parts) > 0 && p.first {
		if !strings.HasPrefix(s, parts[0]) {
			return false, nil
		}
		s, parts = s[len(parts[0]):], parts[1:]
	}
	if len(parts) > 0 && p.last {
		last := parts[len(parts)-1]
		if !strings.HasSuffix(s, last) {
			return false, nil
		}
		s, parts = s[:len(s)-len(last)], parts[:len(parts)-1]
	}
	for _, part := range parts {
		i := strings.Index(s, part)
		if i < 0 {
			return false, nil
		}
		s = s[i+len(part):]
	}
	return true, nil
}

// next is the length of the character at the head of s.
func next(s string, bytewise bool) int {
	if bytewise || s[0] < utf8.RuneSelf {
		return 1
	}
	_, n := utf8.DecodeRuneInString(s)
	return n
}

func badEscape() error {
	return pgerr.New(pgerr.InvalidEscapeSequence, "LIKE pattern must not end with escape character")
}

// like matches a LIKE pattern. It backtracks only to the last %, which suffices because a later % can absorb whatever an
// earlier one could.
func like(env *function.Env, s, p string, bytewise bool) (bool, error) {
	var backS, backP string
	back, work := false, 0
	for {
		switch {
		case p == "":
			if s == "" {
				return true, nil
			}
		case p[0] == '%':
			for p != "" && p[0] == '%' {
				p = p[1:]
			}
			if p == "" {
				return true, nil
			}
			if p == `\` && s != "" {
				return false, badEscape()
			}
			back, backS, backP = true, s, p
			continue
		case p[0] == '_':
			if s != "" {
				s, p = s[next(s, bytewise):], p[1:]
				continue
			}
		default:
			lit := p
			if p[0] == '\\' {
				if len(p) == 1 {
					if s == "" {
						return false, nil
					}
					return false, badEscape()
				}
				lit = p[1:]
			}
			if s != "" && s[0] == lit[0] {
				s, p = s[1:], lit[1:]
				continue
			}
		}
		if !back || backS == "" {
			return false, nil
		}
		const checkEvery = 1 << 20 // bytes compared
		if work += len(backP) - len(p) + 1; work > checkEvery {
			if err := env.Interrupt(); err != nil {
				return false, err
			}
			work = 0
		}
		if backS = backS[next(backS, bytewise):]; backP[0] != '_' && backP[0] != '\\' { // skip to where the next literal begins
			at := strings.IndexByte(backS, backP[0])
			if at < 0 {
				return false, nil
			}
			backS = backS[at:]
		}
		s, p = backS, backP
	}
}

// likeKernel makes a kernel of LIKE. A constant pattern is taken apart once.
func likeKernel(negate, fold, bytewise bool) function.Impl {
	return function.Impl{CanRaise: true, Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		r := vector.Of[bool](out)
		last, _ := c.State.(*lastPattern)
		if last == nil {
			if last = (&lastPattern{pattern: compile("")}); fold {
				last.lower = withASCIIPath(c.Env.CaseRules(c.Collation).Lower())
			}
			c.State = last
		}
		p, own := &last.pattern, pattern{}
		if args[1].Const {
			last.take(args[1].String(0), fold)
			if !fold && p.first && len(p.parts) > 0 && !args[0].Const {
				for _, i := range sel {
					r[i] = negate
				}
				last.rows = mayBegin(last.rows[:0], args[0], sel, p.parts[0])
				sel = last.rows
			} else if !fold && p.simple && !p.exact && len(p.parts) > 0 && len(sel) > 1 && !args[0].Const {
				longest := slices.MaxFunc(p.parts, func(a, b string) int { return len(a) - len(b) })
				for _, i := range sel {
					r[i] = negate
				}
				last.rows = args[0].MayContain(last.rows[:0], sel, longest)
				sel = last.rows
			}
		}
		for _, i := range sel {
			if !args[1].Const && fold {
				last.take(args[1].String(int(i)), fold)
			} else if !args[1].Const { // taking it apart would cost more than it saves
				p = &own
				own.text = args[1].String(int(i))
			}
			s := args[0].String(int(i))
			if fold {
				s = last.lower(s)
			}
			ok, err := p.match(c.Env, s, bytewise)
			if err != nil {
				return &vector.RowError{Row: int(i), Err: err}
			}
			r[i] = ok != negate
		}
		return nil
	}}
}

// mayBegin appends the rows whose first four bytes match a prefix. The views contain those, so it does not read the heap.
func mayBegin(out []int32, v *vector.Vector, sel []int32, beginning string) []int32 {
	var head [4]byte
	mask := uint32(1)<<(8*copy(head[:], beginning)) - 1
	views, want := vector.Of[vector.View](v), binary.LittleEndian.Uint32(head[:])
	for _, i := range sel {
		if binary.LittleEndian.Uint32(views[i].Prefix[:])&mask == want {
			out = append(out, i)
		}
	}
	return out
}

func likes(t function.Table) {
	for _, prefix := range []string{"text", "name"} {
		t[prefix+"like"], t[prefix+"nlike"] = likeKernel(false, false, false), likeKernel(true, false, false)
		t[prefix+"iclike"], t[prefix+"icnlike"] = likeKernel(false, true, false), likeKernel(true, true, false)
	}
	t["bytealike"], t["byteanlike"] = likeKernel(false, false, true), likeKernel(true, false, true)
	t["like_escape"] = function.Map2E(likeEscape)
	t["like_escape_bytea"] = function.Map2E(likeEscape)
}

// likeEscape rewrites a pattern for the default escape character.
func likeEscape(p, escape string) (string, error) {
	if utf8.RuneCountInString(escape) > 1 {
		return "", pgerr.New(pgerr.InvalidEscapeSequence, "invalid escape string").
			WithHint("Escape string must be empty or one character.")
	}
	if escape == `\` {
		return p, nil
	}
	var b strings.Builder
	if escape == "" {
		return strings.ReplaceAll(p, `\`, `\\`), nil
	}
	after := false
	for len(p) > 0 {
		switch {
		case strings.HasPrefix(p, escape) && !after:
			b.WriteByte('\\')
			after, p = true, p[len(escape):]
			continue
		case p[0] == '\\':
			if !after {
				b.WriteByte('\\')
			}
			b.WriteByte('\\')
		default:
			b.WriteByte(p[0])
		}
		after, p = false, p[1:]
	}
	return b.String(), nil
}
