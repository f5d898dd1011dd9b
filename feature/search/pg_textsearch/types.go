package pg_textsearch

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
)

// query is a bm25query. index is what regclass accepts, or empty.
type query struct{ index, text string }

func (q query) encode() string { return q.index + "\x00" + q.text }

func decodeQuery(stored string) (q query) {
	q.index, q.text, _ = strings.Cut(stored, "\x00")
	return q
}

// parseQuery reads index:text or text. Before a colon, unquoted white space rules out a name.
func parseQuery(text string) query {
	quoted := false
	for i, c := range []byte(text) {
		switch {
		case c == '"':
			quoted = !quoted
		case quoted:
		case c <= ' ':
			return query{text: text}
		case c == ':':
			return query{text[:i], text[i+1:]}
		}
	}
	return query{text: text}
}

var queryForm = textForm(func(text string) (string, error) { return parseQuery(text).encode(), nil },
	func(dst []byte, stored string) []byte {
		q := decodeQuery(stored)
		if parseQuery(q.text) != q {
			dst = append(append(dst, q.index...), ':')
		}
		return append(dst, q.text...)
	})

// A bm25vector is stored as its text, index:{lexeme:count,…}, with the entries in order.
var vectorForm = textForm(readVector, func(dst []byte, stored string) []byte { return append(dst, stored...) })

func readVector(text string) (string, error) {
	index, rest, opened := strings.Cut(text, ":{")
	rest, closed := strings.CutSuffix(rest, "}")
	entries, valid := strings.FieldsFunc(rest, func(c rune) bool { return c == ',' }), opened && closed
	for i, entry := range entries {
		lexeme, count, _ := strings.Cut(entry, ":")
		n, err := strconv.ParseUint(count, 10, 31)
		entries[i], valid = lexeme+"\x00"+strconv.FormatUint(n, 10), valid && err == nil // a prefix sorts first
	}
	if !valid {
		return "", pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid input syntax for type bm25vector: \"%s\"", text)
	}
	slices.Sort(entries)
	return index + ":{" + strings.ReplaceAll(strings.Join(entries, ","), "\x00", ":") + "}", nil
}

// textForm has its text as its binary form.
func textForm(read func(string) (string, error), write func([]byte, string) []byte) *types.Form {
	return &types.Form{Read: read, Write: write, Send: write, Recode: types.RecodeAll, Receive: func(wire string) (string, error) {
		if err := format.CheckText(wire); err != nil {
			return "", err
		}
		return read(wire)
	}}
}
