package shell

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgtype"
)

func (c column) isNumber() bool {
	switch c.oid {
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.Float4OID, pgtype.Float8OID, pgtype.NumericOID, pgtype.OIDOID:
		return true
	}
	return false
}

// jsonKeys numbers repeated column names, since most readers keep only one value of a key.
func jsonKeys(columns []column) (keys []string) {
	for _, c := range columns {
		key := c.name
		for n := 2; slices.Contains(keys, key) || key != c.name && slices.ContainsFunc(columns, func(o column) bool { return o.name == key }); n++ {
			key = fmt.Sprint(c.name, "_", n)
		}
		keys = append(keys, key)
	}
	return keys
}

// writeJSON writes one object per line.
func (p *printer) writeJSON() {
	keys, array := jsonKeys(p.columns), p.style.format == "json"
	if array && p.printed == 0 {
		p.w.WriteByte('[')
	}
	var b jsonBuffer
	b.encoder = json.NewEncoder(&b)
	b.encoder.SetEscapeHTML(false)
	for n, row := range p.rows {
		if array && p.printed+n > 0 {
			b.WriteString(",\n ")
		}
		b.WriteByte('{')
		for i, c := range row {
			if i > 0 {
				b.WriteByte(',')
			}
			b.quote(keys[i])
			b.WriteByte(':')
			b.value(p.columns[i], c)
		}
		if b.WriteByte('}'); !array {
			b.WriteByte('\n')
		}
		p.w.Write(b.Bytes())
		b.Reset()
	}
}

type jsonBuffer struct {
	bytes.Buffer
	encoder *json.Encoder
}

func (b *jsonBuffer) quote(text string) {
	_ = b.encoder.Encode(text) // cannot fail
	b.Truncate(b.Len() - len("\n"))
}

// value keeps all digits of a number. NaN and Infinity become strings.
func (b *jsonBuffer) value(of column, c cell) {
	verbatim := of.isNumber() || of.oid == pgtype.JSONOID || of.oid == pgtype.JSONBOID
	switch {
	case c.null:
		b.WriteString("null")
	case of.oid == pgtype.BoolOID:
		b.WriteString(strconv.FormatBool(c.text == "t"))
	case !verbatim || json.Compact(&b.Buffer, []byte(c.text)) != nil:
		b.quote(c.text)
	}
}
