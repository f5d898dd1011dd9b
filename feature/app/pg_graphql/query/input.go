package query

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/vektah/gqlparser/v2/ast"

	"datapunk/feature/app/pg_graphql/schema"
	"datapunk/internal/sliceutil"
)

// Input values are those of decodeJSON. Coercion turns an Int into an int64, and an enum value into its SQL label.

func (x *execution) countInputs(n int) bool {
	if x.inputs += n; x.inputs > maxInputs {
		x.exceed("The request expands to more than %d input values", maxInputs)
	}
	return x.err == nil
}

// sizeOf counts the parts of a value. Long texts count as several.
func sizeOf(value any) int {
	const bytesPerValue = 32
	size := 1
	switch v := value.(type) {
	case string:
		size += len(v) / bytesPerValue
	case json.Number:
		size += len(v) / bytesPerValue
	case []any:
		for _, element := range v {
			size += sizeOf(element)
		}
	case map[string]any:
		for name, member := range v {
			size += len(name)/bytesPerValue + sizeOf(member)
		}
	}
	return size
}

func (x *execution) bindVariables() {
	x.values, x.optional = map[string]any{}, map[string]bool{}
	for _, d := range x.operation.VariableDefinitions {
		x.optional[d.Variable] = !d.Type.NonNull
		if d.DefaultValue != nil {
			x.values[d.Variable], _ = x.evaluate(d.DefaultValue)
		}
	}
	maps.Copy(x.values, x.variables)
}

func (x *execution) arguments(list ast.ArgumentList) map[string]any {
	args := map[string]any{}
	for _, a := range list {
		x.setMember(args, a.Name, a.Value)
	}
	return args
}

func (x *execution) setMember(members map[string]any, name string, v *ast.Value) {
	if value, given := x.evaluate(v); given {
		if old, repeated := members[name]; repeated && !reflect.DeepEqual(old, value) {
			x.fail("Input %q is given more than once", name)
		}
		members[name] = value
	}
}

// evaluate reports false for a variable without a value.
func (x *execution) evaluate(v *ast.Value) (value any, given bool) {
	if !x.countInputs(sizeOf(v.Raw)) {
		return nil, false
	}
	switch v.Kind {
	case ast.Variable:
		// A missing value widens a filter. pg_graphql allows that everywhere, but a mutation would change the wrong rows.
		if value, given = x.values[v.Raw]; value == nil && x.Mutates() && !x.optional[v.Raw] {
			x.fail("Variable $%s needs a value", v.Raw)
		}
		return value, given && x.countInputs(sizeOf(value))
	case ast.NullValue:
		return nil, true
	case ast.IntValue, ast.FloatValue:
		return json.Number(v.Raw), true
	case ast.BooleanValue:
		return v.Raw == "true", true
	case ast.ListValue:
		list := make([]any, len(v.Children))
		for i, child := range v.Children {
			list[i], _ = x.evaluate(child.Value)
		}
		return list, true
	case ast.ObjectValue:
		members := map[string]any{}
		for _, child := range v.Children {
			x.setMember(members, child.Name, child.Value)
		}
		return members, true
	}
	return v.Raw, true
}

func (x *execution) coerceArguments(f *schema.Field, args map[string]any) map[string]any {
	if f.Action == schema.ReadByKey {
		var missing []string
		for _, a := range f.Args {
			if _, given := args[a.Name]; !given {
				missing = append(missing, a.Column.Name)
			}
		}
		if missing != nil {
			x.fail("Missing primary key column(s): %s", strings.Join(missing, ", "))
		}
	}
	return x.coerceMembers("Input", f.Args, args, 0)
}

func (x *execution) coerceMembers(subject string, fields []*schema.Field, members map[string]any, depth int) map[string]any {
	var extra []string
	for name := range members {
		if !slices.ContainsFunc(fields, func(f *schema.Field) bool { return f.Name == name }) {
			extra = append(extra, strconv.Quote(name))
		}
	}
	if slices.Sort(extra); extra != nil {
		x.fail("%s contains extra keys [%s]", subject, strings.Join(extra, ", "))
	}
	coerced := make(map[string]any, len(members))
	for _, f := range fields {
		if value, given := members[f.Name]; given || f.Type.Kind == schema.NonNull && f.Default == "" {
			coerced[f.Name] = x.coerce(f.Type, value, depth+1)
		}
	}
	return coerced
}

func (x *execution) coerce(t *schema.Type, value any, depth int) any {
	if depth > maxNesting {
		x.exceed("The request is nested too deeply")
	}
	if value == nil && t.Kind == schema.NonNull {
		x.fail("Invalid input for NonNull type")
	}
	if value == nil || x.err != nil {
		return nil
	}
	switch t.Kind {
	case schema.NonNull:
		return x.coerce(t.Of, value, depth)
	case schema.List:
		list, isList := value.([]any)
		if !isList {
			list = []any{value}
		}
		return sliceutil.Map(list, func(element any) any { return x.coerce(t.Of, element, depth+1) })
	case schema.Input:
		if members, ok := value.(map[string]any); ok {
			return x.coerceMembers("Input for type "+t.Name, t.Fields, members, depth)
		}
	case schema.Enum:
		if name, ok := value.(string); ok && t.Field(name) != nil {
			return t.Field(name).Label
		}
	default:
		if coerced, ok := x.coerceScalar(t, value); ok {
			return coerced
		}
	}
	x.fail("Invalid input for %s type", t.Name)
	return nil
}

func (x *execution) coerceScalar(t *schema.Type, value any) (any, bool) {
	text, isText := value.(string)
	number, isNumber := value.(json.Number)
	switch t.Name {
	case "Opaque":
		return value, true
	case "Boolean":
		_, ok := value.(bool)
		return value, ok
	case "Int":
		n, err := strconv.ParseInt(string(number), 10, 32)
		return n, err == nil
	case "Float":
		return value, isNumber
	case "BigInt":
		return value, isNumber || isText
	case "BigFloat":
		if !isText {
			x.fail("Invalid input for BigFloat type. String required")
		}
	}
	if t.MaxLength > 0 && utf8.RuneCountInString(text) > t.MaxLength {
		x.fail("Invalid input for String type. Maximum character length %d", t.MaxLength)
	}
	return value, isText
}
