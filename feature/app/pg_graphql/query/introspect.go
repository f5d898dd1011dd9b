package query

import (
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/internal/sliceutil"
)

// introspect applies a selection to a part of the schema. Its cost is counted as it goes, since the types refer to each other.
func (x *execution) introspect(s *selection, value any) any {
	if !x.spend(1) {
		return nil
	}
	var property func(*selection) any
	switch v := value.(type) {
	case []*schema.Type:
		visible := slices.DeleteFunc(v, func(t *schema.Type) bool { return t.Hidden })
		x.spend(float64(len(v) - len(visible)))
		return sliceutil.Map(visible, func(t *schema.Type) any { return x.introspect(s, t) })
	case []*schema.Field:
		visible := slices.DeleteFunc(slices.Clone(v), func(f *schema.Field) bool { return f.Hidden || f.Type != nil && f.Type.Named().Hidden })
		x.spend(float64(len(v) - len(visible)))
		return sliceutil.Map(visible, func(f *schema.Field) any { return x.introspect(s, f) })
	case *schema.Schema:
		property = x.schemaProperty
	case *schema.Type:
		if v == nil || v.Hidden {
			return nil
		}
		property = func(child *selection) any { return x.typeProperty(v, child.Name) }
	case *schema.Field:
		property = func(child *selection) any { return fieldProperty(v, child.Name) }
	default:
		return value
	}
	return object(sliceutil.Map(s.children, func(child *selection) member {
		if t, ok := value.(*schema.Type); ok && child.typename != "" && t.Name != "" { // pg_graphql names the described type
			return member{child.key, x.introspect(child, t.Name)}
		}
		if child.typename != "" {
			return member{child.key, x.introspect(child, child.typename)}
		}
		return member{child.key, x.introspect(child, property(child))}
	}))
}

func (x *execution) schemaProperty(s *selection) any {
	switch all := x.schema.Types; s.Name {
	case "__schema":
		return x.schema
	case "__type":
		return all[s.args["name"].(string)]
	case "queryType":
		return x.schema.Query
	case "mutationType":
		return x.schema.Mutation
	case "directives":
		return x.schema.Directives
	case "types":
		return sliceutil.Map(slices.Sorted(maps.Keys(all)), func(name string) *schema.Type { return all[name] })
	}
	return nil
}

func (x *execution) typeProperty(t *schema.Type, name string) any {
	switch {
	case name == "kind":
		return t.Kind
	case name == "name":
		return ext.NullIf(t.Name, "")
	case name == "description":
		return ext.NullIf(t.Description, "")
	case name == "ofType":
		return t.Of
	case name == "fields" && (t.Kind == schema.Object || t.Kind == schema.Interface),
		name == "inputFields" && t.Kind == schema.Input,
		name == "enumValues" && t.Kind == schema.Enum:
		return t.Fields
	case name == "interfaces" && t.HasNodeID():
		return []*schema.Type{x.schema.Types["Node"]}
	case name == "interfaces", name == "enumValues":
		return []any{}
	case name == "possibleTypes" && t.Kind == schema.Interface:
		return sliceutil.Map(x.schema.Tables, func(t *schema.Table) *schema.Type { return t.Node })
	}
	return nil
}

func fieldProperty(f *schema.Field, name string) any {
	switch name {
	case "name":
		return f.Name
	case "description":
		return ext.NullIf(f.Description, "")
	case "defaultValue":
		return ext.NullIf(f.Default, "")
	case "type":
		return f.Type
	case "args":
		return f.Args
	case "isDeprecated", "isRepeatable":
		return false
	case "locations":
		return []any{"FIELD", "FRAGMENT_SPREAD", "INLINE_FRAGMENT"}
	}
	return nil
}
