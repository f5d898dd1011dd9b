package cypher

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"datapunk/feature/analytics/age/raise"
)

type tokenKind byte

const (
	end tokenKind = iota
	word
	quotedWord
	number
	text
	parameter
	symbol
)

type token struct {
	kind          tokenKind
	source, value string
	offset        int
	closer        int // of an opening bracket: the index of its partner, or 0
}

func tokenize(source string) (tokens []token) {
	var open []int
	for s := skipSpace(source); s != ""; {
		t := nextToken(s)
		t.offset = len(source) - len(s)
		switch t.source {
		case "(", "[", "{":
			open = append(open, len(tokens))
		case ")", "]", "}":
			if n := len(open) - 1; n >= 0 {
				tokens[open[n]].closer, open = len(tokens), open[:n]
			}
		}
		tokens, s = append(tokens, t), skipSpace(s[len(t.source):])
	}
	return append(tokens, token{offset: len(source)})
}

func skipSpace(s string) string {
	for {
		switch s = strings.TrimLeftFunc(s, unicode.IsSpace); {
		case strings.HasPrefix(s, "//"):
			_, s, _ = strings.Cut(s, "\n")
		case strings.HasPrefix(s, "/*"):
			_, rest, closed := strings.Cut(s[2:], "*/")
			if !closed {
				raise.Syntax(`unterminated /* comment at or near "%.40s"`, s)
			}
			s = rest
		default:
			return s
		}
	}
}

func wordLength(s string) int {
	return len(s) - len(strings.TrimLeftFunc(s, func(r rune) bool {
		return r == '_' || r == '$' || unicode.In(r, unicode.L, unicode.N, unicode.M)
	}))
}

func digitAt(s string, i int) bool { return i < len(s) && s[i] >= '0' && s[i] <= '9' }

func nextToken(s string) token {
	n := wordLength(s)
	switch {
	case s[0] == '"' || s[0] == '\'':
		return stringToken(s)
	case s[0] == '`':
		return quotedToken(s)
	case digitAt(s, 0) || s[0] == '.' && digitAt(s, 1):
		if strings.HasPrefix(s[n:], ".") && !strings.HasPrefix(s[n:], "..") {
			n += 1 + wordLength(s[n+1:])
		}
		if digitAt(s, n+1) && (s[n] == '-' || s[n] == '+') && s[n-1]|0x20 == 'e' && !strings.ContainsAny(s[:n], "xX") {
			n += 1 + wordLength(s[n+1:])
		}
		return token{kind: number, source: s[:n]}
	case s[0] == '$' && n > 1:
		return token{kind: parameter, source: s[:n], value: s[1:n]}
	case s[0] != '$' && n > 0:
		return token{kind: word, source: s[:n], value: s[:n]}
	}
	for _, op := range [...]string{"#>>", "#>", "<>", "!=", "<=", ">=", "=~", "+=", "..", "::", "||", "@>", "<@", "?|", "?&"} {
		if strings.HasPrefix(s, op) {
			return token{kind: symbol, source: op}
		}
	}
	_, n = utf8.DecodeRuneInString(s)
	return token{kind: symbol, source: s[:n]}
}

func quotedToken(s string) token {
	for i := 1; i < len(s); i++ {
		if strings.HasPrefix(s[i:], "``") {
			i++
		} else if s[i] == '`' {
			if i == 1 {
				raise.Syntax("zero-length quoted identifier at or near \"``\"")
			}
			return token{kind: quotedWord, source: s[:i+1], value: strings.ReplaceAll(s[1:i], "``", "`")}
		}
	}
	raise.Syntax(`unterminated quoted identifier at or near "%.40s"`, s)
	return token{}
}

func stringToken(s string) token {
	var value []byte
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == s[0]:
			return token{kind: text, source: s[:i+1], value: string(value)}
		case s[i] != '\\' || i+1 == len(s):
			value = append(value, s[i])
		case s[i+1] == 'u':
			r := codeUnit(s[i:])
			if utf16.IsSurrogate(r) {
				i += 6
				if r = utf16.DecodeRune(r, codeUnit(s[i:])); r == utf8.RuneError {
					raise.Syntax(`invalid Unicode surrogate pair at or near "%.6s"`, s[i:])
				}
			}
			value, i = utf8.AppendRune(value, r), i+5
		default:
			k := strings.IndexByte(`bfnrt/\"'`, s[i+1])
			if k < 0 {
				raise.Syntax(`invalid escape sequence at or near "%.2s"`, s[i:])
			}
			value, i = append(value, "\b\f\n\r\t/\\\"'"[k]), i+1
		}
	}
	raise.Syntax(`unterminated quoted string at or near "%.40s"`, s)
	return token{}
}

// codeUnit reads \uXXXX, which must not be zero.
func codeUnit(s string) rune {
	if len(s) >= 6 && s[:2] == `\u` {
		if n, err := strconv.ParseUint(s[2:6], 16, 16); err == nil && n != 0 {
			return rune(n)
		}
	}
	raise.Syntax(`invalid Unicode escape sequence at or near "%.6s"`, s)
	return 0
}
