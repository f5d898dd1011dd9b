package avro

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// encoding is how a value is written.
type encoding int

const (
	null encoding = iota
	varint
	fixed
	sized // bytes after their length
	record
	list
	dictionary
	union
)

// node is a type of the schema. Named types can form cycles.
type node struct {
	encoding encoding
	sql      *types.Type
	mod      int32
	size     int // of fixed
	integer  func(*vector.Vector, int, int64) error
	bytes    func(*vector.Vector, int, []byte) error
	children []*node
	names    []string // of a record's fields
}

var primitives = map[string]node{
	"null":    {encoding: null, sql: types.Text},
	"boolean": {encoding: fixed, size: 1, sql: types.BoolType, bytes: boolean},
	"int":     {encoding: varint, sql: types.Int4, integer: decode.Integer},
	"long":    {encoding: varint, sql: types.Int8, integer: decode.Integer},
	"float":   {encoding: fixed, size: 4, sql: types.Float4, bytes: decode.Float},
	"double":  {encoding: fixed, size: 8, sql: types.Float8, bytes: decode.Float},
	"bytes":   {encoding: sized, sql: types.Bytea, bytes: decode.Raw},
	"string":  {encoding: sized, sql: types.Text, bytes: decode.Text},
}

func boolean(out *vector.Vector, row int, b []byte) error {
	vector.Of[bool](out)[row] = b[0] != 0
	return nil
}

// named has the types that a schema has defined so far, by their full names.
type named map[string]*node

func parseSchema(text []byte) *node {
	decode.Must(budget.Check(64 * int64(len(text))))
	var schema any
	if err := json.Unmarshal(text, &schema); err != nil {
		decode.Failf("invalid schema: %w", err)
	}
	return named{}.parse(schema, "")
}

func attribute[T any](schema any, name string) T {
	object, _ := schema.(map[string]any)
	value, _ := object[name].(T)
	return value
}

func (known named) parse(schema any, namespace string) *node {
	n := &node{sql: types.JSONB, mod: -1}
	switch s := schema.(type) {
	case string:
		if p, ok := primitives[s]; ok {
			p.mod = -1
			return &p
		}
		if n = cmp.Or(known[namespace+"."+s], known[s], known["."+s]); n == nil {
			decode.Failf("invalid schema: unknown type \"%s\"", s)
		}
	case []any:
		for _, branch := range s {
			n.children = append(n.children, known.parse(branch, namespace))
		}
		values := slices.DeleteFunc(slices.Clone(n.children), func(c *node) bool { return c.encoding == null })
		if n.encoding = union; len(values) == 1 {
			n.sql, n.mod = values[0].sql, values[0].mod
		}
	case map[string]any:
		return known.complex(n, s, namespace)
	default:
		decode.Failf("invalid schema: a type is missing")
	}
	return n
}

// define registers a named type and returns its namespace.
func (known named) define(n *node, s map[string]any, namespace string) string {
	name := attribute[string](s, "name")
	if own, ok := s["namespace"].(string); ok {
		namespace = own
	}
	if !strings.Contains(name, ".") {
		name = namespace + "." + name
	}
	const maxName = 1000
	if known[name] = n; len(name) > maxName {
		decode.Failf("invalid schema: a name is longer than %d bytes", maxName)
	}
	return name[:strings.LastIndexByte(name, '.')]
}

func (known named) complex(n *node, s map[string]any, namespace string) *node {
	switch kind := attribute[string](s, "type"); kind {
	case "record", "error":
		n.encoding, namespace = record, known.define(n, s, namespace)
		for _, f := range attribute[[]any](s, "fields") {
			name := attribute[string](f, "name")
			decode.Must(format.CheckText(name))
			n.names, n.children = append(n.names, name), append(n.children, known.parse(attribute[any](f, "type"), namespace))
		}
	case "array":
		n.encoding, n.children = list, []*node{known.parse(s["items"], namespace)}
		n.sql = decode.ListType(n.children[0].sql)
	case "map":
		n.encoding, n.children = dictionary, []*node{known.parse(s["values"], namespace)}
	case "enum":
		known.define(n, s, namespace)
		symbols := attribute[[]any](s, "symbols")
		n.encoding, n.sql, n.integer = varint, types.Text, func(out *vector.Vector, row int, i int64) error {
			symbol, _ := pick(symbols, i).(string)
			return decode.Text(out, row, []byte(symbol))
		}
	case "fixed":
		known.define(n, s, namespace)
		n.encoding, n.sql, n.size, n.bytes = fixed, types.Bytea, int(attribute[float64](s, "size")), decode.Raw
		n.annotate(s)
	default:
		if n = known.parse(s["type"], namespace); primitives[kind].sql != nil {
			n.annotate(s)
		}
	}
	return n
}

func pick[T any](choices []T, i int64) T {
	if i < 0 || i >= int64(len(choices)) {
		decode.Failf("index %d of a union or enum is out of range", i)
	}
	return choices[i]
}

var units = map[string]decode.Unit{"millis": decode.Millis, "micros": decode.Micros, "nanos": decode.Nanos}

// annotate applies a logical type. The specification says to ignore one that is unknown or invalid.
func (n *node) annotate(s map[string]any) {
	logical := attribute[string](s, "logicalType")
	dash := strings.LastIndexByte(logical, '-') + 1
	unit, timed := units[logical[dash:]]
	switch {
	case logical == "decimal" && n.sql == types.Bytea:
		precision, scale := int(attribute[float64](s, "precision")), int(attribute[float64](s, "scale"))
		if mod, err := numeric.Typmod(precision, scale); err == nil && scale >= 0 {
			n.sql, n.mod, n.bytes = types.NumericType, mod, decode.Decimal(precision, scale)
		}
	case logical == "uuid" && n.size == 16:
		n.sql = types.UUID
	case logical == "uuid" && n.encoding == sized && n.sql == types.Text:
		n.sql, n.bytes = types.UUID, decode.Parsed(types.UUID)
	case logical == "duration" && n.size == 12:
		n.sql, n.bytes = types.IntervalType, decode.Interval
	case logical == "date" && n.encoding == varint:
		n.sql, n.integer = types.Date, decode.Date
	case !timed || n.encoding != varint:
	case logical[:dash] == "time-":
		n.sql, n.integer = types.Time, decode.Time(unit)
	case logical[:dash] == "timestamp-":
		n.sql, n.integer = types.Timestamptz, decode.Timestamp(unit)
	case logical[:dash] == "local-timestamp-":
		n.sql, n.integer = types.Timestamp, decode.Timestamp(unit)
	}
}
