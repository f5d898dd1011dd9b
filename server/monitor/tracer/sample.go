package tracer

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"

	"datapunk/ext"
	"datapunk/sql/parser"
)

const commentKey = "traceparent='"

// Comment returns the offsets of the sqlcommenter comment that has a traceparent. Both are 0 if there is none.
func Comment(sql string) (start, end int) { return parser.FindComment(sql, commentKey) }

// ParentOf returns the traceparent in a comment of sql. It is not valid if there is none, or if it is malformed.
func ParentOf(sql string) ext.Traceparent {
	start, end := Comment(sql)
	_, value, found := strings.Cut(sql[start:end], commentKey)
	if !found {
		return ext.Traceparent{}
	}
	value, _, _ = strings.Cut(value, "'")
	if parent := ext.ParseTraceparent(value); parent.Valid() {
		return parent
	}
	return ext.Traceparent{}
}

// Sampled reports whether to trace a statement. Under a parent the trace ID decides, so all nodes keep or drop a trace as a whole.
func Sampled(o *ext.TraceOptions, parent ext.Traceparent, random *rand.Rand) bool {
	if !parent.Valid() {
		return o.Rate > 0 && random.Float64() < o.Rate
	}
	const randomRange = 1 << 56 // the last seven bytes of a trace ID are random
	return parent.Sampled && binary.BigEndian.Uint64(parent.Trace[8:])%randomRange < uint64(o.ParentRate*randomRange)
}
