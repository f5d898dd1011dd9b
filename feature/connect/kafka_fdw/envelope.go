package kafka_fdw

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/types"
)

// The values of the option envelope.
const (
	upsertEnvelope   = "upsert"
	debeziumEnvelope = "debezium"
	mongoEnvelope    = "debezium_mongodb"
)

// event is a decoded message.
type event struct {
	record.Record
	message    *kgo.Record
	key        []record.Field // by the names of columns
	rawKey     record.Field
	tombstone  bool
	blocked    time.Time // since when it has waited for another message
	undeclared string    // a field whose encoding is unknown
	provenance
}

func newEvent(p *partition, m *kgo.Record) *event {
	e := &event{message: m}
	e.Source, e.Line = p.source, m.Offset
	return e
}

// deserializer converts keys or values to JSON.
type deserializer struct {
	registry *registry // nil for JSON
	unwrapper
}

// datum is a key or a value.
type datum struct {
	record.Field
	schema  *connectSchema
	invalid error
}

// read fails only if the registry does.
func (s *deserializer) read(ctx context.Context, data []byte) (d datum, err error) {
	switch {
	case data == nil:
	case s.registry == nil:
		d.Field, d.schema, d.invalid = s.unwrap(string(data))
	default:
		text, invalid, err := s.registry.toJSON(ctx, data)
		if err != nil {
			return d, err
		} else if invalid != nil {
			return datum{invalid: invalid}, nil
		}
		d.Field, d.invalid = parseValue(string(text))
		d.schema = s.registry.connectSchema(data)
	}
	return d, nil
}

// envelope decodes the messages of a topic as changes of rows.
type envelope struct {
	kind                string
	keys, values        *deserializer // nil unless the format converts to JSON
	decoder, keyDecoder *connector.Decoder
	columns             []fdw.Column        // without those of metadata
	declared            map[string]bool     // the names of all columns, in lower case
	encodings           map[string]encoding // by the name of a field, and by that in lower case
	keyColumn           *fdw.Column         // with metadata 'key'
	table               *record.Table       // of the last message
	textual             bool                // see encoding
}

// newEnvelope returns nil if the table has none.
func newEnvelope(remote *connector.Remote, t *fdw.Table, r *reader) (v *envelope, err error) {
	v = &envelope{kind: connector.Text(t.Options, "envelope"), decoder: r.decoder, encodings: map[string]encoding{}, table: &record.Table{Replays: true}}
	format, keyFormat := cmp.Or(connector.Text(t.Options, "format"), "json"), connector.Text(t.Options, "key_format")
	if format == "json" || r.registry != nil {
		v.values = &deserializer{registry: r.registry}
	}
	switch err := v.describe(t); {
	case err != nil:
		return nil, err
	case v.kind == "" && keyFormat != "":
		return nil, connector.Invalid("option \"key_format\" needs option \"envelope\"")
	case !v.isDebezium() && connector.Text(t.Options, "transaction_topic") != "":
		return nil, connector.Invalid("option \"transaction_topic\" needs an envelope of Debezium")
	case !v.isDebezium() && connector.Text(t.Options, "on_incomplete") != "":
		return nil, connector.Invalid("option \"on_incomplete\" needs an envelope of Debezium")
	case v.kind == "":
		return nil, nil
	case v.isDebezium() && (v.values == nil || format == "protobuf"):
		return nil, pgerr.Unsupported("envelope %s in format %s", v.kind, format)
	case keyFormat == "plain" || keyFormat == "" && (v.values == nil || v.keyColumn != nil && !v.isDebezium()):
		if v.keyColumn == nil {
			return nil, connector.Invalid("a plain key needs a column with metadata 'key'")
		}
		return v, nil
	}
	v.keys = &deserializer{}
	if v.keys.registry, err = newRegistry(remote, t, cmp.Or(keyFormat, format)); err == nil {
		v.keyDecoder, err = connector.NewDecoder(&fdw.Table{Columns: v.columns})
	}
	return v, err
}

func (v *envelope) isDebezium() bool { return v.kind == debeziumEnvelope || v.kind == mongoEnvelope }

func (v *envelope) describe(t *fdw.Table) error {
	v.declared = map[string]bool{}
	for _, c := range t.Columns {
		v.declared[strings.ToLower(c.Name)] = true
		switch metadata, logical := connector.Text(c.Options, "metadata"), connector.Text(c.Options, "logical_type"); {
		case logical != "" && (metadata != "" || v.values == nil || v.kind == "" || v.kind == mongoEnvelope):
			return connector.Invalid("option \"logical_type\" of column \"%s\" needs a field in envelope upsert or debezium", c.Name)
		case metadata == "operation" && v.kind == "":
			return connector.Invalid("metadata 'operation' needs option \"envelope\"")
		case metadata == "key":
			v.keyColumn = &c
		case metadata == "" && !c.Generated:
			name := cmp.Or(connector.Text(c.Options, "field"), c.Name)
			v.columns, v.encodings[name] = append(v.columns, c), encoding{schema: declaredSchema(logical), column: c.Type}
			v.encodings[strings.ToLower(name)] = cmp.Or(v.encodings[strings.ToLower(name)], v.encodings[name])
		}
	}
	return nil
}

// decode fails only if the registry does.
func (v *envelope) decode(ctx context.Context, e *event) (err error) {
	var key, value datum
	m := e.message
	if v.keys != nil {
		key, err = v.keys.read(ctx, m.Key)
	}
	if v.values != nil && err == nil {
		value, err = v.values.read(ctx, m.Value)
	}
	if err != nil {
		return err
	}
	e.Op, e.Text, e.rawKey = record.Upsert, connector.Printable(m.Value), key.Field
	e.tombstone = m.Value == nil || v.values != nil && value.invalid == nil && value.Kind == record.Null
	invalid := value.invalid
	if invalid == nil && v.isDebezium() && !e.tombstone {
		invalid = v.decodeDebezium(e, key, value)
	} else if invalid == nil {
		invalid = v.decodeUpsert(e, key, value)
	}
	if e.Table = v.table; invalid != nil {
		e.Fields, e.Old, e.Err = nil, nil, pgerr.New(pgerr.DataException, connector.Printable([]byte(invalid.Error())))
	}
	return nil
}

func (v *envelope) decodeUpsert(e *event, key, value datum) (err error) {
	if e.tombstone {
		e.Op, e.Text = record.Delete, connector.Printable(e.message.Key)
	}
	if err := v.decodeKey(e, key); err != nil || e.key == nil {
		return cmp.Or(err, errors.New("the message has no key"))
	}
	switch {
	case e.tombstone:
		e.Fields, err = e.fields(v.decoder, nil)
	case v.values == nil:
		e.Fields, err = e.fields(v.decoder, e.message.Value)
	default:
		e.Fields, err = v.row(e, v.decoder, value)
	}
	v.complete(e)
	return err
}

// decodeKey sets the event's key, and describes the table by it.
func (v *envelope) decodeKey(e *event, key datum) (err error) {
	switch {
	case key.invalid != nil:
		err = key.invalid
	case v.keys == nil && e.message.Key != nil:
		e.key = []record.Field{connector.BytesField(*v.keyColumn, e.message.Key)}
	case key.Kind == record.Null:
	case isObject(key.Field):
		if v.kind == mongoEnvelope {
			members, _ := parseObject(key.Field) // row fails without the ID
			key.Kind, key.Text = record.String, `{"_id":`+members.get("id").Text+"}"
		}
		e.key, err = v.row(e, v.keyDecoder, key)
	case v.keyColumn == nil:
		err = errors.New("a key without fields needs a column with metadata 'key'")
	default:
		if key.Name = v.keyColumn.Name; key.schema != nil {
			key.Field, err = encoding{schema: key.schema, column: v.keyColumn.Type}.convert(key.Field, 0)
		}
		e.key = []record.Field{key.Field}
	}
	if err != nil {
		return fmt.Errorf("invalid key: %w", err)
	}
	names := sliceutil.Map(e.key, func(f record.Field) string { return f.Name })
	if slices.Sort(names); names == nil {
		e.key = nil
	}
	if !slices.Equal(names, v.table.Key) || v.table.WholeOld != (names == nil) {
		v.table = &record.Table{Index: v.table.Index, Key: names, WholeOld: names == nil, Replays: true}
	}
	return nil
}

// row converts an object to the fields of columns. It omits unavailable values, which make the event an Update.
func (v *envelope) row(e *event, decoder *connector.Decoder, d datum) ([]record.Field, error) {
	if v.kind == mongoEnvelope {
		document, err := fromExtendedJSON(record.Field{Kind: record.JSON, Text: d.Text}, 0)
		if err != nil {
			return nil, err
		}
		return e.fields(decoder, []byte(document.Text))
	}
	members, err := parseObject(d.Field)
	if err != nil {
		return nil, err
	}
	if !v.textual && slices.ContainsFunc(members, unavailable) {
		if members = slices.DeleteFunc(members, unavailable); e.Op == record.Upsert {
			e.Op = record.Update
		}
	}
	for i, f := range members {
		declared := cmp.Or(v.encodings[f.Name], v.encodings[strings.ToLower(f.Name)], encoding{column: types.Text})
		schema := d.schema.member(f.Name)
		if schema.logicalType() == "" {
			schema = cmp.Or(declared.schema, schema)
		}
		if schema == nil && v.kind == upsertEnvelope {
			continue
		}
		if members[i], err = (encoding{schema, declared.column, v.textual}).convert(f, 0); err != nil {
			return nil, fmt.Errorf("field \"%s\": %w", f.Name, err)
		}
	}
	fields, err := e.fields(decoder, members.encode())
	untyped := v.kind == debeziumEnvelope && d.schema == nil && !v.textual && !e.tombstone
	for i, f := range fields {
		if untyped && f.Kind != record.Null && !v.declared[strings.ToLower(f.Name)] {
			e.undeclared = f.Name
		}
		if f.Kind == record.String && (v.kind == debeziumEnvelope || d.schema.member(f.Name).logicalType() == "Json") {
			fields[i].Kind = record.Input // JSON documents arrive as strings
		}
	}
	return fields, err
}

var operations = map[record.Op]string{record.Upsert: "upsert", record.Update: "update", record.Delete: "delete", record.Truncate: "truncate"}

func (e *event) fields(decoder *connector.Decoder, payload []byte) ([]record.Field, error) {
	r := decoder.Decode(e.Source, e.Line, payload, func(name string) any {
		if name == "operation" {
			return operations[e.Op]
		}
		return metadata(e.message, name)
	})
	if r.Err != nil {
		return nil, r.Err
	}
	return r.Fields, nil
}

// complete adds the key to a row, and nulls for the members that a document lacks.
func (v *envelope) complete(e *event) {
	for _, k := range e.key {
		if i := slices.IndexFunc(e.Fields, func(f record.Field) bool { return f.Name == k.Name }); i >= 0 {
			e.Fields[i] = k
		} else {
			e.Fields = append(e.Fields, k)
		}
	}
	if e.Op != record.Upsert || v.kind == debeziumEnvelope {
		return
	}
	for _, c := range v.columns {
		if !slices.ContainsFunc(e.Fields, func(f record.Field) bool { return strings.EqualFold(f.Name, c.Name) }) {
			e.Fields = append(e.Fields, record.Field{Name: c.Name})
		}
	}
}
