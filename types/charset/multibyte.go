package charset

import (
	_ "embed"
	"encoding/hex"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
)

// multi describes a multibyte encoding.
type multi struct {
	encoding.Encoding
	last  int                 // the least last byte in the lines of facts/several.tsv
	size  func(b []byte) int  // of the first character, whose first byte is not ASCII; more than 1 if b ends too soon to tell
	valid func(c []byte) bool // reports whether the bytes form a valid character
}

var several = map[string]*multi{
	"EUC_JP":  {japanese.EUCJP, 0xa1, sizeEUC, validEUC},
	"EUC_CN":  {simplifiedchinese.GBK, 0xa1, sizeTwo, validEUC},
	"EUC_KR":  {korean.EUCKR, 0xa1, sizeTwo, validEUC},
	"SJIS":    {japanese.ShiftJIS, 0x40, sizeSJIS, validSJIS},
	"BIG5":    {traditionalchinese.Big5, 0x40, sizeTwo, noNUL},
	"GBK":     {simplifiedchinese.GBK, 0x40, sizeTwo, noNUL},
	"UHC":     {korean.EUCKR, 0x40, sizeTwo, noNUL},
	"GB18030": {simplifiedchinese.GB18030, 0x40, sizeGB18030, validGB18030},
}

const (
	ss2 = 0x8e // begins two bytes in EUC_JP, half-width kana
	ss3 = 0x8f // begins three, JIS X 0212
)

func sizeTwo([]byte) int { return 2 }

func sizeEUC(b []byte) int {
	if b[0] == ss3 {
		return 3
	}
	return 2
}

func sizeSJIS(b []byte) int {
	if kana(b[0]) {
		return 1
	}
	return 2
}

func sizeGB18030(b []byte) int {
	if len(b) > 1 && within(b[1], '0', '9') {
		return 4
	}
	return 2
}

func noNUL(c []byte) bool { return !strings.Contains(string(c), "\x00") }

func validEUC(c []byte) bool {
	if c[0] == ss2 {
		return kana(c[1])
	}
	if c[0] == ss3 {
		c = c[1:]
	}
	return within(c[0], 0xa1, 0xfe) && within(c[1], 0xa1, 0xfe)
}

func validSJIS(c []byte) bool {
	return len(c) == 1 || (within(c[0], 0x81, 0x9f) || within(c[0], 0xe0, 0xfc)) && (within(c[1], 0x40, 0x7e) || within(c[1], 0x80, 0xfc))
}

func validGB18030(c []byte) bool {
	if len(c) == 4 {
		return within(c[0], 0x81, 0xfe) && within(c[2], 0x81, 0xfe) && within(c[3], '0', '9')
	}
	return within(c[0], 0x81, 0xfe) && (within(c[1], 0x40, 0x7e) || within(c[1], 0x80, 0xfe))
}

func kana(c byte) bool { return within(c, 0xa1, 0xdf) }

func within(c, from, to byte) bool { return c >= from && c <= to }

//go:embed facts/several.tsv
var differences string

// table reads the library's set, with PostgreSQL's differences.
func (m *multi) table(name string) func() *table {
	return sync.OnceValue(func() *table {
		rows := map[string]string{}
		var codes [][2]string
		for line := range strings.Lines(differences) {
			f := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
			switch {
			case f[0] != name:
			case f[1] == "=":
				codes = append(codes, [2]string{f[2], f[3]})
			default:
				rows[f[1]] = f[2]
			}
		}
		t, decoder := newTable(name == "SJIS"), m.NewDecoder()
		row := func(lead []byte) {
			if chars, ok := rows[hex.EncodeToString(lead)]; ok {
				last := byte(m.last)
				for _, r := range chars {
					if r != ' ' {
						t.add(append(lead, last), r)
					}
					last++
				}
				return
			}
			for last := m.last; last <= 0xfe; last++ {
				code := append(lead, byte(last))
				if out, err := decoder.Bytes(code); err == nil {
					if r := []rune(string(out)); len(r) == 1 && r[0] != '\ufffd' {
						t.add(code, r[0])
					}
				}
			}
		}
		if name == "SJIS" {
			for c := 0xa1; c <= 0xdf; c++ { // half-width kana
				t.add([]byte{byte(c)}, rune(c)-0xa1+'｡')
			}
		}
		for lead := 0x81; lead <= 0xfe; lead++ {
			if m.last < 0xa1 || lead >= 0xa1 || lead == ss2 && name == "EUC_JP" {
				row([]byte{byte(lead)})
			}
		}
		if name == "EUC_JP" {
			for lead := 0xa1; lead <= 0xfe; lead++ {
				row([]byte{ss3, byte(lead)})
			}
		}
		for _, c := range codes {
			code, _ := strconv.ParseUint(c[1], 16, 32)
			t.codes[[]rune(c[0])[0]] = uint32(code)
		}
		if name == "GB18030" { // four bytes stand for the rest of Unicode
			t.more = m
		}
		return t
	})
}
