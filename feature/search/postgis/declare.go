package postgis

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// library collects the declarations of functions: their kernels by symbol, and the statements that create them.
type library struct {
	symbols           map[string]*function.Impl
	typeScript        string
	functions, others strings.Builder
}

// signature is a parsed declaration: "Name|Alias(parameters) [SETOF] type flags". Types are single words. A function is immutable,
// strict and parallel safe unless a flag says otherwise:
//
//	STABLE, VOLATILE, WINDOW, COST n   as in SQL
//	NULLS     not strict
//	LOOKUP    may read spatial_ref_sys or draw random numbers, so it runs only in the session
//	MIXED     the first two arguments may have different SRIDs
//	INDEXED   a spatial predicate (function.Impl.Near); the same name after an underscore does not use indexes
//	TEXT      has an overload on text, which resolves untyped literals
type signature struct {
	names              []string
	parameters, result string
	inputs             []string // types
	required           int
	flags              []string
}

func parseSignature(text string) (s signature) {
	open, end := strings.Index(text, "("), strings.LastIndex(text, ")")
	words := strings.Fields(text[end+1:])
	s = signature{names: strings.Split(text[:open], "|"), parameters: text[open+1 : end], result: words[0], flags: words}
	if s.has("SETOF") {
		s.result += " " + words[1]
	}
	for _, p := range function.SplitList(s.parameters, '\'') {
		p, _, optional := strings.Cut(p, "=")
		if words := strings.Fields(p); len(words) > 0 && words[0] != "OUT" {
			if s.inputs = append(s.inputs, words[len(words)-1]); !optional {
				s.required++
			}
		}
	}
	return s
}

func (s signature) has(flag string) bool { return slices.Contains(s.flags, flag) }

func (s signature) attributes() string {
	volatility, strict, parallel, more := "IMMUTABLE", " STRICT", " PARALLEL SAFE", ""
	for i, flag := range s.flags {
		switch flag {
		case "STABLE", "VOLATILE":
			volatility = flag
		case "NULLS":
			strict = ""
		case "LOOKUP":
			parallel = " PARALLEL RESTRICTED"
		case "WINDOW":
			more += " WINDOW"
		case "COST":
			more += " COST " + s.flags[i+1]
		}
	}
	return volatility + strict + parallel + more
}

func isSpatialType(name string) bool { return name == "geometry" || name == "geography" }

// sql adds a statement that runs after all functions with kernels exist.
func (l *library) sql(statement string) { l.others.WriteString(statement + "\n") }

// wrap declares a function as an SQL expression, in which @ stands for the extension's schema.
func (l *library) wrap(declaration, body string) {
	s := parseSignature(declaration)
	l.sql(fmt.Sprintf("CREATE FUNCTION %s(%s) RETURNS %s LANGUAGE sql %s AS $$SELECT %s$$;", s.names[0], s.parameters, s.result, s.attributes(),
		strings.ReplaceAll(body, "@", "@extschema@.")))
}

// create declares one name. Catalogs store the symbol, which consists of the name and the input types.
func (l *library) create(name string, s signature, impl function.Impl) {
	symbol := strings.ToLower(strings.Join(append([]string{name}, s.inputs...), "_"))
	l.symbols[symbol] = &impl
	fmt.Fprintf(&l.functions, "CREATE FUNCTION \"%s\"(%s) RETURNS %s LANGUAGE C AS 'MODULE_PATHNAME', '%s' %s;\n", strings.ToLower(name), s.parameters, s.result, symbol, s.attributes())
}

// impl declares a function or an aggregate with any implementation.
func (l *library) impl(declaration string, impl function.Impl) {
	s := parseSignature(declaration)
	impl.Foldable = impl.Eval != nil && !s.has("LOOKUP")
	for _, name := range s.names {
		if impl.Agg != nil {
			l.createAggregate(name, s, impl)
			continue
		}
		named := impl
		if s.has("INDEXED") {
			l.create("_"+name, s, impl)
			named.Near = nearTest(s.inputs[0])
		}
		if l.create(name, s, named); s.has("TEXT") {
			l.textOverload(name, s)
		}
	}
}

// createAggregate declares an aggregate whose transition function carries the implementation.
func (l *library) createAggregate(name string, s signature, impl function.Impl) {
	step, final, inputs := "_"+name+"_step", "_"+name+"_final", "(internal, "+strings.Join(s.inputs, ", ")+") "
	impl.Eval = ext.Uncallable.Eval
	l.create(step, parseSignature(inputs+"internal NULLS"), impl)
	l.create(final, parseSignature(inputs+s.result+" NULLS"), ext.Uncallable)
	fmt.Fprintf(&l.functions, "CREATE AGGREGATE %s(%s) (SFUNC = %s, STYPE = internal, FINALFUNC = %s, FINALFUNC_EXTRA, PARALLEL = RESTRICTED);\n", name, s.parameters, step, final)
}

func (l *library) textOverload(name string, s signature) {
	var parameters, args []string
	for i, t := range s.inputs[:s.required] {
		arg := fmt.Sprint("$", i+1)
		if t == "geometry" {
			t, arg = "text", arg+"::@geometry"
		}
		parameters, args = append(parameters, t), append(args, arg)
	}
	l.wrap(name+"("+strings.Join(parameters, ", ")+") "+strings.Join(s.flags, " "), "@"+name+"("+strings.Join(args, ", ")+")")
}

// both declares a function for geometry and for geography.
func (l *library) both(declaration string, k kernel) {
	l.fn(declaration, k)
	l.fn(strings.NewReplacer("geom ", "geog ", "geometry", "geography", " TEXT", "").Replace(declaration), k)
}

// fn declares a scalar or set-returning function.
func (l *library) fn(declaration string, k kernel) {
	s := parseSignature(declaration)
	if k = s.guard(k); s.has("SETOF") {
		l.impl(declaration, setImpl(k))
	} else {
		l.impl(declaration, scalarImpl(k))
	}
}

// guard adds the checks that precede every kernel.
func (s signature) guard(k kernel) kernel {
	var spatial []int
	for i, t := range s.inputs {
		if isSpatialType(t) {
			spatial = append(spatial, i)
		}
	}
	sameSRID := len(spatial) > 1 && spatial[1] == 1 && !s.has("MIXED")
	return func(c *call) (any, error) {
		for _, i := range spatial {
			if c.has(i) && c.args[i].Len(c.i) >= budget.Large {
				if err := reserveDecoded(c.stored(i)); err != nil {
					return nil, err
				}
			}
		}
		if sameSRID && c.has(0) && c.has(1) {
			if err := c.checkSRID(c.stored(0), c.stored(1)); err != nil {
				return nil, err
			}
		}
		return k(c)
	}
}

func scalarImpl(k kernel) function.Impl {
	impl := function.Row(func(site *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		c, ok := site.State.(*call)
		if !ok || c.Call != site {
			c = &call{Call: site}
			site.State = c
		}
		if err := site.Env.Interrupt(); err != nil {
			return err
		}
		c.args, c.i = args, i
		result, err := k(c)
		if err != nil {
			return err
		}
		return c.set(out, i, result)
	})
	eachRow := impl.Eval
	impl.Eval = func(site *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if c, ok := site.State.(*call); ok && c.Call == site {
			c.memos[0].seen, c.memos[1].seen = "", "" // the previous batch's memory may be reused
		}
		return eachRow(site, args, sel, out)
	}
	return impl
}

func setImpl(k kernel) function.Impl {
	return function.Impl{CanRaise: true, Set: func(site *function.Call, args []*vector.Vector) (function.Rows, error) {
		c := &call{Call: site, args: args}
		result, err := k(c)
		rows, _ := result.([]row)
		return &resultSet{c, rows}, err
	}}
}

type resultSet struct {
	c    *call
	rest []row
}

func (r *resultSet) Next(out []*vector.Vector, limit int) (int, error) {
	n := min(limit, len(r.rest))
	for i, values := range r.rest[:n] {
		if len(out) == 1 && len(values) > 1 {
			values = row{values}
		}
		if err := r.c.setColumns(out, i, values); err != nil {
			return 0, err
		}
	}
	r.rest = r.rest[n:]
	return n, nil
}
