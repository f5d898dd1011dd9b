package scim

import (
	"maps"
	"strings"
)

// object is a resource or a complex attribute. Its names are compared without regard to case.
type object = map[string]any

// asObject returns nil for any other value.
func asObject(value any) object {
	o, _ := value.(object)
	return o
}

// keyOf returns the spelling that an object has for a name, or else the name.
func keyOf(o object, name string) string {
	if _, exact := o[name]; !exact {
		for key := range o {
			if strings.EqualFold(key, name) {
				return key
			}
		}
	}
	return name
}

func get(o object, name string) any { return o[keyOf(o, name)] }

// elements returns the values of an attribute, whether or not it is multi-valued.
func elements(value any) []any {
	if list, ok := value.([]any); ok || value == nil {
		return list
	}
	return []any{value}
}

// splitPath splits an attribute path into one or more names. The URN of an extension is a name, and that of a core schema is dropped.
func splitPath(path string) []string {
	colon := strings.LastIndexByte(path, ':')
	names := strings.Split(path[colon+1:], ".")
	switch {
	case colon < 0, strings.HasPrefix(strings.ToLower(path), core):
		return names
	case names[0] == string(user), names[0] == string(group): // an extension as a whole
		return []string{path}
	}
	return append([]string{path[:colon]}, names...)
}

// valuesAt returns all values at a path.
func valuesAt(o object, path []string) (values []any) {
	list := elements(get(o, path[0]))
	if len(path) == 1 {
		return list
	}
	for _, element := range list {
		values = append(values, valuesAt(asObject(element), path[1:])...)
	}
	return values
}

// unqualified gives plain names to the attributes that are prefixed with the URN of a core schema, or nested under it.
func unqualified(o object) object {
	plain := object{}
	for name, value := range o {
		if len(name) < len(core) || !strings.EqualFold(name[:len(core)], core) {
			plain[name] = value
		} else if _, attribute, found := strings.Cut(name[len(core):], ":"); found {
			plain[attribute] = value
		} else {
			maps.Copy(plain, asObject(value))
		}
	}
	return plain
}
