package pgcrypto

import (
	"encoding/base64"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// ASCII armor (RFC 4880, 6.2): headers, base64 in lines, and a checksum.
const (
	armorBegin = "-----BEGIN PGP MESSAGE-----"
	armorEnd   = "-----END PGP MESSAGE-----"
	armorLine  = 76
)

func armors(t function.Table) {
	corrupt := func() error { return pgerr.New(pgerr.ExternalRoutineInvocationException, "Corrupt ascii-armor") }
	t["pg_armor"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		var headers string
		if len(args) > 1 {
			var err error
			if headers, err = armorHeaders(args[1], args[2], i); err != nil {
				return err
			}
		}
		out.SetString(i, armor(args[0].Bytes(i), headers))
		return nil
	})
	t["pg_dearmor"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		if _, body, ok := dearmor(args[0].String(i)); ok {
			if data, ok := unpacked(body); ok {
				out.SetBytes(i, data)
				return nil
			}
		}
		return corrupt()
	})
	t["pgp_armor_headers"] = function.Impl{Set: func(_ *function.Call, args []*vector.Vector) (function.Rows, error) {
		headers, _, ok := dearmor(args[0].String(0))
		if !ok {
			return nil, corrupt()
		}
		var list [][2]string
		for _, line := range headers {
			key, value, ok := strings.Cut(line, ": ")
			if !ok {
				return nil, corrupt()
			}
			list = append(list, [2]string{key, value})
		}
		return loop.List([]*types.Type{types.Text, types.Text}, len(list), func(cols []*vector.Vector, at, k int) {
			cols[0].SetString(at, list[k][0])
			cols[1].SetString(at, list[k][1])
		}), nil
	}}
}

func armorHeaders(keys, values *vector.Vector, i int) (string, error) {
	names, dims, err := array.Texts(keys, i)
	if err != nil {
		return "", err
	}
	texts, others, err := array.Texts(values, i)
	switch {
	case err != nil:
		return "", err
	case len(dims) > 1 || len(others) > 1:
		return "", pgerr.New(pgerr.ArraySubscriptError, "wrong number of array subscripts")
	case len(names) != len(texts):
		return "", pgerr.New(pgerr.ArraySubscriptError, "mismatched array dimensions")
	}
	var out strings.Builder
	for k := range names {
		for what, text := range map[string]*string{"key": names[k], "value": texts[k]} {
			wrong := ""
			switch {
			case text == nil:
				return "", pgerr.Newf(pgerr.NullValueNotAllowed, "null value not allowed for header %s", what)
			case strings.ContainsFunc(*text, func(r rune) bool { return r > 127 }):
				wrong = "non-ASCII characters"
			case what == "key" && strings.Contains(*text, ": "):
				wrong = "\": \""
			case strings.Contains(*text, "\n"):
				wrong = "newlines"
			}
			if wrong != "" {
				return "", pgerr.Newf(pgerr.InvalidParameterValue, "header %s must not contain %s", what, wrong)
			}
		}
		out.WriteString(*names[k] + ": " + *texts[k] + "\n")
	}
	return out.String(), nil
}

func armor(data []byte, headers string) string {
	var out strings.Builder
	out.WriteString(armorBegin + "\n" + headers + "\n")
	body := base64.StdEncoding.EncodeToString(data)
	for len(body) > 0 {
		n := min(len(body), armorLine)
		out.WriteString(body[:n] + "\n")
		body = body[n:]
	}
	out.WriteString("=" + base64.StdEncoding.EncodeToString(crc24(data)) + "\n" + armorEnd + "\n")
	return out.String()
}

// dearmor takes armor off, whatever kind of it stands between other text: the lines of headers, and behind them the body.
func dearmor(text string) (headers []string, body string, ok bool) {
	if _, text, ok = border(text, "-----BEGIN"); !ok {
		return nil, "", false
	}
	if text, _, ok = border(text, "-----END"); !ok {
		return nil, "", false
	}
	for text != "" && text[0] != '\n' && text[0] != '\r' {
		line, rest, _ := strings.Cut(text, "\n")
		headers, text = append(headers, strings.TrimSuffix(line, "\r")), rest
	}
	return headers, text, true
}

// border finds the line that begins with a word and ends with dashes, and gives what is before and behind it.
func border(text, word string) (before, behind string, ok bool) {
	for from := 0; ; from += len(word) {
		at := strings.Index(text[from:], word)
		if at < 0 {
			return "", "", false
		}
		if from += at; from > 0 && text[from-1] != '\n' {
			continue
		}
		rest := text[from+len(word):]
		end := strings.IndexFunc(rest, func(c rune) bool { return c == '-' || c < ' ' })
		if end < 0 || !strings.HasPrefix(rest[end:], "-----") {
			return "", "", false
		}
		if rest = rest[end+5:]; rest != "" && rest[0] != '\n' && rest[0] != '\r' {
			return "", "", false
		}
		return text[:from], strings.TrimPrefix(strings.TrimPrefix(rest, "\r"), "\n"), true
	}
}

// unpacked is the data of a body, whose checksum has to be right.
func unpacked(body string) (data []byte, ok bool) {
	at := strings.LastIndexByte(body, '=')
	if at < 1 || at+5 > len(body) {
		return nil, false
	}
	sum, err := base64.StdEncoding.DecodeString(body[at+1 : at+5])
	if err != nil {
		return nil, false
	}
	data, err = base64.StdEncoding.DecodeString(strings.Join(strings.Fields(body[:at-1]), ""))
	return data, err == nil && string(crc24(data)) == string(sum)
}

// crc24 is the checksum of armor (RFC 4880, 6.1).
func crc24(data []byte) []byte {
	crc := uint32(0xb704ce)
	for _, b := range data {
		crc ^= uint32(b) << 16
		for range 8 {
			if crc <<= 1; crc&0x1000000 != 0 {
				crc ^= 0x1864cfb
			}
		}
	}
	return []byte{byte(crc >> 16), byte(crc >> 8), byte(crc)}
}
