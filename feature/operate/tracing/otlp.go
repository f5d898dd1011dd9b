package tracing

import (
	"encoding/base64"
	"encoding/hex"
	"math"
	"strings"

	collectorpb "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	commonpb "go.opentelemetry.io/proto/slim/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"datapunk/ext"
)

// encoding is a value of datapunk.trace_protocol.
type encoding struct {
	contentType string
	marshal     func(proto.Message) ([]byte, error)
	unmarshal   func([]byte, proto.Message) error
	id          func([]byte) []byte // prepares the ID of a trace or span for marshal
}

var encodings = map[string]encoding{
	"http/protobuf": {"application/x-protobuf", proto.Marshal, proto.Unmarshal, func(id []byte) []byte { return id }},
	"http/json": {"application/json", protojson.MarshalOptions{UseEnumNumbers: true}.Marshal,
		protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal, hexID},
}

// hexID returns the bytes whose base64, which protojson writes, is the ID in hexadecimal, which OTLP requires.
func hexID(id []byte) []byte {
	b, _ := base64.StdEncoding.DecodeString(hex.EncodeToString(id)) // 16 or 32 hexadecimal digits are valid base64
	return b
}

// encode returns the body of an export request.
func (e encoding) encode(resource []ext.Attribute, batch []ext.Span) ([]byte, error) {
	scope := &tracepb.ScopeSpans{Scope: &commonpb.InstrumentationScope{Name: "datapunk"}}
	for _, s := range batch {
		span := &tracepb.Span{TraceId: e.id(s.Trace[:]), SpanId: e.id(s.ID[:]), Name: validText(s.Name), Kind: tracepb.Span_SPAN_KIND_INTERNAL,
			StartTimeUnixNano: uint64(s.Start.UnixNano()), EndTimeUnixNano: uint64(s.End.UnixNano()), Attributes: keyValues(s.Attributes)}
		if s.Statement {
			span.Kind = tracepb.Span_SPAN_KIND_SERVER
		}
		if s.Parent != [8]byte{} {
			span.ParentSpanId = e.id(s.Parent[:])
		}
		if s.Error != "" {
			span.Status = &tracepb.Status{Code: tracepb.Status_STATUS_CODE_ERROR, Message: validText(s.Error)}
		}
		scope.Spans = append(scope.Spans, span)
	}
	return e.marshal(&collectorpb.ExportTraceServiceRequest{ResourceSpans: []*tracepb.ResourceSpans{
		{Resource: &resourcepb.Resource{Attributes: keyValues(resource)}, ScopeSpans: []*tracepb.ScopeSpans{scope}}}})
}

func keyValues(attributes []ext.Attribute) (list []*commonpb.KeyValue) {
	for _, a := range attributes {
		value := new(commonpb.AnyValue)
		switch v := a.Value.(type) {
		case string:
			value.Value = &commonpb.AnyValue_StringValue{StringValue: validText(v)}
		case bool:
			value.Value = &commonpb.AnyValue_BoolValue{BoolValue: v}
		case int64:
			value.Value = &commonpb.AnyValue_IntValue{IntValue: v}
		case float64:
			if !math.IsNaN(v) && !math.IsInf(v, 0) {
				value.Value = &commonpb.AnyValue_DoubleValue{DoubleValue: v}
			}
		}
		list = append(list, &commonpb.KeyValue{Key: validText(a.Key), Value: value})
	}
	return list
}

// validText repairs a truncated string. Protobuf refuses invalid UTF-8.
func validText(s string) string { return strings.ToValidUTF8(s, "?") }

// rejected reads the partial success of a response.
func (e encoding) rejected(body []byte) (spans int64, why string) {
	var response collectorpb.ExportTraceServiceResponse
	_ = e.unmarshal(body, &response) // any other body means success
	return response.GetPartialSuccess().GetRejectedSpans(), response.GetPartialSuccess().GetErrorMessage()
}
