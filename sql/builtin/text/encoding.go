package text

import (
	"encoding/base64"
	"encoding/hex"
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/charset"
	"datapunk/types/format"
)

func badEncoding(name string) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized encoding: \"%s\"", name)
}

// base64Line is the line length of base64 output.
const base64Line = 76

func encode(b []byte, name string) (string, error) {
	switch strings.ToLower(name) {
	case "hex":
		return hex.EncodeToString(b), nil
	case "base64":
		s := base64.StdEncoding.EncodeToString(b)
		var out strings.Builder
		for len(s) > base64Line {
			out.WriteString(s[:base64Line])
			out.WriteByte('\n')
			s = s[base64Line:]
		}
		out.WriteString(s)
		return out.String(), nil
	case "escape":
		var out []byte
		for _, c := range b {
			switch {
			case c == 0 || c >= utf8.RuneSelf:
				out = append(out, '\\', '0'+c>>6, '0'+c>>3&7, '0'+c&7)
			case c == '\\':
				out = append(out, '\\', '\\')
			default:
				out = append(out, c)
			}
		}
		return string(out), nil
	}
	return "", badEncoding(name)
}

func decode(s, name string) ([]byte, error) {
	switch strings.ToLower(name) {
	case "hex":
		return format.ParseHex(s)
	case "base64":
		return decodeBase64(s)
	case "escape":
		if strings.HasPrefix(s, `\x`) {
			return nil, pgerr.New(pgerr.InvalidTextRepresentation, "invalid input syntax for type bytea")
		}
		return format.ParseBytea(s)
	}
	return nil, badEncoding(name)
}

func decodeBase64(s string) ([]byte, error) {
	const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
	var out []byte
	var bits uint32
	n, end := 0, 0
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c == ' ' || c == '\t' || c == '\n' || c == '\r' {
			continue
		}
		value := 0
		if c == '=' {
			if end == 0 {
				switch n {
				case 2:
					end = 1
				case 3:
					end = 2
				default:
					return nil, pgerr.New(pgerr.InvalidParameterValue, "unexpected \"=\" while decoding base64 sequence")
				}
			}
		} else if value = strings.IndexByte(alphabet, c); value < 0 {
			size := next(s[i:], false)
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid symbol \"%s\" found while decoding base64 sequence", s[i:i+size])
		}
		bits = bits<<6 | uint32(value)
		if n++; n == 4 {
			out = append(out, byte(bits>>16))
			if end == 0 || end > 1 {
				out = append(out, byte(bits>>8))
			}
			if end == 0 || end > 2 {
				out = append(out, byte(bits))
			}
			bits, n = 0, 0
		}
	}
	if n != 0 {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "invalid base64 end sequence").
			WithHint("Input data is missing padding, is truncated, or is otherwise corrupted.")
	}
	return out, nil
}

// findCharset finds the source or destination of a conversion.
func findCharset(name, what string) (*charset.Set, error) {
	set := charset.Find(name)
	if set == nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid %sencoding name \"%s\"", what, name)
	}
	if !set.Converts() {
		return nil, pgerr.Unsupported("encoding %s", set.Name)
	}
	return set, nil
}

// convert brings bytes of one set to another.
func convert(b []byte, from, to string) ([]byte, error) {
	source, err := findCharset(from, "source ")
	if err != nil {
		return nil, err
	}
	target, err := findCharset(to, "destination ")
	if err != nil {
		return nil, err
	}
	if source == target || target.Name == "SQL_ASCII" {
		_, err := source.Length(b)
		return b, err
	}
	if !charset.Convertible(source, target) {
		return nil, pgerr.Newf(pgerr.UndefinedFunction, "default conversion function for encoding \"%s\" to \"%s\" does not exist", source.Name, target.Name)
	}
	if b, err = source.Decode(b); err != nil {
		return nil, err
	}
	return target.Encode(b)
}

func encodings(t function.Table) {
	t["binary_encode"], t["binary_decode"] = function.Map2E(encode), function.Map2E(decode)
	t["pg_convert_from"] = function.Map2E(func(b []byte, name string) (string, error) {
		out, err := convert(b, name, charset.UTF8.Name)
		return string(out), err
	})
	t["pg_convert_to"] = function.Map2E(func(s, name string) ([]byte, error) { return convert([]byte(s), charset.UTF8.Name, name) })
	t["pg_convert"] = function.Map3E(convert)
	t["length_in_encoding"] = function.Map2E(func(b []byte, name string) (int32, error) {
		set, err := findCharset(name, "")
		if err != nil {
			return 0, err
		}
		n, err := set.Length(b)
		return int32(n), err
	})
}
