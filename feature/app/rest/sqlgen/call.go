package sqlgen

import (
	"slices"
	"strings"

	"datapunk/internal/textutil"
)

// callFunction returns the query for the function's result.
func (b *builder) callFunction() string {
	arguments, from := b.arguments()
	invocation := call(b.Function.SQL, strings.Join(arguments, ", "))
	if b.Table == nil {
		return "SELECT " + invocation + " AS " + scalar + textutil.Clause(" FROM ", from, ", ")
	}
	return "SELECT result.*" + textutil.Clause(" FROM ", append(from, invocation+" result("+textutil.Commas(b.Table.Columns, quotedName)+")"), ", ")
}

// arguments returns the arguments, and the FROM item that decodes them from JSON if one is needed.
func (b *builder) arguments() (arguments, from []string) {
	if b.TakesBody {
		var body any = string(b.Payload.Raw)
		if b.Payload.Type == "bytea" {
			body = append([]byte{}, b.Payload.Raw...)
		}
		return []string{b.param(body) + "::" + b.Schema.TypeSQL(b.Function.Parameters[0].Type)}, nil
	}
	var definitions []string
	names := b.Payload.Names(b.Columns)
	for _, p := range b.Function.Parameters {
		if !slices.Contains(names, p.Name) {
			continue
		}
		argument, typeName := p.SQL+" => ", b.Schema.TypeSQL(p.Type)
		if p.Variadic {
			argument = "VARIADIC " + argument
		}
		switch values := b.Payload.Form[p.Name]; {
		case values == nil:
			argument, definitions = argument+"body."+p.SQL, append(definitions, p.SQL+" "+typeName)
		case p.Variadic:
			argument += b.param(arrayValue(values)) + "::" + typeName
		default:
			argument += b.param(values[len(values)-1]) + "::" + typeName
		}
		arguments = append(arguments, argument)
	}
	if definitions != nil {
		from = []string{"pg_catalog.json_to_record(" + b.param(b.Payload.First) + ") body(" + strings.Join(definitions, ", ") + ")"}
	}
	return arguments, from
}
