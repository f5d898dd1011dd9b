package binlog

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqltype"
)

// toUTF8 converts logged text as the server does for a query. Its tables differ from the standard ones, mostly in unassigned codes.
func (r *Reader) toUTF8(charset string, raw []byte) ([]byte, error) {
	if strings.HasPrefix(charset, "utf") || charset == "ucs2" {
		return mysqltype.ToUTF8(charset, raw)
	}
	out := make([]byte, 0, len(raw))
	for rest, size := raw, 0; len(rest) > 0; rest = rest[size:] {
		size = min(characterSize(charset, rest), len(rest))
		if rest[0] < utf8.RuneSelf && charset != "swe7" {
			out = append(out, rest[0])
			continue
		}
		text, err := r.character(charset, rest[:size])
		if err != nil {
			return nil, err
		}
		out = append(out, text...)
	}
	return out, nil
}

// characterSize returns the length in bytes of the first character.
func characterSize(charset string, text []byte) int {
	switch first := text[0]; {
	case first < 0x81:
	case charset == "sjis" || charset == "cp932":
		if first < 0xa0 || first >= 0xe0 {
			return 2
		}
	case first == 0x8f && (charset == "ujis" || charset == "eucjpms"):
		return 3
	case charset == "gb18030" && len(text) > 1 && text[1] <= '9':
		return 4
	case slices.Contains([]string{"ujis", "eucjpms", "gb18030", "gbk", "gb2312", "big5", "euckr"}, charset):
		return 2
	}
	return 1
}

type character struct{ charset, code string }

const maxCharacters = 1 << 16

// character asks the server for a character once.
func (r *Reader) character(charset string, code []byte) (string, error) {
	if text, known := r.characters[character{charset, string(code)}]; known {
		return text, nil
	}
	rows, err := r.control.Query(fmt.Sprintf("SELECT IFNULL(CONVERT(CONVERT(X'%x' USING %s) USING utf8mb4), '?')", code, mysqllex.Quote(charset)))
	if err != nil {
		return "", err
	}
	if r.characters == nil || len(r.characters) >= maxCharacters {
		r.characters = map[character]string{}
	}
	r.characters[character{charset, string(code)}] = rows[0][0]
	return rows[0][0], nil
}
