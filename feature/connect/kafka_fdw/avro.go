package kafka_fdw

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/twmb/avro"

	"datapunk/feature/internal/connector"
	pgformat "datapunk/types/format"
)

type avroCodec struct {
	schema  *avro.Schema
	connect *connectSchema
}

func compileAvro(schemas []*schema) (c avroCodec, err error) {
	var cache avro.SchemaCache
	named := avroNames{}
	for _, s := range schemas {
		if c.schema, err = cache.Parse(s.Schema, avro.WithLaxNames(nil)); err != nil {
			return c, err
		}
		c.connect = named.describe(*c.schema.Root(), "")
	}
	return c, nil
}

func (c avroCodec) toJSON(payload []byte) ([]byte, error) {
	var value any
	rest, err := c.schema.Decode(payload, &value)
	if err != nil || len(rest) > 0 {
		return nil, cmp.Or(err, fmt.Errorf("%d bytes follow the value", len(rest)))
	}
	return connector.AppendJSON(nil, avroValue(value)), nil
}

// avroValue replaces logical types with the input syntax of their SQL types.
func avroValue(value any) any {
	switch v := value.(type) {
	case map[string]any:
		for key, member := range v {
			v[key] = avroValue(member)
		}
	case []any:
		for i, element := range v {
			v[i] = avroValue(element)
		}
	case *big.Rat:
		digits, _ := v.FloatPrec()
		return json.RawMessage(v.FloatString(digits))
	case time.Duration:
		return fmt.Sprintf("%02d:%s", int64(v/time.Hour), time.Time{}.Add(v).Format("04:05.999999"))
	case avro.Duration:
		return fmt.Sprintf("%d months %d days %d milliseconds", v.Months, v.Days, v.Milliseconds)
	case [16]byte:
		return string(pgformat.AppendUUID(nil, v[:]))
	}
	return value
}

// avroTypes maps types, and the first words of logical types, to SQL types.
var avroTypes = map[string]string{"boolean": "bool", "int": "int4", "long": "int8", "float": "float4", "double": "float8", "string": "text",
	"enum": "text", "bytes": "bytea", "decimal": "numeric", "big": "numeric", "uuid": "uuid", "date": "date", "time": "time",
	"timestamp": "timestamptz", "local": "timestamp", "duration": "interval"}

func (c avroCodec) columns() (columns []string) {
	for _, f := range c.connect.Fields {
		columns = append(columns, connector.ColumnDefinition(f.Field, cmp.Or(avroTypes[f.Type], "jsonb"), "field"))
	}
	return columns
}

// avroNames has the named types by their full names.
type avroNames map[string]*connectSchema

func fullName(namespace, name string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return name
	}
	return namespace + "." + name
}

// describe resolves names and optional types. Type is a key of avroTypes if one applies.
func (named avroNames) describe(t avro.SchemaNode, namespace string) *connectSchema {
	var branches []*connectSchema
	for _, b := range t.Branches {
		if b.Type != "null" {
			branches = append(branches, named.describe(b, namespace))
		}
	}
	if len(branches) == 1 {
		return branches[0]
	} else if s := cmp.Or(named[fullName(namespace, t.Type)], named[t.Type]); s != nil {
		return s
	}
	s := scalarSchema(t)
	if slices.Contains([]string{"record", "enum", "fixed"}, t.Type) {
		name := fullName(t.Namespace, t.Name)
		named[name], namespace = s, name[:max(strings.LastIndexByte(name, '.'), 0)]
	}
	for _, f := range t.Fields {
		field := *named.describe(f.Type, namespace)
		field.Field = f.Name
		s.Fields = append(s.Fields, &field)
	}
	if t.Items != nil {
		s.Items = named.describe(*t.Items, namespace)
	}
	if t.Values != nil {
		s.Values = named.describe(*t.Values, namespace)
	}
	return s
}

// scalarSchema describes a type without those that it contains.
func scalarSchema(t avro.SchemaNode) *connectSchema {
	s := &connectSchema{Type: t.Type, Parameters: map[string]string{}}
	if logical, _, _ := strings.Cut(t.LogicalType, "-"); avroTypes[logical] != "" {
		s.Type = logical
	} else if t.Type == "fixed" {
		s.Type = "bytes"
	}
	s.Name, _ = t.Props["connect.name"].(string)
	parameters, _ := t.Props["connect.parameters"].(map[string]any)
	for name, value := range parameters {
		s.Parameters[name] = fmt.Sprint(value)
	}
	return s
}
