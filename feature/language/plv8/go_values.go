package plv8

import "reflect"

// opaqueGoValues is a goja.FieldNameMapper that hides the fields and methods of any Go value that reaches JavaScript. Release builds
// rely on it: they remove goja's lookup of methods (decision 065).
type opaqueGoValues struct{}

func (opaqueGoValues) FieldName(reflect.Type, reflect.StructField) string { return "" }
func (opaqueGoValues) MethodName(reflect.Type, reflect.Method) string     { return "" }
