package kafka_fdw

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/types"
	pgformat "datapunk/types/format"
)

// perSecond has the units of the logical types that count time.
var perSecond = map[string]int64{"Time": 1e3, "MicroTime": 1e6, "NanoTime": 1e9, "MicroDuration": 1e6, "NanoDuration": 1e9,
	"Timestamp": 1e3, "MicroTimestamp": 1e6, "NanoTimestamp": 1e9}

// declaredSchema returns the schema for a value of the column option logical_type, or nil.
func declaredSchema(option string) *connectSchema {
	name, rest, _ := strings.Cut(option, "(")
	digits, closed := strings.CutSuffix(rest, ")")
	switch _, err := strconv.ParseInt(digits, 10, 16); {
	case option == "string":
		return &connectSchema{Type: "string"}
	case perSecond[option] > 0 || option == "Date":
		return &connectSchema{Name: "io.debezium.time." + option}
	case (name == "Decimal" || name == "Bits") && closed && err == nil:
		return &connectSchema{Name: "io.debezium.data." + name, Parameters: map[string]string{"scale": digits, "length": digits}}
	}
	return nil
}

func checkLogicalType(value string) error {
	if declaredSchema(value) == nil {
		return errors.New("must be string, Decimal(SCALE), Bits(LENGTH), or a temporal type of Debezium such as MicroTimestamp")
	}
	return nil
}

// encoding is what is known about a value of Kafka Connect.
type encoding struct {
	schema *connectSchema
	column *types.Type // text if there is none
	// textual means that the producer is a Datapunk sink, which writes decimals and bits as text.
	textual bool
}

// convert returns a value in the input syntax of its SQL type.
func (e encoding) convert(f record.Field, depth int) (_ record.Field, err error) {
	if f.Kind == record.Null {
		return f, nil
	}
	if e.column = e.column.BaseType(); e.schema == nil {
		if e.schema, err = e.infer(f); err != nil {
			return f, err
		}
	}
	switch name := e.schema.logicalType(); {
	case name == "VariableScaleDecimal" && isObject(f):
		parts, _ := parseObject(f) // decimalText fails without them
		f.Text, err = decimalText(parts.get("value").Text, parts.get("scale").Text)
	case isArray(f) || isObject(f):
		return mapNested(f, depth, func(inner record.Field) (record.Field, error) { return e.within(f, inner).convert(inner, depth+1) })
	case f.Kind == record.String:
		return e.convertString(f, depth)
	case name == "Date" || perSecond[name] > 0:
		f.Kind = record.String
		f.Text, err = temporalText(name, f.Text)
	case e.column.Category == 'D' || e.column.Category == 'T':
		err = errors.New("the unit of the number is unknown: send schemas, or set the column option logical_type")
	case e.column.Category == 'V' && (f.Text == "true" || f.Text == "false"):
		f.Text = map[string]string{"true": "1", "false": "0"}[f.Text]
	}
	return f, err
}

// within returns the encoding of an element or a member.
func (e encoding) within(outer, inner record.Field) encoding {
	if isObject(outer) {
		return encoding{e.schema.member(inner.Name), types.Text, e.textual}
	}
	if e.schema != nil {
		e.schema = cmp.Or(e.schema.Items, e.schema)
	}
	if !e.column.IsArray() {
		e.column = types.Text
	} else if !isArray(inner) {
		e.column = e.column.Elem
	}
	return e
}

// infer derives a schema from the column's type where only one is possible.
func (e encoding) infer(f record.Field) (*connectSchema, error) {
	switch t := e.column; {
	case t == types.Bytea:
		return &connectSchema{Type: "bytes"}, nil
	case t.OID == types.OIDDate:
		return declaredSchema("Date"), nil
	case t.Category == 'N' && isObject(f):
		return &connectSchema{Name: "io.debezium.data.VariableScaleDecimal"}, nil
	case (t.Category == 'N' || t.Category == 'V') && f.Kind == record.String && !e.textual && !slices.Contains([]string{"NaN", "Infinity", "-Infinity"}, f.Text):
		return nil, errors.New("the string may be digits or base64: send schemas, or set the column option logical_type")
	}
	return nil, nil
}

func (e encoding) convertString(f record.Field, depth int) (_ record.Field, err error) {
	switch name := e.schema.logicalType(); {
	case name == "Decimal":
		f.Kind = record.JSON
		f.Text, err = decimalText(f.Text, e.schema.Parameters["scale"])
	case name == "Bits":
		f.Text, err = bitsText(f.Text, e.schema.Parameters["length"])
	case e.schema != nil && e.schema.Type == "bytes":
		var b []byte
		b, err = decodeBytes(f.Text)
		f.Text = connector.Bytea(b)
	case e.column == types.Bytea:
		err = errors.New("the encoding of the string is unknown: set binary.handling.mode to bytes")
	case depth > 0 && types.IsJSON(e.column):
		return parseValue(f.Text)
	}
	return f, err
}

// decodeBytes reads base64, or the hexadecimal form in which Avro's bytes arrive.
func decodeBytes(text string) ([]byte, error) {
	if digits, ok := strings.CutPrefix(text, `\x`); ok {
		return hex.DecodeString(digits)
	}
	return base64.StdEncoding.DecodeString(text)
}

// decimalText converts a big-endian integer in two's complement, and its scale.
func decimalText(unscaled, scale string) (string, error) {
	b, err := decodeBytes(unscaled)
	digits, badScale := strconv.ParseInt(scale, 10, 16)
	if err != nil || badScale != nil || len(b) == 0 || len(b) > 1<<16 {
		return "", errors.New("invalid Decimal")
	}
	n := new(big.Int).SetBytes(b)
	if b[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
	}
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(max(digits, -digits)), nil)
	if digits <= 0 {
		return n.Mul(n, power).String(), nil
	}
	return new(big.Rat).SetFrac(n, power).FloatString(int(digits)), nil
}

// bitsText converts little-endian bytes.
func bitsText(text, length string) (string, error) {
	b, err := decodeBytes(text)
	width, badLength := strconv.ParseUint(length, 10, 16)
	if err != nil || badLength != nil {
		return "", errors.New("invalid Bits, or no fixed length")
	}
	slices.Reverse(b)
	return fmt.Sprintf("%0*b", int(width), new(big.Int).SetBytes(b)), nil
}

func temporalText(name, number string) (string, error) {
	const (
		infinity, minusInfinity = 9223372036825200000, -9223372036832400000 // as PostgreSQL's JDBC driver has them
		day, month              = 86400, 2629800                            // Debezium's average month, in seconds
	)
	n, err := strconv.ParseInt(number, 10, 64)
	switch unit := perSecond[name]; {
	case err != nil || name == "Date" && n != int64(int32(n)):
		return "", fmt.Errorf("invalid %s", name)
	case name == "Date":
		return strings.Replace(connector.Timestamp(time.Unix(n*day, 0)), "T00:00:00Z", "", 1), nil
	case n == infinity:
		return "infinity", nil
	case n == minusInfinity:
		return "-infinity", nil
	case strings.HasSuffix(name, "Timestamp"):
		return connector.Timestamp(time.Unix(n/unit, n%unit*(1e9/unit))), nil
	case strings.HasSuffix(name, "Duration") && max(n/unit, -(n/unit)) >= month:
		return "", fmt.Errorf("%s approximates months: set interval.handling.mode to string", name)
	default:
		sign, seconds, fraction := "", n/unit, n%unit
		if n < 0 {
			sign, seconds, fraction = "-", -seconds, -fraction
		}
		return fmt.Sprintf("%s%02d:%02d:%02d.%09d", sign, seconds/3600, seconds/60%60, seconds%60, fraction*(1e9/unit)), nil
	}
}

// placeholders are the forms, by type, in which Debezium marks an unchanged value that the source has not logged.
var placeholders = sync.OnceValue(func() (forms []string) {
	const text = "__debezium_unavailable_value"
	uuid := md5.Sum([]byte(text)) // version 3
	uuid[6], uuid[8] = uuid[6]&0x0f|0x30, uuid[8]&0x3f|0x80
	for _, s := range []string{text, base64.StdEncoding.EncodeToString([]byte(text)), connector.Bytea([]byte(text)),
		hex.EncodeToString([]byte(text)), string(pgformat.AppendUUID(nil, uuid[:]))} {
		forms = append(forms, s, fmt.Sprintf("[%q]", s))
	}
	return append(forms, fmt.Sprintf("{%q:%[1]q}", text), strings.ReplaceAll(fmt.Sprint([]byte(text)), " ", ","))
})

func unavailable(f record.Field) bool { return slices.Contains(placeholders(), f.Text) }

// fromExtendedJSON replaces MongoDB's wrappers of IDs, numbers, dates and bytes with their values.
func fromExtendedJSON(f record.Field, depth int) (record.Field, error) {
	if !isObject(f) && !isArray(f) {
		return f, nil
	}
	f, err := mapNested(f, depth, func(inner record.Field) (record.Field, error) { return fromExtendedJSON(inner, depth+1) })
	if err != nil || !strings.HasPrefix(f.Text, `{"$`) {
		return f, err
	}
	members, err := parseObject(f)
	if err != nil {
		return f, err
	}
	switch value := members[0]; value.Name {
	case "$oid", "$date":
		if f.Kind, f.Text = record.String, value.Text; value.Kind == record.JSON {
			f.Text, err = temporalText("Timestamp", value.Text)
		}
	case "$numberInt", "$numberLong", "$numberDouble", "$numberDecimal":
		f.Kind, f.Text = record.String, value.Text
		if number, err := parseValue(value.Text); err == nil { // NaN stays a string
			f.Kind, f.Text = number.Kind, number.Text
		}
	case "$binary":
		if parts, err := parseObject(value); err == nil {
			value = parts.get("base64")
		}
		var b []byte
		b, err = decodeBytes(value.Text)
		f.Kind, f.Text = record.String, connector.Bytea(b)
	}
	return f, err
}
