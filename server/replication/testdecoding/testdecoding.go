// Package testdecoding implements the output plugin test_decoding, which prints each change as a line of text in PostgreSQL's
// format.
package testdecoding

import (
	"bytes"
	"fmt"

	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/replication/decode"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

type output struct {
	session decode.Session
	sink    decode.Sink

	xids, timestamps, binary, skipEmpty, onlyLocal bool

	announced bool // BEGIN is written
	line      []byte
	value     []byte
	table     *decode.Table
	labels    []string // of its columns: name[type]:
}

// Start is the decode.Plugin.
func Start(session decode.Session, options []decode.Option, sink decode.Sink) (decode.Output, error) {
	o := &output{session: session, sink: sink, xids: true}
	var rewrites, stream bool // a transaction comes whole, which a reader that allows streaming takes too
	flags := map[string]*bool{"include-xids": &o.xids, "include-timestamp": &o.timestamps, "force-binary": &o.binary,
		"skip-empty-xacts": &o.skipEmpty, "only-local": &o.onlyLocal, "include-rewrites": &rewrites, "stream-changes": &stream}
	for _, option := range options {
		value := "(null)"
		on, ok := true, true
		if option.Value != nil {
			value = *option.Value
			on, ok = setting.ParseBool(value)
		}
		switch flag := flags[option.Name]; {
		case flag == nil:
			return nil, failure("option \"%s\" = \"%s\" is unknown", option.Name, value)
		case !ok:
			return nil, failure("could not parse value \"%s\" for parameter \"%s\"", value, option.Name)
		default:
			*flag = on
		}
	}
	if rewrites {
		return nil, pgerr.Unsupported("the option include-rewrites")
	}
	return o, nil
}

func failure(message string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
}

func (o *output) Binary() bool { return o.binary }

func (o *output) write(t *decode.Transaction, at kv.Position) error {
	if o.onlyLocal && t.Origin != nil {
		return nil
	}
	return o.sink(at, t.XID, o.line)
}

// word begins a line with BEGIN or COMMIT.
func (o *output) word(word string, t *decode.Transaction) {
	if o.line = append(o.line[:0], word...); o.xids {
		o.line = fmt.Appendf(o.line, " %d", uint32(t.XID))
	}
}

func (o *output) Begin(t *decode.Transaction) error {
	if o.announced = false; o.skipEmpty {
		return nil
	}
	return o.announce(t)
}

func (o *output) announce(t *decode.Transaction) error {
	if o.announced {
		return nil
	}
	o.announced = true
	o.word("BEGIN", t)
	return o.write(t, t.Start)
}

func (o *output) Commit(t *decode.Transaction) error {
	if !o.announced {
		return nil
	}
	if o.word("COMMIT", t); o.timestamps {
		o.line = format.AppendText(append(o.line, " (at "...), o.session.Format(), vector.Value(types.Timestamptz, decode.Micros(t.Time)), 0)
		o.line = append(o.line, ')')
	}
	return o.write(t, t.End)
}

func name(t *decode.Transaction, r *desc.Relation) string {
	return format.QuoteIdent(t.Catalog.Schema(r.Schema).Name) + "." + format.QuoteIdent(r.Name)
}

func (o *output) Change(t *decode.Transaction, c *decode.Change) (err error) {
	if err := o.announce(t); err != nil {
		return err
	}
	if o.table != c.Table {
		o.table, o.labels = c.Table, o.labels[:0]
		for i, typ := range c.Table.Types {
			o.labels = append(o.labels, " "+format.QuoteIdent(c.Table.Columns[i].Name)+"["+o.session.TypeName(t.Catalog, typ)+"]:")
		}
	}
	o.line = append(append(o.line[:0], "table "...), name(t, c.Table.Relation)...)
	switch {
	case c.Kind == note.Inserted:
		err = o.row(": INSERT:", c.New, true)
	case c.Kind == note.Deleted && c.Old == nil:
		o.line = append(o.line, ": DELETE: (no-tuple-data)"...)
	case c.Kind == note.Deleted:
		err = o.row(": DELETE:", c.Old, false)
	case c.Old == nil:
		err = o.row(": UPDATE:", c.New, true)
	default:
		if err = o.row(": UPDATE: old-key:", c.Old, false); err == nil {
			err = o.row(" new-tuple:", c.New, true)
		}
	}
	if err != nil {
		return err
	}
	return o.write(t, t.At)
}

// row appends a heading and the columns of a row, with or without those that are null.
func (o *output) row(heading string, row decode.Row, nulls bool) (err error) {
	o.line = append(o.line, heading...)
	for i, v := range row {
		if o.table.Columns[i].Dropped || v.Null(0) && !nulls {
			continue
		}
		if o.line = append(o.line, o.labels[i]...); v.Null(0) {
			o.line = append(o.line, "null"...)
			continue
		}
		if o.value, err = format.Text(o.value[:0], o.session.Format(), v, 0); err != nil {
			return err
		}
		o.line = appendLiteral(o.line, o.table.Types[i].OID, o.value)
	}
	return nil
}

// appendLiteral appends the text of a value as SQL would have it.
func appendLiteral(dst []byte, typ types.OID, text []byte) []byte {
	switch typ {
	case types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDOid, types.OIDFloat4, types.OIDFloat8, types.OIDNumeric:
		return append(dst, text...)
	case types.OIDBool:
		return fmt.Append(dst, text[0] == 't')
	case types.OIDBit, types.OIDVarbit:
		dst = append(dst, 'B')
	}
	return append(append(append(dst, '\''), bytes.ReplaceAll(text, []byte("'"), []byte("''"))...), '\'')
}

func (o *output) Truncate(t *decode.Transaction, what *note.Truncation) error {
	if err := o.announce(t); err != nil {
		return err
	}
	o.line = append(o.line[:0], "table "...)
	for i, oid := range what.Tables {
		if i > 0 {
			o.line = append(o.line, ", "...)
		}
		o.line = append(o.line, name(t, t.Catalog.Relation(oid))...)
	}
	if o.line = append(o.line, ": TRUNCATE:"...); what.Restart {
		o.line = append(o.line, " restart_seqs"...)
	}
	if what.Cascade {
		o.line = append(o.line, " cascade"...)
	} else if !what.Restart {
		o.line = append(o.line, " (no-flags)"...)
	}
	return o.write(t, t.At)
}

func (o *output) Message(t *decode.Transaction, m *note.Message) error {
	transactional := 0
	if m.Transactional {
		transactional = 1
	}
	o.line = fmt.Appendf(o.line[:0], "message: transactional: %d prefix: %s, sz: %d content:%s", transactional, m.Prefix, len(m.Content), m.Content)
	return o.write(t, t.At)
}
