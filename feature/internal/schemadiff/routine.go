package schemadiff

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/routine"
	"datapunk/types"
)

var (
	argumentModes = map[byte]string{'o': "OUT ", 'b': "INOUT ", 'v': "VARIADIC "}
	parallelModes = map[byte]string{'s': "SAFE", 'r': "RESTRICTED"}
)

// signature returns the name of any function with its argument types.
func (m *model) signature(function types.OID) string {
	text, _ := m.inspect.RegOut("regprocedure", function)
	return text
}

// arguments prints the parameter list of a routine: in full, or only the input types that identify it.
func (m *model) arguments(f *desc.Function, full bool) string {
	var items []string
	for _, a := range f.Args {
		switch t := m.typeName(a.Type, -1); {
		case full && a.Mode != 't':
			if t = argumentModes[a.Mode] + textutil.When(a.Name != "", m.ident(a.Name)+" ") + t; a.Default != "" {
				t += " DEFAULT " + m.expression(a.Default, 0)
			}
			items = append(items, t)
		case a.Input():
			items = append(items, textutil.When(f.Aggregate != nil, argumentModes[a.Mode])+t)
		}
	}
	switch a := f.Aggregate; {
	case a != nil && items == nil:
		return "(*)"
	case a != nil && a.Kind != 0: // a variadic last argument is both direct and aggregated
		return "(" + strings.Join(items[:a.Direct], ", ") + " ORDER BY " + strings.Join(items[min(int(a.Direct), len(items)-1):], ", ") + ")"
	}
	return "(" + strings.Join(items, ", ") + ")"
}

func (m *model) function(f *desc.Function) {
	if slices.ContainsFunc(f.Depends, func(n desc.Need) bool { return n.Kind == desc.Internal }) { // the constructor of a range
		return
	}
	kind := cmp.Or(map[byte]string{'p': "PROCEDURE", 'a': "AGGREGATE"}[f.Kind], "FUNCTION")
	name := m.qualified(f.Schema, f.Name)
	o := m.addPlaced(f, kind, desc.Placed{Name: f.Name, Schema: f.Schema, Owner: f.Owner}, m.arguments(f, false), functionRank)
	o.acl = m.acl('f', f.Owner, system.GrantsOn(m.catalog, f.ID()), o.target)
	for i, id := range o.needs {
		if m.definedBy(id, f.OID) {
			o.needs[i].Class, o.drop = shellClass, "" // DROP TYPE … CASCADE drops it
		}
	}
	// CREATE OR REPLACE can add defaults, but can change nothing else of the signature.
	shape, columns := fmt.Sprint(f.Kind, f.Set, m.typeName(f.Return, -1)), []string{}
	for _, a := range f.Args {
		shape += fmt.Sprint(", ", a.Mode, m.ident(a.Name), " ", m.typeName(a.Type, -1))
		if a.Mode == 't' {
			columns = append(columns, m.ident(a.Name)+" "+m.typeName(a.Type, -1))
		}
		if a.Default != "" {
			o.shape = append(o.shape, "default")
		}
	}
	o.shape, o.alter = slices.Insert(o.shape, 0, shape), o.replaceIfExtended
	o.create = "CREATE " + kind + " " + name + m.arguments(f, true)
	switch {
	case f.Aggregate != nil:
		inputs := sliceutil.Map(f.Args, func(a desc.Argument) string { return m.typeName(a.Type, -1) })
		o.acl.on = "FUNCTION " + name + "(" + list(inputs...) + ")"
		o.create += " (" + m.aggregate(f) + ")"
		return
	case len(columns) > 0:
		o.create += " RETURNS TABLE(" + list(columns...) + ")"
	case f.Kind != 'p':
		o.create += " RETURNS " + textutil.When(f.Set, "SETOF ") + m.typeName(f.Return, -1)
	}
	o.create += "\n    " + m.properties(f) + "\n    "
	switch {
	case f.Body != nil:
		o.create += m.printed("function body", f.OID)
	case f.Library != "":
		o.create += "AS " + literal(f.Library) + ", " + literal(f.Source)
	default:
		o.create += "AS " + dollarQuoted(f.Source)
	}
}

func (m *model) properties(f *desc.Function) string {
	usualCost := float32(100)
	if f.Language <= routine.C {
		usualCost = 1
	}
	text := "LANGUAGE " + m.ident(system.LanguageName(m.catalog, f.Language)) + textutil.When(f.Kind == 'w', " WINDOW") +
		map[byte]string{'i': " IMMUTABLE", 's': " STABLE"}[f.Volatility] + textutil.When(f.Strict, " STRICT") + textutil.When(f.Definer, " SECURITY DEFINER") +
		textutil.When(f.Leakproof, " LEAKPROOF") + textutil.When(parallelModes[f.Parallel] != "", " PARALLEL "+parallelModes[f.Parallel]) +
		textutil.When(f.Cost != usualCost, fmt.Sprint(" COST ", f.Cost)) + textutil.When(f.Rows > 0 && f.Rows != 1000, fmt.Sprint(" ROWS ", f.Rows))
	for _, setting := range f.Config {
		_, clause := m.setClause(setting)
		text += "\n    " + clause
	}
	return text
}

func (m *model) aggregate(f *desc.Function) string {
	a := f.Aggregate
	options := append(m.transition("", &a.Transition), m.callback("COMBINEFUNC", a.Combine), m.callback("SERIALFUNC", a.Serialize),
		m.callback("DESERIALFUNC", a.Deserialize), m.reference("SORTOP", desc.ClassOperator, a.SortOp), textutil.When(a.Kind == 'h', "HYPOTHETICAL"),
		textutil.When(parallelModes[f.Parallel] != "", "PARALLEL = "+parallelModes[f.Parallel]))
	if a.Moving != nil {
		options = append(append(options, m.transition("M", a.Moving)...), m.callback("MINVFUNC", a.Moving.Inverse))
	}
	return list(options...)
}

func (m *model) transition(prefix string, t *desc.Transition) []string {
	modify := cmp.Or(map[byte]string{'s': "SHAREABLE", 'w': "READ_WRITE"}[t.Modify], "READ_ONLY")
	options := []string{m.callback(prefix+"SFUNC", t.Func), prefix + "STYPE = " + m.typeName(t.Type, -1),
		textutil.When(t.Space != 0, prefix+"SSPACE = "+strconv.Itoa(int(t.Space))), m.callback(prefix+"FINALFUNC", t.Final),
		textutil.When(t.Extra, prefix+"FINALFUNC_EXTRA"), textutil.When(t.Final != 0 || t.Modify != 0, prefix+"FINALFUNC_MODIFY = "+modify)}
	if t.Initial != nil {
		options = append(options, prefix+"INITCOND = "+literal(*t.Initial))
	}
	return options
}

func (m *model) eventTrigger(t *desc.EventTrigger) {
	o := m.addPlain(t, "EVENT TRIGGER", t.Name, eventTriggerRank, t.Owner)
	o.create = "CREATE " + o.target + " ON " + m.ident(t.Event) + textutil.When(len(t.Tags) > 0, " WHEN TAG IN ("+list(sliceutil.Map(t.Tags, literal)...)+")") +
		" EXECUTE FUNCTION " + m.signature(t.Function)
	if word := enabledWords[t.Enabled]; word != "" {
		o.set("enabled", "ALTER "+o.target+" "+word, "ALTER "+o.target+" ENABLE")
	}
}
