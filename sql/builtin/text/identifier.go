package text

import (
	"strings"
	"unicode/utf8"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

func identifiers(t function.Table) {
	t["quote_ident"] = function.Map1C(func(c *function.Call, name string) (string, error) { return c.Env.Format.Quoting().Ident(name), nil })
	t["quote_literal"] = function.Map1(format.QuoteLiteral)
	nullable := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		if args[0].Null(i) {
			out.SetString(i, "NULL")
			return nil
		}
		text, err := appendCast(nil, c, args[0], i)
		out.SetString(i, format.QuoteLiteral(string(text)))
		return err
	})
	t["quote_nullable"], t["quote_nullable(anyelement)"] = nullable, nullable
	t["quote_literal(anyelement)"] = nullable
	t["parse_ident"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		list, err := ParseIdent(args[0].String(i), vector.Of[bool](args[1])[args[1].Index(i)])
		if err != nil {
			return err
		}
		out.SetBytes(i, array.OfTexts(list))
		return nil
	})
}

func identStart(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c >= utf8.RuneSelf
}

// ParseIdent splits a qualified name; strict refuses text after it.
func ParseIdent(whole string, strict bool) ([]string, error) {
	const bytesPerPart = 64
	if err := budget.Check(bytesPerPart * int64(strings.Count(whole, "."))); err != nil {
		return nil, err
	}
	bad := func() *pgerr.Error {
		return pgerr.Newf(pgerr.InvalidParameterValue, "string is not a valid identifier: \"%s\"", whole)
	}
	s := strings.TrimLeft(whole, " \t\n\r\f\v")
	var list []string
	afterDot := false
	for {
		missing := s == ""
		switch {
		case !missing && s[0] == '"':
			var b strings.Builder
			rest := s[1:]
			for {
				end := strings.IndexByte(rest, '"')
				if end < 0 {
					return nil, bad().WithDetail("String has unclosed double quotes.")
				}
				b.WriteString(rest[:end])
				rest = rest[end+1:]
				if !strings.HasPrefix(rest, `"`) {
					break
				}
				b.WriteByte('"')
				rest = rest[1:]
			}
			if b.Len() == 0 {
				return nil, bad().WithDetail("Quoted identifier must not be empty.")
			}
			list, s = append(list, b.String()), rest
		case !missing && identStart(s[0]):
			end := 1
			for end < len(s) && (identStart(s[end]) || s[end] >= '0' && s[end] <= '9' || s[end] == '$') {
				end++
			}
			list, s = append(list, textutil.LowerASCII(s[:end])), s[end:]
		default:
			switch {
			case !missing && s[0] == '.':
				return nil, bad().WithDetail("No valid identifier before \".\".")
			case afterDot:
				return nil, bad().WithDetail("No valid identifier after \".\".")
			}
			return nil, bad()
		}
		s = strings.TrimLeft(s, " \t\n\r\f\v")
		if strings.HasPrefix(s, ".") {
			afterDot = true
			s = strings.TrimLeft(s[1:], " \t\n\r\f\v")
			continue
		}
		if s != "" && strict {
			return nil, bad()
		}
		return list, nil
	}
}
