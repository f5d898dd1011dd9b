package format

import (
	"encoding/base64"
	"encoding/hex"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/datetime"
	"datapunk/types/vector"
	"datapunk/types/xml"
)

func parseXML(ctx *Context, text string, out *vector.Vector, i int) error {
	if err := CheckText(text); err != nil {
		return err
	}
	if err := xml.Check(text, ctx.XMLDocument, ctx.Warn); err != nil {
		return err
	}
	out.SetString(i, text)
	return nil
}

func parseBinaryXML(ctx *Context, b []byte, out *vector.Vector, i int) error {
	if d, _ := xml.ReadDeclaration(string(b)); d.Encoding != "" && ctx.Decode != nil {
		var err error
		if b, err = ctx.Decode(d.Encoding, b); err != nil {
			return err
		}
	}
	return parseXML(ctx, string(b), out, i)
}

// Warn sends a warning about an input value to the client.
func (c *Context) Warn(message string) {
	if c != nil && c.Notice != nil {
		w := pgerr.New(pgerr.Warning, message)
		w.Severity = "WARNING"
		c.Notice(w)
	}
}

// AppendXML appends a value as XML content. Numbers, dates and booleans follow XML Schema, and arrays become elements. If
// escape is set, markup characters are escaped.
func AppendXML(dst []byte, ctx *Context, v *vector.Vector, i int, escape bool) ([]byte, error) {
	if ctx == nil {
		ctx = defaults
	}
	t := v.Type.Root()
	if t.IsArray() {
		return appendXMLArray(dst, ctx, t, v.Bytes(i))
	}
	i = v.Index(i)
	switch t.OID {
	case types.OIDBool:
		if vector.Of[bool](v)[i] {
			return append(dst, "true"...), nil
		}
		return append(dst, "false"...), nil
	case types.OIDDate:
		d := vector.Of[datetime.Date](v)[i]
		if !d.IsFinite() {
			return dst, endless("date")
		}
		return datetime.AppendJSONDate(dst, d), nil
	case types.OIDTimestamp, types.OIDTimestamptz:
		at := vector.Of[datetime.Timestamp](v)[i]
		if !at.IsFinite() {
			return dst, endless("timestamp")
		}
		if t.OID == types.OIDTimestamp {
			return datetime.AppendJSONTimestamp(dst, at), nil
		}
		var zone *datetime.Zone
		if ctx.Datetime != nil {
			zone = ctx.Datetime.Zone
		}
		return datetime.AppendJSONTimestampTZ(dst, at, zone), nil
	case types.OIDBytea:
		b := v.Bytes(i)
		if ctx.XMLHex {
			return append(dst, strings.ToUpper(hex.EncodeToString(b))...), nil
		}
		return appendBase64(dst, b), nil
	}
	text, err := Text(nil, ctx, v, i)
	if err != nil || t == types.XML || !escape {
		return append(dst, text...), err
	}
	return xml.AppendEscaped(dst, string(text)), nil
}

func endless(what string) error {
	return pgerr.Newf(pgerr.DatetimeFieldOverflow, "%s out of range", what).WithDetail("XML does not support infinite %s values.", what)
}

func appendXMLArray(dst []byte, ctx *Context, t *types.Type, b []byte) ([]byte, error) {
	elem := t.Elem
	if oid, _, ok := array.Header(b); ok && elem == nil {
		elem = ctx.typeByOID(oid)
	}
	a, err := array.Decode(b, elem)
	if err != nil {
		return dst, err
	}
	for k := range a.N {
		if err := ctx.PollInterrupt(k); err != nil {
			return dst, err
		}
		if a.Elems.Null(k) {
			continue
		}
		if dst, err = AppendXML(append(dst, "<element>"...), ctx, a.Elems, k, true); err != nil {
			return dst, err
		}
		dst = append(dst, "</element>"...)
	}
	return dst, nil
}

// appendBase64 appends base64 in lines of at most 72 characters.
func appendBase64(dst, b []byte) []byte {
	const line = 72 / 4 * 3
	for len(b) > line {
		dst = append(base64.StdEncoding.AppendEncode(dst, b[:line]), "\r\n"...)
		b = b[line:]
	}
	return base64.StdEncoding.AppendEncode(dst, b)
}
