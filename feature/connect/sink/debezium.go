package sink

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	pgjson "datapunk/sql/builtin/json"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// encoder writes rows as JSON. It keeps its first error.
type encoder struct {
	pgjson.Writer
	connect bool // in Kafka Connect's types instead of as to_json does
	err     error
}

func newEncoder(s ext.Session, connect bool) *encoder {
	return &encoder{Writer: pgjson.Writer{Env: s.Env()}, connect: connect}
}

// connectTypes are the types that are not strings in Kafka Connect.
var connectTypes = map[types.OID]string{types.OIDBool: "boolean", types.OIDInt2: "int16", types.OIDInt4: "int32", types.OIDInt8: "int64",
	types.OIDFloat4: "float", types.OIDFloat8: "double", types.OIDBytea: "bytes"}

// connectSchema returns the Kafka Connect schema of a nullable value.
func connectSchema(t *types.Type) map[string]any {
	if t = t.BaseType(); isList(t) {
		return map[string]any{"type": "array", "optional": true, "items": connectSchema(t.Elem)}
	}
	return map[string]any{"type": cmp.Or(connectTypes[t.OID], "string"), "optional": true}
}

// isList reports whether to_json writes an array with the elements that connectSchema says.
func isList(t *types.Type) bool {
	return t.IsArray() && (connectTypes[t.Elem.OID] != "" && t.Elem.OID != types.OIDBytea || t.Elem.Category == 'S')
}

func appendJSON(dst []byte, value any) []byte {
	text, _ := json.Marshal(value) // of strings, bytes and maps of them
	return append(dst, text...)
}

func (e *encoder) value(dst []byte, v *vector.Vector) []byte {
	switch t := v.Type.BaseType(); {
	case v.Null(0):
		return append(dst, "null"...)
	case e.connect && t.OID == types.OIDBytea:
		return appendJSON(dst, append([]byte{}, v.Bytes(0)...))
	case e.connect && connectTypes[t.OID] == "" && t.Category != 'D' && !isList(t):
		return appendJSON(dst, string(format.AppendText(nil, e.Env.Format, v, 0)))
	}
	dst, err := e.Append(dst, v, 0)
	e.err = cmp.Or(e.err, err)
	return dst
}

// columnsOf returns the given column numbers, or for nil those of all columns but the shadow columns of a migration.
func columnsOf(table *desc.Relation, only []int16) []int16 {
	if only != nil {
		return only
	}
	for i := range table.Columns {
		if table.Columns[i].InRowType() {
			only = append(only, int16(i+1))
		}
	}
	return only
}

// row appends an object with some columns of a row, or null if there is no row.
func (e *encoder) row(dst []byte, table *desc.Relation, values []*vector.Vector, only []int16) []byte {
	if values == nil {
		return append(dst, "null"...)
	}
	dst = append(dst, '{')
	for i, n := range columnsOf(table, only) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = e.value(append(appendJSON(dst, table.Columns[n-1].Name), ':'), values[n-1])
	}
	return append(dst, '}')
}

// origin is what the events of a round have in common.
type origin struct {
	sink, database, schema, table string
	values                        *encoder
	rejects                       *rejections
	change                        int64 // the number of the current one
}

// identify gives an event an ID that only its repetitions share. The rows of a snapshot have one LSN, and another attempt may read others.
func (o *origin) identify(c *ext.Change) identity {
	event := identity{id: fmt.Sprint(c.LSN, debeziumOps[c.Op]), op: c.Op, lsn: c.LSN, change: o.change}
	if c.Op == snapshotOp {
		event.id += fmt.Sprint(c.Time.UnixMicro(), "-", o.change)
	}
	o.values.err = nil
	if primary := keyColumns(c.Relation); primary != nil && current(c) != nil {
		if key := o.values.row(nil, c.Relation, current(c), primary); o.values.err == nil {
			event.key = string(key)
		}
	}
	return event
}

// split returns a change as it is, or as a deletion and an insertion if it changes the primary key.
func (o *origin) split(c *ext.Change) []*ext.Change {
	key := keyColumns(c.Relation)
	if c.Op != 'U' || c.Old == nil || key == nil || bytes.Equal(o.values.row(nil, c.Relation, c.Old, key), o.values.row(nil, c.Relation, c.New, key)) {
		return []*ext.Change{c}
	}
	deleted, inserted := *c, *c
	deleted.Op, deleted.New, inserted.Op, inserted.Old = 'D', nil, 'I', nil
	return []*ext.Change{&deleted, &inserted}
}

// current returns the new row, or else the old one.
func current(c *ext.Change) []*vector.Vector {
	if c.New == nil {
		return c.Old
	}
	return c.New
}

var debeziumOps = map[byte]string{snapshotOp: "r", 'I': "c", 'U': "u", 'D': "d", 'T': "t"}

// event returns the key, which may be nil, and the value of a change in Debezium's envelope.
func (o *origin) event(c *ext.Change, event identity, now int64, withSchema bool) (key, value []byte, err error) {
	e, primary := o.values, keyColumns(c.Relation)
	value = e.row([]byte(`{"before":`), c.Relation, c.Old, nil)
	value = e.row(append(value, `,"after":`...), c.Relation, c.New, nil)
	value = appendJSON(append(value, `,"source":`...), sourceBlock{"datapunk", "postgresql", o.sink, c.Time.UnixMilli(),
		fmt.Sprint(c.Op == snapshotOp), o.database, o.schema, o.table, c.XID, c.LSN, event.id})
	value = fmt.Appendf(value, `,"op":"%s","ts_ms":%d,"transaction":null}`, debeziumOps[c.Op], now)
	if primary != nil {
		key = []byte(cmp.Or(event.key, "{}")) // a compacted topic refuses a message without a key
		if withSchema {
			key = wrap(o.rowSchema(c, "Key", primary), key)
		}
	}
	if withSchema {
		value = wrap(o.envelopeSchema(c), value)
	}
	return key, value, e.err
}

type sourceBlock struct {
	Version   string `json:"version"`
	Connector string `json:"connector"`
	Name      string `json:"name"`
	Time      int64  `json:"ts_ms"`
	Snapshot  string `json:"snapshot"`
	Database  string `json:"db"`
	Schema    string `json:"schema"`
	Table     string `json:"table"`
	XID       uint64 `json:"txId"`
	LSN       uint64 `json:"lsn"`
	EventID   string `json:"event_id"`
}

func wrap(schema map[string]any, payload []byte) []byte {
	return slices.Concat(appendJSON([]byte(`{"schema":`), schema), []byte(`,"payload":`), payload, []byte("}"))
}

func field(name string, schema map[string]any) map[string]any {
	schema["field"] = name
	return schema
}

func structSchema(name string, fields ...map[string]any) map[string]any {
	return map[string]any{"type": "struct", "name": name, "optional": true, "fields": append([]map[string]any{}, fields...)}
}

func (o *origin) rowSchema(c *ext.Change, suffix string, only []int16) map[string]any {
	var fields []map[string]any
	for _, n := range columnsOf(c.Relation, only) {
		if row := current(c); row != nil {
			fields = append(fields, field(c.Relation.Columns[n-1].Name, connectSchema(row[n-1].Type)))
		}
	}
	return structSchema(o.sink+"."+o.schema+"."+o.table+"."+suffix, fields...)
}

func (o *origin) envelopeSchema(c *ext.Change) map[string]any {
	text := func(name string) map[string]any { return field(name, connectSchema(types.Text)) }
	number := func(name string) map[string]any { return field(name, connectSchema(types.Int8)) }
	source := structSchema("io.debezium.connector.postgresql.Source", text("version"), text("connector"), text("name"), number("ts_ms"),
		text("snapshot"), text("db"), text("schema"), text("table"), number("txId"), number("lsn"), text("event_id"))
	return structSchema(o.sink+"."+o.schema+"."+o.table+".Envelope", field("before", o.rowSchema(c, "Value", nil)),
		field("after", o.rowSchema(c, "Value", nil)), field("source", source), text("op"), number("ts_ms"), field("transaction", structSchema("event.block")))
}
