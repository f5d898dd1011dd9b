package schema

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/feature/app/api"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/format"
)

// Function is a function or an aggregate.
type Function struct {
	*desc.Function
	SQL        string // the quoted name
	Parameters []Parameter
	Returns    *types.Type
	// Result is nil unless it returns rows with known columns.
	Result *Table
}

// Parameter is an input parameter.
type Parameter struct {
	*Column
	Optional, Variadic bool
}

func (s *Schema) function(d *desc.Function) *Function {
	f := &Function{Function: d, SQL: s.Qualified(d.Schema, d.Name), Returns: s.Catalog.Type(d.Return)}
	var outputs []*Column
	for _, a := range d.Args {
		if a.Input() {
			f.Parameters = append(f.Parameters, Parameter{s.column(a.Name, a.Type), a.Default != "", a.Mode == 'v'})
		}
		if !a.Input() || a.Mode == 'b' {
			outputs = append(outputs, s.column(cmp.Or(a.Name, fmt.Sprint("column", len(outputs)+1)), a.Type))
		}
	}
	if r := s.Catalog.Relation(f.Returns.BaseType().Rel); r != nil {
		f.Result = s.table(r)
	} else if outputs != nil {
		f.Result = s.Rows(d.Name, outputs)
	}
	return f
}

func (s *Schema) loadFunctions() map[string][]*Function {
	functions := map[string][]*Function{}
	for o := range s.Catalog.All(desc.ClassProc) {
		if d := o.(*desc.Function); d.Schema == s.OID && d.Kind == 0 && d.Return != types.OIDTrigger {
			functions[d.Name] = append(functions[d.Name], s.function(d))
		}
	}
	return functions
}

// Functions returns the overloads of each name. The result must not be changed.
func (s *Schema) Functions() map[string][]*Function { return s.functions() }

// Computed finds a function of the table's row in the schema or on a search path, or returns nil.
func (t *Table) Computed(name string, path []string) *Function {
	if t.Relation == nil {
		return nil
	}
	c := t.schema.Catalog
	for _, schema := range append([]string{t.schema.Name}, path...) {
		if d, ok := c.Find(desc.Signature(Of(c, schema).OID, name, []types.OID{t.Relation.RowType})).(*desc.Function); ok && d.Kind == 0 {
			return t.schema.function(d)
		}
	}
	return nil
}

// Volatile reports whether the function may write.
func (f *Function) Volatile() bool { return f.Volatility == 0 }

// BodyType returns the type of a single unnamed parameter that takes a request's whole body, with json for jsonb, or "".
func (f *Function) BodyType() string {
	if len(f.Parameters) != 1 || f.Parameters[0].Name != "" {
		return ""
	}
	switch name := f.Parameters[0].Type.Name; name {
	case "json", "jsonb":
		return "json"
	case "text", "xml", "bytea":
		return name
	}
	return ""
}

func (f *Function) accepts(names []string) bool {
	given := 0
	for _, p := range f.Parameters {
		if p.Name != "" && slices.Contains(names, p.Name) {
			given++
		} else if !p.Optional {
			return false
		}
	}
	return given == len(names)
}

// Function chooses an overload by the names of its arguments, or else by its BodyType, and then reports that it takes the body.
func (s *Schema) Function(name string, arguments []string, bodyType string) (f *Function, takesBody bool, err error) {
	var found, byBody []*Function
	for _, f := range s.functions()[name] {
		if bodyType != "" && f.BodyType() == bodyType {
			byBody = append(byBody, f)
		} else if (bodyType == "" || bodyType == "json") && f.accepts(arguments) {
			found = append(found, f)
		}
	}
	if takesBody = found == nil; takesBody {
		found = byBody
	}
	switch len(found) {
	case 0:
		return nil, false, s.noFunction(name, arguments, bodyType)
	case 1:
		return found[0], takesBody, nil
	}
	return nil, false, s.ambiguousCall(found)
}

func (s *Schema) noFunction(name string, arguments []string, bodyType string) error {
	signature, sought := " without parameters", " without parameters"
	if list := strings.Join(arguments, ", "); len(arguments) == 1 {
		signature, sought = "("+list+")", " with parameter "+list
	} else if len(arguments) > 1 {
		signature, sought = "("+list+")", " with parameters "+list
	}
	if bodyType == "json" {
		sought += " or with a single unnamed json/jsonb parameter"
	} else if bodyType != "" {
		signature, sought = "", " with a single unnamed "+bodyType+" parameter"
	}
	return api.Errorf(http.StatusNotFound, "PGRST202", "Could not find the function %s.%s%s in the schema cache", s.Name, name, signature).
		WithDetails("Searched for the function %s.%s%s, but no matches were found in the schema cache.", s.Name, name, sought)
}

func (s *Schema) ambiguousCall(found []*Function) error {
	var signatures []string
	for _, f := range found {
		parameters := sliceutil.Map(f.Parameters, func(p Parameter) string { return p.Name + " => " + format.TypeName(p.Type, -1) })
		signatures = append(signatures, fmt.Sprintf("%s.%s(%s)", s.Name, f.Name, strings.Join(parameters, ", ")))
	}
	return api.Errorf(http.StatusMultipleChoices, "PGRST203", "Could not choose the best candidate function between: %s", strings.Join(signatures, ", ")).
		WithHint("Try renaming the parameters or the function itself in the database so function overloading can be resolved")
}

// MediaType returns the name of the result type if that is a domain such as "text/html", else "".
func (f *Function) MediaType() string {
	if f.Returns.Base != nil && strings.Contains(f.Returns.Name, "/") {
		return strings.ToLower(f.Returns.Name)
	}
	return ""
}

func (s *Schema) loadHandlers() (handlers []*Function) {
	for o := range s.Catalog.All(desc.ClassProc) {
		if d := o.(*desc.Function); d.Schema == s.OID && d.Aggregate != nil && len(d.Args) == 1 {
			if f := s.function(d); f.MediaType() != "" {
				handlers = append(handlers, f)
			}
		}
	}
	return handlers
}

// Handler returns the aggregate that turns rows into a media type, or nil. One for the table's own type needs whole rows.
func (t *Table) Handler(mediaType string, wholeRows bool) (found *Function) {
	for _, f := range t.schema.handlers() {
		switch of := f.Parameters[0].Type; {
		case f.MediaType() != mediaType:
		case wholeRows && t.Relation != nil && of.OID == t.Relation.RowType:
			return f
		case of.Polymorphic():
			found = f
		}
	}
	return found
}
