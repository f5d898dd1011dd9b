package registry

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// protobufSchema is compared by what the wire format allows.
type protobufSchema struct{ file protoreflect.FileDescriptor }

// maxBrackets bounds the nesting over which the compiler recurses.
const maxBrackets = 20_000

// parseProtobuf compiles a .proto text, or a FileDescriptorProto in base64 as some clients send it.
func parseProtobuf(ctx context.Context, text string, references []document) (schema, error) {
	const root = "default"
	if strings.TrimSpace(text) == "" || strings.Count(text, "{")+strings.Count(text, "<") > maxBrackets {
		return nil, fmt.Errorf("it is empty, or has more than %d brackets", maxBrackets)
	}
	resolve := protocompile.ResolverFunc(func(path string) (found protocompile.SearchResult, _ error) {
		for _, d := range append([]document{{root, text}}, references...) {
			if d.name != path {
				continue
			}
			serialized, err := base64.StdEncoding.DecodeString(d.text)
			if err != nil {
				return protocompile.SearchResult{Source: strings.NewReader(d.text)}, nil
			}
			found.Proto = &descriptorpb.FileDescriptorProto{}
			err = proto.Unmarshal(serialized, found.Proto)
			found.Proto.Name, found.Proto.SourceCodeInfo = &path, nil
			return found, err
		}
		return found, errors.New("no reference has the name " + path)
	})
	compiled, err := (&protocompile.Compiler{Resolver: protocompile.WithStandardImports(resolve), MaxParallelism: 1}).Compile(ctx, root)
	if err != nil {
		return nil, err
	}
	return protobufSchema{compiled[0]}, nil
}

func (s protobufSchema) canonical() []byte {
	data, _ := proto.MarshalOptions{Deterministic: true}.Marshal(protodesc.ToFileDescriptorProto(s.file))
	return data
}

func (s protobufSchema) reads(writer schema) []problem {
	d, old := protobufDiff{seen: map[protoreflect.FullName]bool{}}, writer.(protobufSchema).file
	if old.Package() != s.file.Package() {
		d.add(old, "PACKAGE_CHANGED", "the reader's package is '%s'", s.file.Package())
	} else {
		d.messages(s.file.Messages(), old.Messages())
	}
	return d.found
}

type protobufDiff struct {
	found []problem
	seen  map[protoreflect.FullName]bool
}

func (d *protobufDiff) add(at protoreflect.Descriptor, rule, message string, args ...any) {
	d.found = append(d.found, problem{field: string(at.FullName()), rule: rule, message: fmt.Sprintf(message, args...)})
}

func (d *protobufDiff) messages(reader, writer protoreflect.MessageDescriptors) {
	for i := range writer.Len() {
		w := writer.Get(i)
		switch r := reader.ByName(w.Name()); {
		case w.IsMapEntry(): // compared with its field
		case r == nil:
			d.add(w, "MESSAGE_REMOVED", "the reader lacks this message")
		default:
			d.message(r, w)
		}
	}
}

func inOneof(f protoreflect.FieldDescriptor) bool {
	return f.ContainingOneof() != nil && !f.ContainingOneof().IsSynthetic()
}

func (d *protobufDiff) message(reader, writer protoreflect.MessageDescriptor) {
	if d.seen[writer.FullName()] {
		return
	}
	d.seen[writer.FullName()] = true
	d.messages(reader.Messages(), writer.Messages())
	first := map[protoreflect.Name]protoreflect.FieldDescriptor{} // the writer's first field in each oneof of the reader
	for i := range writer.Fields().Len() {
		w := writer.Fields().Get(i)
		r := reader.Fields().ByNumber(w.Number())
		switch {
		case r != nil:
			d.field(r, w)
		case w.Cardinality() == protoreflect.Required:
			d.add(w, "REQUIRED_FIELD_REMOVED", "the reader lacks required field %d", w.Number())
		case inOneof(w):
			d.add(w, "ONEOF_FIELD_REMOVED", "the reader lacks field %d of a oneof", w.Number())
		}
		if r == nil || !inOneof(r) {
			continue
		}
		if other := first[r.ContainingOneof().Name()]; other == nil {
			first[r.ContainingOneof().Name()] = w
		} else if !inOneof(w) || other.ContainingOneof() != w.ContainingOneof() {
			d.add(r, "MULTIPLE_FIELDS_MOVED_TO_ONEOF", "the writer may set both it and '%s'", other.Name())
		}
	}
	for i := range reader.RequiredNumbers().Len() {
		if n := reader.RequiredNumbers().Get(i); !writer.RequiredNumbers().Has(n) {
			d.add(reader.Fields().ByNumber(n), "REQUIRED_FIELD_ADDED", "the writer need not set field %d; make it optional", n)
		}
	}
}

// encodingOf returns one kind for all that can read each other.
func encodingOf(f protoreflect.FieldDescriptor) protoreflect.Kind {
	switch k := f.Kind(); k {
	case protoreflect.BoolKind, protoreflect.EnumKind, protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	default:
		return k
	}
}

func (d *protobufDiff) field(r, w protoreflect.FieldDescriptor) {
	const changed = "field %d is written as %s and read as %s; use a new number"
	switch {
	case encodingOf(r) != encodingOf(w) && (r.Message() != nil || w.Message() != nil):
		d.add(r, "FIELD_KIND_CHANGED", changed, r.Number(), w.Kind(), r.Kind())
	case encodingOf(r) != encodingOf(w):
		d.add(r, "FIELD_SCALAR_KIND_CHANGED", changed, r.Number(), w.Kind(), r.Kind())
	case r.Message() != nil && r.Message().FullName() != w.Message().FullName() && !(r.IsMap() && w.IsMap()):
		d.add(r, "FIELD_NAMED_TYPE_CHANGED", changed, r.Number(), w.Message().FullName(), r.Message().FullName())
	case r.Message() != nil:
		d.message(r.Message(), w.Message())
	case r.IsList() != w.IsList() && encodingOf(r) != protoreflect.BytesKind:
		d.add(r, "FIELD_NUMERIC_LABEL_CHANGED", changed, r.Number(), w.Cardinality(), r.Cardinality())
	}
}
