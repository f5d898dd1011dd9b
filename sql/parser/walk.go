package parser

import (
	"reflect"
	"sync"

	"google.golang.org/protobuf/proto"
)

// Walk visits a parse tree in preorder. It skips the children of a node for which visit reports false.
func Walk(root proto.Message, visit func(proto.Message) bool) { walk(reflect.ValueOf(root), visit) }

// walk uses package reflect, which is several times as fast here as protoreflect.
func walk(v reflect.Value, visit func(proto.Message) bool) {
	switch {
	case v.IsNil():
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			walk(v.Index(i), visit)
		}
	case v.Kind() == reflect.Interface: // a oneof, whose wrapper is no message
		walk(v.Elem().Elem().Field(0), visit)
	case visit(v.Interface().(proto.Message)):
		for _, i := range childFields(v.Type().Elem()) {
			walk(v.Elem().Field(i), visit)
		}
	}
}

var childFieldCache sync.Map // by reflect.Type

// childFields returns the indexes of the fields of a message that hold messages.
func childFields(message reflect.Type) (fields []int) {
	if cached, found := childFieldCache.Load(message); found {
		return cached.([]int)
	}
	for i := range message.NumField() {
		field := message.Field(i)
		t := field.Type
		if t.Kind() == reflect.Slice {
			t = t.Elem()
		}
		if field.IsExported() && (t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface) {
			fields = append(fields, i)
		}
	}
	childFieldCache.Store(message, fields)
	return fields
}
