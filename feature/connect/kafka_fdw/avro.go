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

type avroCodec struct{ schema *avro.Schema }

func compileAvro(schemas []*schema) (c avroCodec, err error) {
	var cache avro.SchemaCache
	for _, s := range schemas {
		if c.schema, err = cache.Parse(s.Schema, avro.WithLaxNames(nil)); err != nil {
			break
		}
	}
	return c, err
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
	"enum": "text", "bytes": "bytea", "fixed": "bytea", "decimal": "numeric", "big": "numeric", "uuid": "uuid", "date": "date", "time": "time",
	"timestamp": "timestamptz", "local": "timestamp", "duration": "interval"}

func (c avroCodec) columns() (columns []string) {
	for _, f := range c.schema.Root().Fields {
		t := f.Type
		if others := slices.DeleteFunc(slices.Clone(t.Branches), func(b avro.SchemaNode) bool { return b.Type == "null" }); len(others) == 1 {
			t = others[0]
		}
		logical, _, _ := strings.Cut(t.LogicalType, "-")
		columns = append(columns, connector.ColumnDefinition(f.Name, cmp.Or(avroTypes[logical], avroTypes[t.Type], "jsonb"), "field"))
	}
	return columns
}
