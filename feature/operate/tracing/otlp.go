package tracing

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"datapunk/ext"
	"datapunk/types/jsonb"
)

// The messages of opentelemetry.proto.collector.trace.v1 are built here, since its generated Go package imports gRPC.

// message is a protobuf message. A value is a message, []message, string, []byte (an ID), bool, int64, float64, enum or time.Time.
type message []struct {
	number protowire.Number
	name   string
	value  any
}

type enum uint8

const (
	kindInternal enum = 1
	kindServer   enum = 2
	statusError  enum = 2
)

func exportRequest(resource []ext.Attribute, batch []ext.Span) message {
	spans := make([]message, len(batch))
	for i := range batch {
		spans[i] = spanMessage(&batch[i])
	}
	scope := message{{1, "scope", message{{1, "name", "datapunk"}}}, {2, "spans", spans}}
	node := message{{1, "resource", message{{1, "attributes", keyValues(resource)}}}, {2, "scopeSpans", []message{scope}}}
	return message{{1, "resourceSpans", []message{node}}}
}

func spanMessage(s *ext.Span) message {
	kind, parent, status := kindInternal, s.Parent[:], message{}
	if s.Statement {
		kind = kindServer
	}
	if s.Parent == [8]byte{} {
		parent = nil
	}
	if s.Error != "" {
		status = message{{2, "message", s.Error}, {3, "code", statusError}}
	}
	return message{{1, "traceId", s.Trace[:]}, {2, "spanId", s.ID[:]}, {4, "parentSpanId", parent}, {5, "name", s.Name}, {6, "kind", kind},
		{7, "startTimeUnixNano", s.Start}, {8, "endTimeUnixNano", s.End}, {9, "attributes", keyValues(s.Attributes)}, {15, "status", status}}
}

func keyValues(attributes []ext.Attribute) []message {
	list := make([]message, len(attributes))
	for i, a := range attributes {
		var value message
		switch v := a.Value.(type) {
		case string:
			value = message{{1, "stringValue", a.Value}}
		case bool:
			value = message{{2, "boolValue", a.Value}}
		case int64:
			value = message{{3, "intValue", a.Value}}
		case float64:
			if !math.IsNaN(v) && !math.IsInf(v, 0) {
				value = message{{4, "doubleValue", a.Value}}
			}
		}
		list[i] = message{{1, "key", a.Key}, {2, "value", value}}
	}
	return list
}

// encoding is a value of datapunk.trace_protocol.
type encoding struct {
	contentType string
	encode      func([]byte, message) []byte
	rejected    func(response []byte) (spans int64, why string) // reads a partial success
}

var encodings = map[string]encoding{
	"http/protobuf": {"application/x-protobuf", appendProto, rejectedProto},
	"http/json":     {"application/json", appendJSON, rejectedJSON},
}

// validText repairs a truncated string. A collector may refuse a whole request for invalid UTF-8.
func validText(s string) string { return strings.ToValidUTF8(s, "?") }

func appendProto(b []byte, m message) []byte {
	for _, f := range m {
		tag := func(t protowire.Type) []byte { return protowire.AppendTag(b, f.number, t) }
		switch v := f.value.(type) {
		case message:
			b = protowire.AppendBytes(tag(protowire.BytesType), appendProto(nil, v))
		case []message:
			var scratch []byte
			for _, element := range v {
				scratch = appendProto(scratch[:0], element)
				b = protowire.AppendBytes(tag(protowire.BytesType), scratch)
			}
		case string:
			b = protowire.AppendString(tag(protowire.BytesType), validText(v))
		case []byte:
			b = protowire.AppendBytes(tag(protowire.BytesType), v)
		case bool:
			b = protowire.AppendVarint(tag(protowire.VarintType), protowire.EncodeBool(v))
		case int64:
			b = protowire.AppendVarint(tag(protowire.VarintType), uint64(v))
		case enum:
			b = protowire.AppendVarint(tag(protowire.VarintType), uint64(v))
		case float64:
			b = protowire.AppendFixed64(tag(protowire.Fixed64Type), math.Float64bits(v))
		case time.Time:
			b = protowire.AppendFixed64(tag(protowire.Fixed64Type), uint64(v.UnixNano()))
		}
	}
	return b
}

func appendJSON(b []byte, m message) []byte {
	b = append(b, '{')
	for i, f := range m {
		b = append(jsonb.AppendQuoted(separate(b, i), f.name), ':')
		switch v := f.value.(type) {
		case message:
			b = appendJSON(b, v)
		case []message:
			b = append(b, '[')
			for k, element := range v {
				b = appendJSON(separate(b, k), element)
			}
			b = append(b, ']')
		case string:
			b = jsonb.AppendQuoted(b, validText(v))
		case []byte:
			b = fmt.Appendf(b, `"%x"`, v)
		case int64:
			b = fmt.Appendf(b, `"%d"`, v)
		case time.Time:
			b = fmt.Appendf(b, `"%d"`, v.UnixNano())
		default:
			b = fmt.Append(b, v)
		}
	}
	return append(b, '}')
}

// separate appends the comma before element i of a list.
func separate(b []byte, i int) []byte {
	if i > 0 {
		b = append(b, ',')
	}
	return b
}

func rejectedProto(response []byte) (int64, string) {
	partial, _ := protowire.ConsumeBytes(protoField(response, 1))
	spans, _ := protowire.ConsumeVarint(protoField(partial, 1))
	why, _ := protowire.ConsumeString(protoField(partial, 2))
	return int64(spans), why
}

// protoField returns the encoded value of a field, or nil.
func protoField(b []byte, want protowire.Number) []byte {
	for {
		number, _, size := protowire.ConsumeField(b)
		if size < 0 {
			return nil
		}
		if number == want {
			return b[protowire.SizeTag(number):size]
		}
		b = b[size:]
	}
}

func rejectedJSON(response []byte) (int64, string) {
	var r struct {
		PartialSuccess struct {
			RejectedSpans json.Number
			ErrorMessage  string
		}
	}
	_ = json.Unmarshal(response, &r) // any other body means success
	spans, _ := r.PartialSuccess.RejectedSpans.Int64()
	return spans, r.PartialSuccess.ErrorMessage
}
