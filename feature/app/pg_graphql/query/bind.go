package query

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/vektah/gqlparser/v2/ast"

	"datapunk/feature/app/api"
	"datapunk/feature/app/pg_graphql/schema"
)

// selection is a requested field, with its arguments coerced and its fragments expanded.
type selection struct {
	*schema.Field
	key      string
	args     map[string]any
	result   *schema.Type // named, and not an interface
	children []*selection
	fanOut   api.FanOut
	typename string // the value, if the field is __typename
}

// requested is the merger of the fields that have one response key.
type requested struct {
	key, name string
	args      map[string]any
	set       ast.SelectionSet
	written   ast.ArgumentList
}

// collect appends the fields of a selection set that apply to a type.
func (x *execution) collect(fields []*requested, set ast.SelectionSet, t *schema.Type) []*requested {
	for _, s := range set {
		if x.selections++; x.selections > maxSelections {
			x.exceed("The request has more than %d fields and fragments", maxSelections)
		}
		if x.err != nil {
			return nil
		}
		switch s := s.(type) {
		case *ast.Field:
			if x.included(s.Directives) {
				fields = x.merge(fields, s)
			}
		case *ast.InlineFragment:
			if x.included(s.Directives) && applies(s.TypeCondition, t) {
				fields = x.collect(fields, s.SelectionSet, t)
			}
		case *ast.FragmentSpread:
			switch f := x.fragments[s.Name]; {
			case !x.included(s.Directives):
			case f != nil && applies(f.TypeCondition, t):
				fields = x.collect(fields, f.SelectionSet, t)
			case f == nil || !t.IsNode() || x.schema.Types[f.TypeCondition] == nil:
				x.fail("no fragment named %s on type %s", s.Name, t.Name)
			}
		}
	}
	return fields
}

func applies(condition string, t *schema.Type) bool {
	return condition == "" || condition == t.Name || condition == "Node" && t.HasNodeID()
}

func (x *execution) included(directives ast.DirectiveList) bool {
	for _, d := range directives {
		switch condition, given := x.arguments(d.Arguments)["if"].(bool); {
		case d.Name != "skip" && d.Name != "include":
			x.fail("Unknown directive %s", d.Name)
		case !given || len(d.Arguments) != 1:
			x.fail(`Value for "if" in @%s directive is required`, d.Name)
		case condition == (d.Name == "skip"):
			return false
		}
	}
	return true
}

func (x *execution) merge(fields []*requested, f *ast.Field) []*requested {
	args := x.arguments(f.Arguments)
	switch i := slices.IndexFunc(fields, func(r *requested) bool { return r.key == f.Alias }); {
	case i < 0:
		return append(fields, &requested{f.Alias, f.Name, args, slices.Clip(f.SelectionSet), f.Arguments})
	case fields[i].name != f.Name:
		x.fail("Fields `%s` and `%s` are different", f.Name, fields[i].name)
	case !reflect.DeepEqual(fields[i].args, args) || !maps.Equal(variablesOf(fields[i].written), variablesOf(f.Arguments)):
		x.fail("Two fields named `%s` have different arguments", f.Name)
	case x.countInputs(len(f.SelectionSet) + len(fields[i].written)):
		fields[i].set = append(fields[i].set, f.SelectionSet...)
	}
	return fields
}

// variablesOf maps the arguments that are variables to their names.
func variablesOf(args ast.ArgumentList) map[string]string {
	names := map[string]string{}
	for _, a := range args {
		if a.Value.Kind == ast.Variable {
			names[a.Name] = a.Value.Raw
		}
	}
	return names
}

// bind resolves a field of parent. The result is valid unless x.err is set.
func (x *execution) bind(r *requested, parent *selection, depth int) *selection {
	if r.name == "__typename" {
		return &selection{key: r.key, typename: parent.result.Name}
	}
	s := &selection{Field: parent.result.Field(r.name), key: r.key}
	if s.Field == nil {
		x.unknownField(r.name, parent)
	} else if depth > x.limits.Depth {
		x.exceed("The request is deeper than graphql.max_depth (%d)", x.limits.Depth)
	}
	if x.err != nil {
		return nil
	}
	s.args, s.result = x.coerceArguments(s.Field, r.args), s.Type.Named()
	if s.fanOut = parent.fanOut; depth > 1 && (s.Join != nil || s.Function != nil) {
		s.fanOut = s.fanOut.Step(s.result.IsConnection(), !s.result.IsConnection() || s.Function != nil)
		x.fansOut = x.fansOut || s.fanOut.Factors > 0
	}
	if s.result.Kind == schema.Interface {
		table, _ := x.decodeNodeID(s.args["nodeId"])
		if table == nil {
			x.fail("Collection referenced by nodeId did not match any known collection")
			return nil
		}
		s.result = table.Node
	}
	if s.result.Kind == schema.Object && len(r.set) == 0 {
		x.fail("Field %q of type %s needs a selection", s.Name, s.result.Name)
	}
	for _, child := range x.collect(nil, r.set, s.result) {
		s.children = append(s.children, x.bind(child, s, depth+1))
	}
	return s
}

func (x *execution) unknownField(name string, parent *selection) {
	switch t := parent.result; {
	case t.IsConnection() && name == "aggregate":
		x.fail("enable the aggregate directive to use aggregates")
	case t.IsConnection():
		x.fail("unknown field in connection")
	case t.IsNode() && parent.Action != schema.ReadByKey:
		x.fail("Unknown field '%s' on type '%s'", name, t.Name)
	case strings.HasSuffix(t.Name, "AggregateResult"):
		x.fail("Unknown or invalid field %q selected on type %q", name, t.Name)
	default:
		x.fail("Unknown field %q on type %s", name, t.Name)
	}
}

// cost returns how many values a field yields if all pages are full. rows is the size of the enclosing page or mutation.
func (s *selection) cost(rows float64) float64 {
	if len(s.children) == 0 {
		return 1
	}
	inner, sum := 1.0, 0.0
	if s.result.IsConnection() {
		inner = float64(s.pageSize())
	} else if s.Action >= schema.Insert {
		inner = float64(max(s.atMost(), 0))
	}
	for _, child := range s.children {
		sum += child.cost(inner)
	}
	if s.Type.IsList() {
		return 1 + rows*sum
	}
	return sum
}
