// Package charset converts between UTF8 and the other character sets that PostgreSQL knows (manual, 24.3).
//
// Single-byte encodings are defined by facts/single.tsv, which was read from a PostgreSQL 15 server. Multibyte encodings come
// from golang.org/x/text, with the corrections in facts/several.tsv. EUC_TW, JOHAB, MULE_INTERNAL and the two encodings of JIS
// X 0213 are known by name only.
package charset

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/types/format"
)

// Set is one character set. UTF8 and SQL_ASCII convert nothing.
type Set struct {
	ID    int32 // as pg_char_to_encoding numbers it
	Name  string
	Width int           // bytes of a character, at the most
	table func() *table // nil: it converts nothing
	multi *multi        // nil: all characters have one byte
}

// UTF8 is the server's.
var UTF8 = Find("UTF8")

// sets are all, by ID.
var sets = func() (list []*Set) {
	const names = "SQL_ASCII EUC_JP EUC_CN EUC_KR EUC_TW EUC_JIS_2004 UTF8 MULE_INTERNAL LATIN1 LATIN2 LATIN3 LATIN4 LATIN5 LATIN6 LATIN7 LATIN8 LATIN9 LATIN10 " +
		"WIN1256 WIN1258 WIN866 WIN874 KOI8R WIN1251 WIN1252 ISO_8859_5 ISO_8859_6 ISO_8859_7 ISO_8859_8 WIN1250 WIN1253 WIN1254 WIN1255 WIN1257 KOI8U " +
		"SJIS BIG5 GBK UHC GB18030 JOHAB SHIFT_JIS_2004"
	const widths = "133343441111111111111111111111111112222432"
	for i, name := range strings.Fields(names) {
		s := &Set{ID: int32(i), Name: name, Width: int(widths[i] - '0'), table: single(name)}
		if m := several[name]; m != nil {
			s.multi, s.table = m, m.table(name)
		}
		list = append(list, s)
	}
	return list
}()

// aliases are other names of sets, bare.
var aliases = map[string]string{"unicode": "utf8", "iso88591": "latin1", "iso88592": "latin2",
	"iso88593": "latin3", "iso88594": "latin4", "iso88599": "latin5", "iso885910": "latin6", "iso885913": "latin7", "iso885914": "latin8",
	"iso885915": "latin9", "iso885916": "latin10", "windows1250": "win1250", "windows1251": "win1251", "windows1252": "win1252",
	"windows1253": "win1253", "windows1254": "win1254", "windows1255": "win1255", "windows1256": "win1256", "windows1257": "win1257",
	"windows1258": "win1258", "windows866": "win866", "windows874": "win874", "win": "win1251", "alt": "win866", "abc": "win1258",
	"tcvn": "win1258", "tcvn5712": "win1258", "vscii": "win1258", "koi8": "koi8r", "shiftjis": "sjis", "mskanji": "sjis",
	"win932": "sjis", "windows932": "sjis", "win936": "gbk", "windows936": "gbk", "win949": "uhc", "windows949": "uhc",
	"win950": "big5", "windows950": "big5"}

// bare is a name without case and punctuation.
func bare(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'A' && r <= 'Z':
			return r + 32
		case r >= 'a' && r <= 'z' || r >= '0' && r <= '9':
			return r
		}
		return -1
	}, name)
}

// byName has them by their names as they are written and bare.
var byName = func() map[string]*Set {
	m := map[string]*Set{}
	for _, s := range sets {
		m[s.Name], m[bare(s.Name)] = s, s
	}
	for alias, name := range aliases {
		m[alias] = m[name]
	}
	return m
}()

// Find returns the set of a name, or nil.
func Find(name string) *Set {
	if s := byName[name]; s != nil {
		return s
	}
	return byName[bare(name)]
}

// ByID returns the set of a number, or nil.
func ByID(id int32) *Set {
	if id < 0 || int(id) >= len(sets) {
		return nil
	}
	return sets[id]
}

// Converts reports whether text can be converted to and from the set.
func (s *Set) Converts() bool { return s.table != nil || s == UTF8 || s.Name == "SQL_ASCII" }

// relatives are sets that PostgreSQL converts into each other; all others only go to UTF8 and back.
var relatives = []string{"LATIN2 WIN1250", "ISO_8859_5 KOI8R WIN1251 WIN866", "EUC_JP SJIS"}

// Convertible reports whether there is a conversion between two sets.
func Convertible(from, to *Set) bool {
	for _, group := range relatives {
		if names := strings.Fields(group); slices.Contains(names, from.Name) && slices.Contains(names, to.Name) {
			return true
		}
	}
	return from.Plain() || to.Plain()
}

// Plain reports whether text of the set is taken as UTF8.
func (s *Set) Plain() bool { return s.table == nil }

// Embeds reports whether ASCII bytes may occur within multibyte characters.
func (s *Set) Embeds() bool { return s.multi != nil && s.multi.last < 0x80 }

// Whole returns the length of the longest prefix of b that consists of whole characters.
func (s *Set) Whole(b []byte) (n int) {
	for n < len(b) {
		size := 1
		if s.multi != nil && b[n] >= 0x80 {
			size = s.multi.size(b[n:])
		}
		if n+size > len(b) {
			return n
		}
		n += size
	}
	return n
}

// Decode brings bytes of the set to UTF8, and checks them (22021, 22P05).
func (s *Set) Decode(b []byte) ([]byte, error) {
	if s.table == nil || ascii(b) {
		return b, format.CheckText(b)
	}
	t, out := s.table(), make([]byte, 0, 2*len(b))
	for len(b) > 0 {
		n, err := s.next(b)
		if err != nil {
			return nil, err
		}
		if b[0] < 0x80 {
			out = append(out, b[0])
		} else if r, ok := t.decode(b[:n]); ok {
			out = utf8.AppendRune(out, r)
		} else {
			return nil, untranslatable(b[:n], s.Name, UTF8.Name)
		}
		b = b[n:]
	}
	return out, nil
}

// Encode brings UTF8 to the set; characters that it lacks are an error (22P05).
func (s *Set) Encode(b []byte) ([]byte, error) {
	if s.table == nil || ascii(b) {
		return b, nil
	}
	t, out := s.table(), make([]byte, 0, len(b))
	for _, r := range string(b) {
		if r < 0x80 {
			out = append(out, byte(r))
			continue
		}
		var ok bool
		if out, ok = t.encode(out, r); !ok {
			return nil, untranslatable([]byte(string(r)), UTF8.Name, s.Name)
		}
	}
	return out, nil
}

// Length counts the characters of bytes in the set, and checks them (22021).
func (s *Set) Length(b []byte) (n int, err error) {
	if s == UTF8 {
		return utf8.RuneCount(b), format.CheckText(b)
	}
	for ; len(b) > 0; n++ {
		size, err := s.next(b)
		if err != nil {
			return 0, err
		}
		b = b[size:]
	}
	return n, nil
}

// next measures the first character and checks its bytes.
func (s *Set) next(b []byte) (n int, err error) {
	n, ok := 1, b[0] != 0
	if s.multi != nil && b[0] >= 0x80 {
		if n = s.multi.size(b); n > len(b) {
			n, ok = len(b), false
		} else {
			ok = s.multi.valid(b[:n])
		}
	}
	if !ok {
		return 0, pgerr.Newf(pgerr.CharacterNotInRepertoire, "invalid byte sequence for encoding \"%s\": %s", s.Name, hexes(b[:n]))
	}
	return n, nil
}

func ascii(b []byte) bool {
	for _, c := range b {
		if c >= 0x80 || c == 0 {
			return false
		}
	}
	return true
}

func untranslatable(b []byte, from, to string) error {
	return pgerr.Newf(pgerr.UntranslatableCharacter, "character with byte sequence %s in encoding \"%s\" has no equivalent in encoding \"%s\"", hexes(b), from, to)
}

// hexes writes bytes as PostgreSQL does in errors.
func hexes(b []byte) string {
	var out strings.Builder
	for i, c := range b {
		if i > 0 {
			out.WriteByte(' ')
		}
		fmt.Fprintf(&out, "0x%02x", c)
	}
	return out.String()
}
