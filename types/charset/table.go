package charset

import (
	_ "embed"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/text/encoding"
)

// table maps the codes of a set to characters. A code is a character's bytes as a number.
type table struct {
	runes  map[uint32]rune
	codes  map[rune]uint32
	newest bool              // of the codes of a character, which one it gets
	more   encoding.Encoding // for characters and codes without an entry, or nil
}

func newTable(newest bool) *table {
	return &table{runes: map[uint32]rune{}, codes: map[rune]uint32{}, newest: newest}
}

func number(b []byte) (code uint32) {
	for _, c := range b {
		code = code<<8 | uint32(c)
	}
	return code
}

// add puts a character in.
func (t *table) add(b []byte, r rune) {
	code := number(b)
	t.runes[code] = r
	if _, ok := t.codes[r]; !ok || t.newest {
		t.codes[r] = code
	}
}

// decode is the character of a code; ok is false if there is none.
func (t *table) decode(b []byte) (r rune, ok bool) {
	if r, ok = t.runes[number(b)]; ok || t.more == nil || len(b) < 4 {
		return r, ok
	}
	out, err := t.more.NewDecoder().Bytes(b)
	r, _ = utf8.DecodeRune(out)
	return r, err == nil && r != utf8.RuneError
}

// encode appends the code of a character; ok is false if there is none.
func (t *table) encode(dst []byte, r rune) (out []byte, ok bool) {
	code, ok := t.codes[r]
	if !ok && t.more != nil {
		more, err := t.more.NewEncoder().Bytes([]byte(string(r)))
		return append(dst, more...), err == nil
	}
	for shift := 24; shift >= 0; shift -= 8 {
		if c := byte(code >> shift); c != 0 {
			dst = append(dst, c)
		}
	}
	return dst, ok
}

//go:embed facts/single.tsv
var singles string

// single returns the table of a set of one byte, nil for the others.
func single(name string) func() *table {
	_, line, ok := strings.Cut(singles, "\n"+name+"\t")
	if !ok {
		return nil
	}
	line, _, _ = strings.Cut(line, "\n")
	return sync.OnceValue(func() *table {
		t, c := newTable(false), byte(0x80)
		for _, r := range line {
			if r != utf8.RuneError {
				t.add([]byte{c}, r)
			}
			c++
		}
		return t
	})
}
