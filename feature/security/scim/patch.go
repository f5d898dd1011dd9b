package scim

import (
	"maps"
	"slices"
	"strings"

	"datapunk/internal/textutil"
)

// maxOperations limits the operations of a PATCH, and the attributes of each.
const maxOperations = 1000

// patch applies operations (RFC 7644, 3.5.2) to a representation.
func patch(o object, operations []any) error {
	if len(operations) == 0 || len(operations) > maxOperations {
		return invalid("invalidSyntax", "Operations must have 1 to %d elements", maxOperations)
	}
	for _, element := range operations {
		operation := asObject(element)
		op, _ := get(operation, "op").(string)
		path, _ := get(operation, "path").(string)
		value := get(operation, "value")
		changes := object{path: value}
		switch op = strings.ToLower(op); {
		case op != "add" && op != "replace" && op != "remove":
			return invalid("invalidSyntax", "op must be add, replace or remove")
		case len(o)+len(asObject(value)) > maxOperations:
			return invalid("invalidValue", "too many attributes")
		case path == "" && (op == "remove" || asObject(value) == nil):
			return invalid("noTarget", "the operation needs a path")
		case path == "":
			changes = asObject(value)
		}
		changes = unqualified(changes)
		for _, path := range slices.Sorted(maps.Keys(changes)) {
			if err := patchPath(o, op, path, changes[path]); err != nil {
				return err
			}
		}
	}
	return nil
}

func patchPath(o object, op, path string, value any) error {
	p := newParser(path)
	t := p.target()
	if !p.succeeded() {
		return invalid("invalidPath", "invalid path %.200q", path)
	}
	last := len(t.path) - 1
	for _, name := range t.path[:last] {
		if get(o, name) == nil {
			if op == "remove" {
				return nil
			}
			o[keyOf(o, name)] = object{}
		}
		if o = asObject(get(o, name)); o == nil {
			return invalid("invalidPath", "%q is not a single complex attribute", name)
		}
	}
	if t.where == nil {
		assign(o, op, t.path[last], value)
		return nil
	}
	return patchElements(o, op, keyOf(o, t.path[last]), t, value)
}

// patchElements changes the elements of a multi-valued attribute that a filter selects.
func patchElements(o object, op, key string, t target, value any) error {
	list := elements(o[key])
	selected := func(element any) bool { return asObject(element) != nil && t.where(asObject(element)) }
	changes := object{t.sub: value}
	switch {
	case t.sub != "":
	case op == "remove":
		o[key] = slices.DeleteFunc(list, selected)
		return nil
	case asObject(value) == nil:
		return invalid("invalidValue", "the value must be an object")
	default:
		changes = asObject(value)
	}
	if op != "remove" && !slices.ContainsFunc(list, selected) {
		if t.seed == nil {
			return invalid("noTarget", "the path's filter selects nothing")
		}
		list = append(list, t.seed) // as Entra ID expects
		o[key] = list
	}
	for _, element := range list {
		if selected(element) {
			for name, value := range changes {
				assign(asObject(element), op, name, value)
			}
		}
	}
	return nil
}

func assign(o object, op, name string, value any) {
	key := keyOf(o, name)
	switch list, multiple := o[key].([]any); {
	case multiple && op == "add":
		o[key] = append(without(list, elements(value), textutil.JSON), elements(value)...)
	case multiple && op == "remove" && value != nil: // Entra ID lists the members to remove
		o[key] = without(list, elements(value), func(element any) string { return textutil.JSON(get(asObject(element), "value")) })
	case op == "remove":
		delete(o, key)
	case asObject(o[key]) != nil && asObject(value) != nil:
		for name, value := range asObject(value) {
			assign(asObject(o[key]), op, name, value)
		}
	default:
		o[key] = value
	}
}

// without returns the elements of a list whose identity none of the others has.
func without(list, others []any, identity func(any) string) []any {
	unwanted := map[string]bool{}
	for _, element := range others {
		unwanted[identity(element)] = true
	}
	return slices.DeleteFunc(slices.Clone(list), func(element any) bool { return unwanted[identity(element)] })
}
