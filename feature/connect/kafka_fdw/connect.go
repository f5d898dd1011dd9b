package kafka_fdw

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"datapunk/ingest/record"
	"datapunk/internal/sliceutil"
	"datapunk/types/jsonb"
)

// connectSchema is a schema of Kafka Connect. A nil one is unknown.
type connectSchema struct {
	Type, Name, Field string
	Parameters        map[string]string
	Fields            []*connectSchema
	Items, Values     *connectSchema
}

// member returns the schema of a struct's field or of a map's values.
func (s *connectSchema) member(name string) *connectSchema {
	if s == nil {
		return nil
	}
	if i := slices.IndexFunc(s.Fields, func(f *connectSchema) bool { return f != nil && f.Field == name }); i >= 0 {
		return s.Fields[i]
	}
	return s.Values
}

// logicalType returns the name of a logical type without its package, or "".
func (s *connectSchema) logicalType() string {
	if s == nil || !strings.HasPrefix(s.Name, "io.debezium.") && !strings.HasPrefix(s.Name, "org.apache.kafka.connect.data.") {
		return ""
	}
	return s.Name[strings.LastIndexByte(s.Name, '.')+1:]
}

// object has the members of a JSON object.
type object []record.Field

func isObject(f record.Field) bool { return f.Kind == record.JSON && strings.HasPrefix(f.Text, "{") }
func isArray(f record.Field) bool  { return f.Kind == record.JSON && strings.HasPrefix(f.Text, "[") }

func parseObject(f record.Field) (object, error) {
	if !isObject(f) {
		return nil, errors.New("expected a JSON object")
	}
	fields, err := record.FromJSONText(nil, f.Text)
	if err != nil {
		return nil, err
	}
	return fields, nil
}

// parseValue parses any JSON value. An object is validated only by parseObject.
func parseValue(text string) (record.Field, error) {
	if f := (record.Field{Kind: record.JSON, Text: strings.TrimSpace(text)}); isObject(f) {
		return f, nil
	}
	fields, err := record.FromJSONText(nil, `{"":`+text+"}")
	if err != nil || len(fields) != 1 {
		return record.Field{}, errors.New("invalid JSON")
	}
	return fields[0], nil
}

// get returns a member, or null.
func (o object) get(name string) record.Field {
	return sliceutil.First(o, func(f record.Field) bool { return f.Name == name })
}

func appendValue(dst []byte, f record.Field) []byte {
	switch f.Kind {
	case record.Null:
		return append(dst, "null"...)
	case record.JSON:
		return append(dst, f.Text...)
	}
	return jsonb.AppendQuoted(dst, f.Text)
}

func (o object) encode() []byte {
	out := []byte{'{'}
	for i, f := range o {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendValue(append(jsonb.AppendQuoted(out, f.Name), ':'), f)
	}
	return append(out, '}')
}

// maxDepth limits the nesting of converted values, each level of which is parsed again.
const maxDepth = 100

// mapNested converts the members of an object or the elements of an array.
func mapNested(f record.Field, depth int, convert func(record.Field) (record.Field, error)) (record.Field, error) {
	if depth > maxDepth {
		return f, errors.New("the value is nested too deeply")
	}
	if isObject(f) {
		members, err := parseObject(f)
		for i := 0; err == nil && i < len(members); i++ {
			members[i], err = convert(members[i])
		}
		f.Text = string(members.encode())
		return f, err
	}
	var elements []json.RawMessage
	err := json.Unmarshal([]byte(f.Text), &elements)
	texts := make([]string, len(elements))
	for i := 0; err == nil && i < len(elements); i++ {
		var element record.Field
		if element, err = parseValue(string(elements[i])); err == nil {
			element, err = convert(element)
		}
		texts[i] = string(appendValue(nil, element))
	}
	f.Text = "[" + strings.Join(texts, ",") + "]"
	return f, err
}

// unwrapper removes the {"schema", "payload"} wrapper of Connect's JSON converter. It caches the last schema.
type unwrapper struct {
	text   string
	schema *connectSchema
}

func (u *unwrapper) unwrap(text string) (record.Field, *connectSchema, error) {
	value, err := parseValue(text)
	if err != nil || !isObject(value) || !strings.Contains(text, `"payload"`) {
		return value, nil, err
	}
	members, err := parseObject(value)
	schema, payload := members.get("schema"), members.get("payload")
	switch {
	case len(members) != 2 || schema.Name == "" || payload.Name == "" || schema.Kind != record.Null && !isObject(schema):
		return value, nil, err
	case schema.Kind == record.Null:
		return payload, nil, nil
	case schema.Text != u.text:
		parsed := new(connectSchema)
		if err := json.Unmarshal([]byte(schema.Text), parsed); err != nil {
			return value, nil, errors.New("invalid Kafka Connect schema")
		}
		u.text, u.schema = schema.Text, parsed
	}
	return payload, u.schema, nil
}
