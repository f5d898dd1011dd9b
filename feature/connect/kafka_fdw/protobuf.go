package kafka_fdw

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"datapunk/feature/internal/connector"
)

type protobufCodec struct{ file protoreflect.FileDescriptor }

func compileProtobuf(ctx context.Context, schemas []*schema) (codec, error) {
	const root = "(schema)"
	sources := map[string]string{}
	for _, s := range schemas {
		sources[cmp.Or(s.name, root)] = s.Schema
	}
	resolver := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(sources)}
	compiled, err := (&protocompile.Compiler{Resolver: protocompile.WithStandardImports(resolver)}).Compile(ctx, root)
	if err != nil {
		return nil, err
	}
	if compiled[0].Messages().Len() == 0 {
		return nil, errors.New("it has no message type")
	}
	return protobufCodec{compiled[0]}, nil
}

// messageType reads the indexes that select a possibly nested type. An empty list selects the first. It returns nil if they are invalid.
func (c protobufCodec) messageType(payload []byte) (protoreflect.MessageDescriptor, []byte) {
	count, n := binary.Varint(payload)
	if n <= 0 || count < 0 {
		return nil, nil
	}
	candidates := c.file.Messages()
	found, payload := candidates.Get(0), payload[n:]
	for range count {
		index, n := binary.Varint(payload)
		if n <= 0 || index < 0 || index >= int64(candidates.Len()) {
			return nil, nil
		}
		found, payload = candidates.Get(int(index)), payload[n:]
		candidates = found.Messages()
	}
	return found, payload
}

func (c protobufCodec) toJSON(payload []byte) ([]byte, error) {
	descriptor, payload := c.messageType(payload)
	if descriptor == nil {
		return nil, errors.New("invalid message index")
	}
	m := dynamicpb.NewMessage(descriptor)
	if err := (proto.UnmarshalOptions{RecursionLimit: 100}).Unmarshal(payload, m); err != nil {
		return nil, err
	}
	return connector.AppendJSON(nil, protobufMessage(m)), nil
}

// protobufMessage differs from protojson in that 64-bit integers stay numbers and bytes suit bytea.
func protobufMessage(m protoreflect.Message) any {
	fields := m.Descriptor().Fields()
	if file := m.Descriptor().ParentFile(); file.Path() == "google/protobuf/wrappers.proto" && fields.Len() == 1 {
		return protobufField(m, fields.Get(0))
	} else if file.Package() == "google.protobuf" {
		if text, err := protojson.Marshal(m.Interface()); err == nil {
			return json.RawMessage(text)
		}
	}
	object := map[string]any{}
	for i := range fields.Len() {
		object[string(fields.Get(i).Name())] = protobufField(m, fields.Get(i))
	}
	return object
}

func protobufField(m protoreflect.Message, f protoreflect.FieldDescriptor) any {
	value := m.Get(f)
	switch {
	case f.HasPresence() && !m.Has(f) && !f.HasDefault():
		return nil
	case f.IsList():
		list := make([]any, value.List().Len())
		for i := range list {
			list[i] = protobufValue(f, value.List().Get(i))
		}
		return list
	case f.IsMap():
		object := map[string]any{}
		for key, member := range value.Map().Range {
			object[key.String()] = protobufValue(f.MapValue(), member)
		}
		return object
	}
	return protobufValue(f, value)
}

func protobufValue(f protoreflect.FieldDescriptor, value protoreflect.Value) any {
	if f.Message() != nil {
		return protobufMessage(value.Message())
	}
	if f.Enum() != nil {
		if label := f.Enum().Values().ByNumber(value.Enum()); label != nil {
			return string(label.Name())
		}
	}
	return value.Interface()
}

var protobufTypes = map[string]string{"bool": "bool", "int32": "int4", "sint32": "int4", "sfixed32": "int4", "uint32": "int8",
	"fixed32": "int8", "int64": "int8", "sint64": "int8", "sfixed64": "int8", "uint64": "numeric", "fixed64": "numeric", "float": "float4",
	"double": "float8", "string": "text", "enum": "text", "bytes": "bytea", "google.protobuf.Timestamp": "timestamptz"}

func (c protobufCodec) columns() (columns []string) {
	fields := c.file.Messages().Get(0).Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		kind := f.Kind().String()
		if f.IsList() {
			kind = ""
		} else if f.Message() != nil {
			kind = string(f.Message().FullName())
		}
		columns = append(columns, connector.ColumnDefinition(string(f.Name()), cmp.Or(protobufTypes[kind], "jsonb"), "field"))
	}
	return columns
}
