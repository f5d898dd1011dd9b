package ext

import (
	"context"
	"encoding/hex"
	"strings"
	"time"
)

// TraceHook receives the spans of sampled statements. Both functions are required. A session uses the first hook that is enabled.
type TraceHook struct {
	// Options returns nil to disable the hook, which then costs nothing. It is called again when one of the session's settings changes.
	Options func(setting func(name string) string) *TraceOptions
	// Export is called on the session's goroutine, and must not block. It may keep the spans. ctx ends with the node.
	Export func(ctx context.Context, host Host, spans []Span)
}

// TraceOptions say which statements of a session are traced.
type TraceOptions struct {
	Parent           Traceparent // for statements without one in a comment
	Rate, ParentRate float64     // the fractions to trace: of statements without a parent, and of traces that the client has sampled
	Literals         bool        // include the literals of queries, and their error messages
}

// Span is a timed part of a statement, as in OpenTelemetry.
type Span struct {
	Trace      [16]byte
	ID, Parent [8]byte
	Name       string
	Start, End time.Time
	Attributes []Attribute
	Statement  bool   // it covers the whole statement
	Error      string // empty unless it failed
}

// Attribute is a property of a Span. Value is a string, bool, int64 or float64.
type Attribute struct {
	Key   string
	Value any
}

// Traceparent identifies a client's span, as in W3C Trace Context.
type Traceparent struct {
	Trace   [16]byte
	Span    [8]byte
	Sampled bool
}

// Valid reports whether both IDs are set.
func (p Traceparent) Valid() bool { return p.Trace != [16]byte{} && p.Span != [8]byte{} }

// ParseTraceparent parses VERSION-TRACE-SPAN-FLAGS. The result is not Valid if the text is malformed.
func ParseTraceparent(text string) (p Traceparent) {
	var version, flags [1]byte
	fields := strings.SplitN(text, "-", 5)
	if len(fields) < 4 || fields[0] == "ff" || fields[0] == "00" && len(fields) > 4 { // later versions may add fields
		return p
	}
	for i, into := range [][]byte{version[:], p.Trace[:], p.Span[:], flags[:]} {
		decoded, err := hex.DecodeString(fields[i])
		if err != nil || len(decoded) != len(into) || fields[i] != strings.ToLower(fields[i]) {
			return Traceparent{}
		}
		copy(into, decoded)
	}
	p.Sampled = flags[0]&1 != 0
	return p
}
