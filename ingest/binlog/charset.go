package binlog

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/replication"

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

// statementText returns a statement in UTF-8. The log has it in the character set of its client.
func (r *Reader) statementText(e *replication.QueryEvent) ([]byte, error) {
	if !slices.ContainsFunc(e.Query, func(b byte) bool { return b >= utf8.RuneSelf }) {
		return e.Query, nil
	}
	rows, err := r.control.Query(fmt.Sprint("SELECT character_set_name FROM information_schema.collations WHERE id = ", clientCollation(e.StatusVars)))
	if err != nil || rows == nil || rows[0][0] == "binary" || strings.HasPrefix(rows[0][0], "utf8") {
		return e.Query, err
	}
	return r.toUTF8(rows[0][0], e.Query)
}

// clientCollation returns the ID in a statement's status variables, or 0. It skips only the variables that servers write before it.
func clientCollation(status []byte) uint16 {
	const flags, sqlMode, autoIncrement, charset, catalog = 0, 1, 3, 4, 6
	for size := 0; len(status) > 2; status = status[min(1+size, len(status)):] {
		switch status[0] {
		case flags, autoIncrement:
			size = 4
		case sqlMode:
			size = 8
		case catalog:
			size = 1 + int(status[1])
		case charset:
			return binary.LittleEndian.Uint16(status[1:])
		default:
			return 0
		}
	}
	return 0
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
