//go:build !no_connect

package dbimport

import (
	"encoding/hex"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"datapunk/types/jsonb"
)

// sqliteType is a type of the target. SQLite lets any column have any value, so a column's type depends on its values.
type sqliteType struct {
	name string
	// convert returns a value as the target prints it, and whether the type holds it without loss.
	convert   func(value any) (string, bool)
	normalize normalizer
}

func (t *sqliteType) holds(value any) bool {
	if _, integer := value.(int64); t == asBytes || integer && (t == asInteger || t == asNumeric || t == asText) {
		return true
	}
	_, ok := t.convert(value)
	return ok
}

func (t *sqliteType) appendField(dst []byte, value any) []byte {
	if value == nil {
		return append(dst, `\N`...)
	}
	text, _ := t.convert(value)
	return appendEscaped(dst, []byte(text))
}

func sqliteText(value any) string {
	switch v := value.(type) {
	case int64:
		return strconv.FormatInt(v, 10)
	case float64:
		text := strconv.FormatFloat(v, 'g', -1, 64)
		if size := math.Abs(v); size >= 1 && size < 1e15 {
			text = strconv.FormatFloat(v, 'f', -1, 64)
		}
		return text
	case []byte:
		return string(v)
	}
	text, _ := value.(string)
	return text
}

func hasClass[T any](value any) bool {
	_, ok := value.(T)
	return ok
}

var uuidText = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

var (
	asInteger = &sqliteType{name: "bigint", convert: func(v any) (string, bool) { return sqliteText(v), hasClass[int64](v) }}
	asNumeric = &sqliteType{name: "numeric", normalize: normalNumber, convert: func(v any) (string, bool) {
		if f, real := v.(float64); real {
			return strconv.FormatFloat(f, 'f', -1, 64), !math.IsInf(f, 0) && (f != 0 || !math.Signbit(f))
		}
		return asInteger.convert(v)
	}}
	asFloat = &sqliteType{name: "double precision", normalize: normalFloat(64), convert: func(v any) (string, bool) {
		n, integer := v.(int64)
		return sqliteText(v), hasClass[float64](v) || integer && n >= -1<<53 && n <= 1<<53
	}}
	asBoolean = &sqliteType{name: "boolean", convert: func(v any) (string, bool) {
		truth, err := strconv.ParseBool(sqliteText(v))
		return strconv.FormatBool(truth)[:1], err == nil
	}}
	asText = &sqliteType{name: "text", convert: func(v any) (string, bool) {
		text := sqliteText(v)
		return text, utf8.ValidString(text) && !strings.Contains(text, "\x00")
	}}
	asBytes = &sqliteType{name: "bytea", convert: func(v any) (string, bool) { return `\x` + hex.EncodeToString([]byte(sqliteText(v))), true }}
	asBlob  = &sqliteType{name: "bytea", convert: func(v any) (string, bool) {
		text, _ := asBytes.convert(v)
		return text, hasClass[[]byte](v)
	}}
	asUUID = &sqliteType{name: "uuid", convert: func(v any) (string, bool) { return sqliteText(v), uuidText.MatchString(sqliteText(v)) }}
	asJSON = &sqliteType{name: "jsonb", convert: func(v any) (string, bool) {
		text, valid := asText.convert(v)
		parsed, err := jsonb.Parse(text)
		if !valid || err != nil {
			return "", false
		}
		return string(jsonb.AppendText(nil, parsed)), true
	}}

	localLayouts  = []string{time.DateTime, time.DateOnly, "2006-01-02 15:04"}
	zonedLayouts  = []string{time.DateTime + "Z07:00", time.DateTime + " Z07:00", time.DateTime + "Z07", "2006-01-02 15:04Z07:00"}
	asDate        = temporalType("date", time.DateOnly, time.DateOnly)
	asTime        = temporalType("time", "15:04:05.999999", time.TimeOnly, "15:04")
	asTimestamp   = temporalType("timestamp", time.DateTime+".999999", localLayouts...)
	asTimestamptz = temporalType("timestamptz", time.DateTime+".999999-07", slices.Concat(localLayouts, zonedLayouts)...)
)

// temporalType takes only texts. A number may count days, seconds or milliseconds, and so stays a number.
func temporalType(name, printed string, layouts ...string) *sqliteType {
	return &sqliteType{name: name, convert: func(v any) (string, bool) {
		text, _ := v.(string)
		for _, layout := range layouts {
			if t, err := time.Parse(layout, strings.Replace(text, "T", " ", 1)); err == nil {
				return t.UTC().Format(printed), t.Nanosecond()%1000 == 0 && (name == "time" || t.UTC().Year() > 0)
			}
		}
		return "", false
	}}
}

// declaredTypes follows SQLite's rules for affinity, and returns nil if a declaration says nothing.
func declaredTypes(declared string) []*sqliteType {
	switch has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(declared, part) })
	}; {
	case has("POINT", "INTERVAL"):
	case has("INT"):
		return []*sqliteType{asInteger, asNumeric}
	case has("CHAR", "CLOB", "TEXT"):
		return []*sqliteType{asText}
	case has("BLOB", "BINARY"):
		return []*sqliteType{asBlob}
	case has("REAL", "FLOA", "DOUB"):
		return []*sqliteType{asFloat}
	case has("BOOL"):
		return []*sqliteType{asBoolean, asInteger}
	case has("TIMESTAMPTZ", "WITH TIME ZONE"):
		return []*sqliteType{asTimestamptz, asInteger, asFloat}
	case has("DATETIME", "TIMESTAMP"):
		return []*sqliteType{asTimestamp, asTimestamptz, asInteger, asFloat}
	case has("DATE"):
		return []*sqliteType{asDate, asTimestamp, asTimestamptz, asInteger, asFloat}
	case has("TIME"):
		return []*sqliteType{asTime, asInteger, asFloat}
	case has("NUMERIC", "NUMBER", "DEC", "MONEY"):
		return []*sqliteType{asNumeric, asFloat}
	case has("JSON"):
		return []*sqliteType{asJSON}
	case has("UUID"):
		return []*sqliteType{asUUID}
	}
	return nil
}

// candidateTypes ends with one that holds every value.
func candidateTypes(declared string) []*sqliteType {
	list := declaredTypes(declared)
	if list == nil {
		list = []*sqliteType{asInteger, asFloat, asNumeric, asBlob}
	}
	return append(list, asText, asBytes)
}
