package format

import (
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/bitstring"
	"datapunk/types/datetime"
	"datapunk/types/geometry"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// ParseText reads text as a value of type t with modifier mod (-1 none) into row
// i of out.
func ParseText(ctx *Context, t *types.Type, mod int32, text string, out *vector.Vector, i int) error {
	if ctx == nil {
		ctx = defaults
	}
	if t.Kind == types.Domain {
		root, mod := base(t, mod)
		if err := ParseText(ctx, root, mod, text, out, i); err != nil {
			return err
		}
		return CheckDomain(ctx, t, out, i)
	}
	t = t.Root()
	out.Nulls.Clear(i)
	if t.Form.Number() {
		n, err := t.Form.ReadNumber(text, ctx.Lax != nil && ctx.Lax.Load())
		vector.Of[int64](out)[i] = n
		return err
	}
	switch t.OID {
	case types.OIDText, types.OIDCstring, types.OIDUnknown, types.OIDRefcursor, types.OIDPgNodeTree, types.OIDAclitem:
		if err := CheckText(text); err != nil {
			return err
		}
		out.SetString(i, text)
		return nil
	case types.OIDInt4:
		n, err := ParseInt(text, 32, "integer")
		vector.Of[int32](out)[i] = int32(n)
		return err
	case types.OIDInt8:
		n, err := ParseInt(text, 64, "bigint")
		vector.Of[int64](out)[i] = n
		return err
	case types.OIDInt2:
		n, err := ParseInt(text, 16, "smallint")
		vector.Of[int16](out)[i] = int16(n)
		return err
	case types.OIDBool:
		b, err := parseBool(text)
		vector.Of[bool](out)[i] = b
		return err
	case types.OIDFloat8:
		f, err := ParseFloat(text, 64, "double precision")
		vector.Of[float64](out)[i] = f
		return err
	case types.OIDFloat4:
		f, err := ParseFloat(text, 32, "real")
		vector.Of[float32](out)[i] = float32(f)
		return err
	case types.OIDNumeric:
		d, err := numeric.ParseInput(text)
		if err == nil {
			d, err = d.CoerceTypmod(mod)
		}
		vector.Of[numeric.Decimal](out)[i] = d
		return err
	case types.OIDVarchar, types.OIDBPChar:
		if err := CheckText(text); err != nil {
			return err
		}
		fit, err := FitVarchar, error(nil)
		if t.OID == types.OIDBPChar {
			fit = FitChar
		}
		if text, err = fit(text, mod, false); err != nil {
			return err
		}
		out.SetString(i, text)
		return nil
	case types.OIDName:
		if err := CheckText(text); err != nil {
			return err
		}
		out.SetString(i, ClipName(text))
		return nil
	case types.OIDChar:
		vector.Of[int16](out)[i] = int16(ParseChar(text))
		return nil
	case types.OIDBytea:
		b, err := ParseBytea(text)
		if err != nil {
			return err
		}
		out.SetBytes(i, b)
		return nil
	case types.OIDDate:
		d, err := datetime.ParseDate(text, ctx.Datetime)
		vector.Of[datetime.Date](out)[i] = d
		return err
	case types.OIDTime:
		v, err := datetime.ParseTime(text, int(mod), ctx.Datetime)
		vector.Of[datetime.Time](out)[i] = v
		return err
	case types.OIDTimetz:
		v, err := datetime.ParseTimeTZ(text, int(mod), ctx.Datetime)
		vector.Of[datetime.TimeTZ](out)[i] = v
		return err
	case types.OIDTimestamp:
		v, err := datetime.ParseTimestamp(text, int(mod), ctx.Datetime)
		vector.Of[datetime.Timestamp](out)[i] = v
		return err
	case types.OIDTimestamptz:
		v, err := datetime.ParseTimestampTZ(text, int(mod), ctx.Datetime)
		vector.Of[datetime.Timestamp](out)[i] = v
		return err
	case types.OIDInterval:
		v, err := datetime.ParseInterval(text, mod, ctx.Datetime)
		vector.Of[datetime.Interval](out)[i] = v
		return err
	case types.OIDMoney:
		n, err := ParseMoney(text, ctx.Money())
		vector.Of[int64](out)[i] = n
		return err
	case types.OIDUUID:
		u, err := ParseUUID(text)
		if err != nil {
			return err
		}
		out.SetBytes(i, u[:])
		return nil
	case types.OIDBit, types.OIDVarbit:
		b, err := bitstring.Parse(text)
		if err != nil {
			return err
		}
		return setBits(t, mod, b, out, i)
	case types.OIDInet, types.OIDCidr, types.OIDMacaddr, types.OIDMacaddr8:
		return parseNetwork(t, text, out, i)
	case types.OIDJSON:
		if err := CheckText(text); err != nil {
			return err
		}
		if err := jsonb.Validate(text); err != nil {
			return err
		}
		out.SetString(i, text)
		return nil
	case types.OIDJSONB:
		if err := CheckText(text); err != nil {
			return err
		}
		b, err := jsonb.ParseUntil(text, ctx.Interrupt)
		if err != nil {
			return err
		}
		out.SetBytes(i, b)
		return nil
	case types.OIDJsonpath:
		if err := CheckText(text); err != nil {
			return err
		}
		if _, err := jsonpath.Parse(text); err != nil {
			return err
		}
		out.SetString(i, text)
		return nil
	case types.OIDXML:
		return parseXML(ctx, text, out, i)
	case types.OIDTsvector, types.OIDTsquery:
		return parseSearch(ctx, t, text, out, i)
	case types.OIDVoid:
		return nil
	case types.OIDRecord:
		return pgerr.New(pgerr.FeatureNotSupported, "input of anonymous composite types is not implemented")
	case types.OIDInt2Vector, types.OIDOidVector:
		return parseVector(ctx.Level, t, text, out, i)
	}
	switch {
	case t.Form != nil:
		if err := CheckText(text); err != nil {
			return err
		}
		return readForm(ctx, t.Form, t.Form.Read, text, mod, out, i)
	case geometric(t):
		b, err := geometry.Parse(t.Name, text, leadingFloat)
		if err == nil {
			out.SetBytes(i, b)
		}
		return err
	case isSnapshot(t):
		return parseSnapshot(t, text, out, i)
	case t.Phys == types.Int64:
		n, done, err := parseOID(ctx, t, text)
		if done {
			vector.Of[int64](out)[i] = n
			return err
		}
	case t.Kind == types.Enum:
		return parseLabel(ctx, t, text, out, i)
	case t.IsArray():
		return parseArray(ctx, t, mod, text, out, i)
	case t.Kind == types.Composite:
		return parseRecord(ctx, t, text, out, i)
	case t.Kind == types.Range:
		return parseRange(ctx, t, text, out, i)
	case t.Kind == types.Multirange:
		return parseMultirange(ctx, t, text, out, i)
	case t.Kind == types.Pseudo:
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot accept a value of type %s", t.Name)
	}
	return pgerr.Unsupported("type %s", TypeName(t, -1))
}

// CheckText returns an error (22021) unless text is valid UTF-8 without NUL.
func CheckText[T string | []byte](text T) error {
	const ones = 0x0101010101010101
	i := 0
	for ; i+8 <= len(text); i += 8 {
		b := text[i : i+8]
		x := uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | uint64(b[3])<<24 | uint64(b[4])<<32 | uint64(b[5])<<40 | uint64(b[6])<<48 | uint64(b[7])<<56
		if (x-ones|x)&(0x80*ones) != 0 { // a byte is zero or not ASCII
			return checkText(text)
		}
	}
	for ; i < len(text); i++ {
		if c := text[i]; c == 0 || c >= utf8.RuneSelf {
			return checkText(text)
		}
	}
	return nil
}

// checkText is the slow path. Like PostgreSQL's, its error shows as many bytes as the lead byte announces.
func checkText[T string | []byte](text T) error {
	for i := 0; i < len(text); {
		c := text[i]
		if c == 0 {
			return badUTF8(string(text[i : i+1]))
		}
		if c < utf8.RuneSelf {
			i++
			continue
		}
		r, n := utf8.DecodeRuneInString(string(text[i:min(i+utf8.UTFMax, len(text))]))
		if r == utf8.RuneError && n <= 1 {
			length := 1
			switch {
			case c >= 0xf0 && c < 0xf8:
				length = 4
			case c >= 0xe0 && c < 0xf0:
				length = 3
			case c >= 0xc0 && c < 0xe0:
				length = 2
			}
			return badUTF8(string(text[i:min(i+length, len(text))]))
		}
		i += n
	}
	return nil
}

func badUTF8(b string) error {
	const hex = "0123456789abcdef"
	s := make([]byte, 0, 24)
	for i := range len(b) {
		if i > 0 {
			s = append(s, ' ')
		}
		s = append(s, '0', 'x', hex[b[i]>>4], hex[b[i]&15])
	}
	return pgerr.Newf(pgerr.CharacterNotInRepertoire, "invalid byte sequence for encoding \"UTF8\": %s", s)
}

func syntax(name, text string) error {
	return pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid input syntax for type %s: \"%s\"", name, text)
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }

func trimSpace(s string) string {
	for len(s) > 0 && isSpace(s[0]) {
		s = s[1:]
	}
	for len(s) > 0 && isSpace(s[len(s)-1]) {
		s = s[:len(s)-1]
	}
	return s
}

// readForm stores what read, the Read or Receive of an extension's type, returns for an input.
func readForm(ctx *Context, form *types.Form, read func(string) (string, error), input string, mod int32, out *vector.Vector, i int) error {
	value, err := read(input)
	if notice, ok := err.(*pgerr.Error); ok && notice.Severity == "NOTICE" {
		ctx.SendNotice(notice)
	} else if err != nil {
		return err
	}
	if value, err = form.Fit(value, mod); err == nil {
		out.SetString(i, value)
	}
	return err
}
