package upgrade

import "reflect"

// Table is features.txt.
var Table = table

// AddFields adds the features of a stored type and of the types in it.
func AddFields(to map[Feature]bool, t reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		AddFields(to, t.Elem())
	case reflect.Struct:
		for _, f := range fieldsOf(t) {
			if !to[f.Feature] {
				to[f.Feature] = true
				AddFields(to, t.Field(f.index).Type)
			}
		}
	}
}
