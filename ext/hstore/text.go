package hstore

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types/format"
)

// reader takes the text of a set apart: key=>text pairs with commas between them.
type reader struct {
	text string
	at   int
}

func space(c byte) bool { return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f' }

var unexpectedEnd = "Unexpected end of string"

func (r *reader) unexpected() error {
	_, n := utf8.DecodeRuneInString(r.text[r.at:])
	return pgerr.Newf(pgerr.InternalError, "Syntax error near \"%s\" at position %d", r.text[r.at:r.at+n], r.at)
}

// word reads a key, or a text behind =>, in which = stands for itself. There is none at the end.
func (r *reader) word(text bool) (word string, quoted, found bool, err error) {
	for r.at < len(r.text) && space(r.text[r.at]) {
		r.at++
	}
	if r.at == len(r.text) {
		return "", false, false, nil
	}
	if r.text[r.at] == '=' && !text {
		return "", false, false, r.unexpected()
	}
	if quoted = r.text[r.at] == '"'; quoted {
		r.at++
	}
	var b strings.Builder
	for start := r.at; ; r.at++ {
		if r.at == len(r.text) {
			if quoted {
				return "", false, false, pgerr.New(pgerr.InternalError, unexpectedEnd)
			}
			return b.String(), false, true, nil
		}
		c := r.text[r.at]
		switch {
		case c == '\\':
			if r.at++; r.at == len(r.text) {
				return "", false, false, pgerr.New(pgerr.InternalError, unexpectedEnd)
			}
			c = r.text[r.at]
		case quoted && c == '"', !quoted && space(c):
			r.at++
			return b.String(), quoted, true, nil
		case quoted:
		case c == '=' && !text, c == ',' && text && r.at > start:
			return b.String(), false, true, nil
		}
		b.WriteByte(c)
	}
}

// past reads a sign, perhaps behind blanks, and tells whether the text has ended instead.
func (r *reader) past(sign byte, blanks bool) (ended bool, err error) {
	for blanks && r.at < len(r.text) && space(r.text[r.at]) {
		r.at++
	}
	switch {
	case r.at == len(r.text):
		return true, nil
	case r.text[r.at] != sign:
		return false, r.unexpected()
	}
	r.at++
	return false, nil
}

func read(text string) (string, error) {
	const bytesPerPair = 100
	if err := budget.Check(bytesPerPair * int64(strings.Count(text, "=>"))); err != nil {
		return "", err
	}
	r := &reader{text: text}
	var pairs []pair
	for {
		key, _, found, err := r.word(false)
		if err != nil {
			return "", err
		}
		if !found {
			break
		}
		p := pair{key: key}
		for i, sign := range []byte("=>") {
			if ended, err := r.past(sign, i == 0); err != nil {
				return "", err
			} else if ended {
				return "", pgerr.New(pgerr.InternalError, unexpectedEnd)
			}
		}
		quoted := false
		if p.text, quoted, found, err = r.word(true); err != nil {
			return "", err
		} else if !found {
			return "", pgerr.New(pgerr.InternalError, unexpectedEnd)
		}
		if !quoted && strings.EqualFold(p.text, "null") {
			p.text, p.null = "", true
		}
		pairs = append(pairs, p)
		if ended, err := r.past(',', true); err != nil {
			return "", err
		} else if ended {
			break
		}
	}
	return setOf(pairs).encode(), nil
}

var escape = strings.NewReplacer(`"`, `\"`, `\`, `\\`)

func write(dst []byte, value string) []byte {
	for i, p := range decode(value) {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		dst = append(append(append(dst, '"'), escape.Replace(p.key)...), `"=>`...)
		if p.null {
			dst = append(dst, "NULL"...)
		} else {
			dst = append(append(append(dst, '"'), escape.Replace(p.text)...), '"')
		}
	}
	return dst
}

func send(dst []byte, value string) []byte {
	s := decode(value)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(s)))
	for _, p := range s {
		dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(p.key))), p.key...)
		if p.null {
			dst = binary.BigEndian.AppendUint32(dst, 1<<32-1)
		} else {
			dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(p.text))), p.text...)
		}
	}
	return dst
}

func receive(wire string) (string, error) {
	short := pgerr.New(pgerr.ProtocolViolation, "insufficient data left in message")
	length := func() (int32, error) {
		if len(wire) < 4 {
			return 0, short
		}
		n := int32(binary.BigEndian.Uint32([]byte(wire[:4])))
		wire = wire[4:]
		return n, nil
	}
	text := func(n int32) (string, error) {
		if int(n) > len(wire) {
			return "", short
		}
		t := wire[:n]
		wire = wire[n:]
		return t, format.CheckText(t)
	}
	count, err := length()
	if err != nil {
		return "", err
	}
	const most = 1073741823 / 40 // what PostgreSQL has room for
	if count < 0 || count > most {
		return "", pgerr.Newf(pgerr.ProgramLimitExceeded, "number of pairs (%d) exceeds the maximum allowed (%d)", count, most)
	}
	var pairs []pair
	for range count {
		n, err := length()
		if err != nil {
			return "", err
		}
		if n < 0 {
			return "", noKey()
		}
		p := pair{}
		if p.key, err = text(n); err != nil {
			return "", err
		}
		if n, err = length(); err != nil {
			return "", err
		}
		if p.null = n < 0; !p.null {
			if p.text, err = text(n); err != nil {
				return "", err
			}
		}
		pairs = append(pairs, p)
	}
	if wire != "" {
		return "", pgerr.New(pgerr.InvalidBinaryRepresentation, "incorrect binary data format")
	}
	return setOf(pairs).encode(), nil
}

func noKey() error {
	return pgerr.New(pgerr.NullValueNotAllowed, "null value not allowed for hstore key")
}

func notImplemented(string) (string, error) {
	return "", pgerr.New(pgerr.InternalError, "Not implemented")
}

// recode converts the keys and texts of a binary form: each stands behind its length, and all behind their count.
func recode(wire []byte, convert func([]byte) ([]byte, error)) ([]byte, error) {
	count := min(4, len(wire))
	out, rest := slices.Clone(wire[:count]), wire[count:]
	for len(rest) >= 4 {
		n := int(int32(binary.BigEndian.Uint32(rest)))
		if n > len(rest)-4 {
			break
		}
		if n < 0 {
			out, rest = append(out, rest[:4]...), rest[4:]
			continue
		}
		text, err := convert(rest[4 : 4+n])
		if err != nil {
			return nil, err
		}
		out, rest = append(binary.BigEndian.AppendUint32(out, uint32(len(text))), text...), rest[4+n:]
	}
	return append(out, rest...), nil
}
