package ddl

import (
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// define binds the statements that PostgreSQL's grammar calls definitions.
func (b *Binder) define(n *pg.DefineStmt) (logical.Utility, error) {
	if err := checkNames(n.Definition); err != nil {
		return nil, err
	}
	switch n.Kind {
	case pg.ObjectType_OBJECT_AGGREGATE:
		return withoutPosition(b.createAggregate(n))
	case pg.ObjectType_OBJECT_OPERATOR:
		return withoutPosition(b.createOperator(n))
	case pg.ObjectType_OBJECT_TYPE:
		return withoutPosition(b.createBaseType(n))
	case pg.ObjectType_OBJECT_COLLATION:
		return b.createCollation(n)
	case pg.ObjectType_OBJECT_TSCONFIGURATION:
		return b.createSearchConfig(n)
	case pg.ObjectType_OBJECT_TSDICTIONARY:
		return b.createSearchDictionary(n)
	case pg.ObjectType_OBJECT_TSPARSER:
		return b.createSearchParser(n)
	case pg.ObjectType_OBJECT_TSTEMPLATE:
		return b.createSearchTemplate(n)
	}
	return nil, pgerr.Unsupported("CREATE %s", objectWord(n.Kind))
}

// aggregateOptions has the options of CREATE AGGREGATE by name. Obsolete names are aliases.
type aggregateOptions map[string]*pg.Node

var aggregateNames = map[string]string{"sfunc1": "sfunc", "stype1": "stype", "initcond1": "initcond"}

var aggregateKnown = []string{"sfunc", "stype", "sspace", "finalfunc", "finalfunc_extra", "finalfunc_modify", "combinefunc", "serialfunc", "deserialfunc",
	"initcond", "msfunc", "minvfunc", "mstype", "msspace", "mfinalfunc", "mfinalfunc_extra", "mfinalfunc_modify", "minitcond", "sortop", "parallel",
	"hypothetical", "basetype"}

func (b *Binder) aggregateOptions(n *pg.DefineStmt) aggregateOptions {
	o := aggregateOptions{}
	for _, node := range n.Definition {
		d := node.GetDefElem()
		name := d.Defname
		if usual := aggregateNames[name]; usual != "" {
			name = usual
		}
		known := false
		for _, k := range aggregateKnown {
			known = known || k == name
		}
		if !known {
			b.warning(pgerr.SyntaxError, "aggregate attribute \"%s\" not recognized", d.Defname)
			continue
		}
		if o[name] = d.Arg; d.Arg == nil {
			o[name] = &pg.Node{Node: &pg.Node_Boolean{Boolean: &pg.Boolean{Boolval: true}}}
		}
	}
	return o
}

// flag parses a boolean option.
func (o aggregateOptions) flag(name string) bool {
	n := o[name]
	if n == nil {
		return false
	}
	switch strings.ToLower(optionText(n)) {
	case "false", "off", "0":
		return false
	}
	return true
}

// text returns the value of an option that may be absent.
func (o aggregateOptions) text(name string) *string {
	if o[name] == nil {
		return nil
	}
	return new(optionText(o[name]))
}

// modify parses FINALFUNC_MODIFY.
func (o aggregateOptions) modify(name string, usual byte) (byte, error) {
	if o[name] == nil {
		return usual, nil
	}
	switch optionText(o[name]) {
	case "read_only":
		return 0, nil
	case "shareable":
		return 's', nil
	case "read_write":
		return 'w', nil
	}
	return 0, pgerr.Newf(pgerr.SyntaxError, "parameter \"%s\" must be READ_ONLY, SHAREABLE, or READ_WRITE", name)
}

// createAggregate binds CREATE [OR REPLACE] AGGREGATE.
func (b *Binder) createAggregate(n *pg.DefineStmt) (logical.Utility, error) {
	c := &logical.CreateFunction{Replace: n.Replace}
	f := &c.Function
	parts := bind.Names(n.Defnames)
	f.Name, f.Kind, f.Language, f.Source, f.Volatility, f.Cost = parts[len(parts)-1], 'a', routine.Internal, "aggregate_dummy", 'i', 1
	var err error
	if f.Schema, err = b.creationSchema(rangeVar(parts), false); err != nil {
		return nil, err
	}
	a := &aggregate{b: b, f: f, def: &desc.Aggregate{}, o: b.aggregateOptions(n)}
	f.Aggregate = a.def
	usual := byte(0)
	if len(n.Args) == 2 {
		if direct := n.Args[1].GetInteger().GetIval(); direct >= 0 {
			a.def.Kind, a.def.Direct, usual = 'o', int16(direct), 'w'
			if a.o.flag("hypothetical") {
				a.def.Kind = 'h'
			}
		}
	}
	if a.def.Modify, err = a.o.modify("finalfunc_modify", usual); err != nil {
		return nil, err
	}
	moving := &desc.Transition{}
	if moving.Modify, err = a.o.modify("mfinalfunc_modify", usual); err != nil {
		return nil, err
	}
	if err := a.complete(); err != nil {
		return nil, err
	}
	if err := a.arguments(n); err != nil {
		return nil, err
	}
	if err := a.states(moving); err != nil {
		return nil, err
	}
	return c, a.functions(moving)
}

// aggregate is a CREATE AGGREGATE being bound.
type aggregate struct {
	b    *Binder
	f    *desc.Function
	def  *desc.Aggregate
	o    aggregateOptions
	args []*types.Type
	// state and moving are the types of the states.
	state, moving *types.Type
}

func invalidFunction(message string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidFunctionDefinition, message, args...)
}

// complete checks that the required options are present.
func (a *aggregate) complete() error {
	for _, name := range []string{"stype", "sfunc"} {
		if a.o[name] == nil {
			return invalidFunction("aggregate %s must be specified", name)
		}
	}
	for _, name := range []string{"msfunc", "minvfunc"} {
		if a.o["mstype"] != nil && a.o[name] == nil {
			return invalidFunction("aggregate %s must be specified when mstype is specified", name)
		}
	}
	for _, name := range []string{"msfunc", "minvfunc", "mfinalfunc", "msspace", "minitcond"} {
		if a.o["mstype"] == nil && a.o[name] != nil {
			return invalidFunction("aggregate %s must not be specified without mstype", name)
		}
	}
	return nil
}

// arguments parses the argument types, which precede the options or, in the old syntax, are among them.
func (a *aggregate) arguments(n *pg.DefineStmt) error {
	if n.Oldstyle {
		base := a.o["basetype"]
		if base == nil {
			return invalidFunction("aggregate input type must be specified")
		}
		if text := optionText(base); strings.EqualFold(text, "any") || text == "*" {
			return nil
		}
		t, err := a.typeOption("basetype")
		if err != nil {
			return err
		}
		a.f.Args, a.args = []desc.Argument{{Type: t.OID}}, []*types.Type{t}
		return nil
	}
	if a.o["basetype"] != nil {
		return invalidFunction("basetype is redundant with aggregate input type specification")
	}
	list := n.Args[0].GetList().GetItems()
	for _, p := range list {
		switch p.GetFunctionParameter().Mode {
		case pg.FunctionParameterMode_FUNC_PARAM_OUT, pg.FunctionParameterMode_FUNC_PARAM_INOUT, pg.FunctionParameterMode_FUNC_PARAM_TABLE:
			return invalidFunction("aggregates cannot have output arguments")
		}
		if p.GetFunctionParameter().ArgType.Setof {
			return invalidFunction("aggregates cannot accept set arguments")
		}
	}
	_, err := a.b.parameters(a.f, list)
	for i := range a.f.Args {
		a.args = append(a.args, a.b.Catalog.Type(a.f.Args[i].Type))
	}
	return err
}

func (a *aggregate) typeOption(name string) (*types.Type, error) {
	n := a.o[name].GetTypeName()
	if n == nil {
		n = &pg.TypeName{Names: []*pg.Node{pg.MakeStrNode(optionText(a.o[name]))}, Typemod: -1, Location: -1}
	}
	t, _, err := a.b.TypeName(n)
	return t, err
}

// states parses the types and initial values of the states.
func (a *aggregate) states(moving *desc.Transition) error {
	var err error
	read := func(t *desc.Transition, kind, space, initial string) (*types.Type, error) {
		state, err := a.typeOption(kind)
		if err != nil {
			return nil, err
		}
		if state.Kind == types.Pseudo && !state.Polymorphic() && (state != types.Internal || !a.b.Catalog.Role(a.b.User).Superuser) {
			return nil, invalidFunction("aggregate transition data type cannot be %s", a.b.FormatType(state))
		}
		t.Type, t.Initial = state.OID, a.o.text(initial)
		if text := a.o.text(space); text != nil {
			n, err := strconv.ParseInt(*text, 10, 32)
			if err != nil {
				return nil, pgerr.Newf(pgerr.SyntaxError, "%s requires an integer value", space)
			}
			t.Space = int32(n)
		}
		return state, nil
	}
	if a.state, err = read(&a.def.Transition, "stype", "sspace", "initcond"); err != nil {
		return err
	}
	if (a.o["serialfunc"] == nil) != (a.o["deserialfunc"] == nil) {
		return invalidFunction("must specify both or neither of serialization and deserialization functions")
	}
	if a.o["serialfunc"] != nil && a.state != types.Internal {
		return invalidFunction("serialization functions may be specified only when the aggregate transition data type is %s", types.Internal.Name)
	}
	if a.o["mstype"] != nil {
		if a.moving, err = read(moving, "mstype", "msspace", "minitcond"); err != nil {
			return err
		}
		a.def.Moving = moving
	}
	for _, s := range []struct {
		t     *types.Type
		value *string
	}{{a.state, a.def.Initial}, {a.moving, moving.Initial}} {
		if s.value == nil || s.t.Kind == types.Pseudo {
			continue
		}
		if err := format.ParseText(a.b.Format, s.t, -1, *s.value, vector.New(s.t, 1), 0); err != nil {
			return err
		}
	}
	if p := a.o.text("parallel"); p != nil {
		letter, ok := map[string]byte{"safe": 's', "restricted": 'r', "unsafe": 0}[*p]
		if !ok {
			return pgerr.New(pgerr.SyntaxError, "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE")
		}
		a.f.Parallel = letter
	}
	for _, t := range []*types.Type{a.state, a.moving} {
		if t == nil || !t.Polymorphic() {
			continue
		}
		if err := a.b.checkPolymorphicResult(&desc.Function{Args: a.f.Args, Return: t.OID}); err != nil {
			pgerr.Of(err).Message = "cannot determine transition data type"
			return err
		}
	}
	return nil
}

// functions resolves the aggregate's support functions and its result type.
func (a *aggregate) functions(moving *desc.Transition) error {
	if err := a.transition(&a.def.Transition, a.state, "sfunc"); err != nil {
		return err
	}
	if a.moving != nil {
		if err := a.transition(moving, a.moving, "msfunc"); err != nil {
			return err
		}
		inverse, t, err := a.find("minvfunc", a.rowArguments(a.moving))
		if err != nil {
			return err
		}
		if t != a.moving {
			return pgerr.Newf(pgerr.DatatypeMismatch, "return type of inverse transition function %s is not %s", a.name("minvfunc"), a.b.FormatType(a.moving))
		}
		if moving.Inverse = inverse.OID; inverse.Strict != a.b.Functions.Func(moving.Func).Strict {
			return invalidFunction("strictness of aggregate's forward and inverse transition functions must match")
		}
	}
	result, err := a.final(&a.def.Transition, a.state, "finalfunc")
	if err != nil {
		return err
	}
	if a.f.Return = result.OID; result == types.Internal {
		return invalidFunction("unsafe use of pseudo-type \"internal\"").WithDetail("A result of type internal requires at least one input of type internal.")
	}
	if err := a.b.checkPolymorphicResult(a.f); err != nil {
		return err
	}
	if err := a.partial(); err != nil {
		return err
	}
	if a.moving != nil {
		other, err := a.final(moving, a.moving, "mfinalfunc")
		if err != nil {
			return err
		}
		if other != result {
			return invalidFunction("moving-aggregate implementation returns type %s, but plain implementation returns type %s", a.b.FormatType(other), a.b.FormatType(result))
		}
	}
	if a.o["sortop"] == nil {
		return nil
	}
	if len(a.args) != 1 {
		return invalidFunction("sort operator can only be specified for single-argument aggregates")
	}
	op, err := a.b.LookupExactOperator(optionNames(a.o["sortop"]), a.args[0], a.args[0])
	if err == nil {
		a.def.SortOp = op.OID
	}
	return err
}

// rowArguments returns the argument types of a transition function: the state and the aggregated arguments.
func (a *aggregate) rowArguments(state *types.Type) []*types.Type {
	args := a.args
	if a.def.Kind != 0 {
		args = args[min(int(a.def.Direct), len(args)-1):]
	}
	return append([]*types.Type{state}, args...)
}

func (a *aggregate) transition(t *desc.Transition, state *types.Type, option string) error {
	args := a.rowArguments(state)
	fn, result, err := a.find(option, args)
	if err != nil {
		return err
	}
	if t.Func = fn.OID; result != state {
		return pgerr.Newf(pgerr.DatatypeMismatch, "return type of transition function %s is not %s", a.name(option), a.b.FormatType(state))
	}
	if fn.Strict && t.Initial == nil && (len(args) == 1 || !a.b.BinaryCoercible(args[1], state)) {
		return invalidFunction("must not omit initial value when transition function is strict and transition type is not compatible with input type")
	}
	return nil
}

// final finds the final function, if any, and the result type of the aggregate.
func (a *aggregate) final(t *desc.Transition, state *types.Type, option string) (*types.Type, error) {
	if a.o[option] == nil {
		return state, nil
	}
	args := []*types.Type{state}
	if t.Extra = a.o.flag(option + "_extra"); t.Extra {
		args = append(args, a.args...)
	} else {
		args = append(args, a.args[:a.def.Direct]...)
	}
	fn, result, err := a.find(option, args)
	if err != nil {
		return nil, err
	}
	if t.Final = fn.OID; t.Extra && fn.Strict {
		return nil, pgerr.New(pgerr.DatatypeMismatch, "final function with extra arguments must not be declared STRICT")
	}
	return result, nil
}

// partial resolves the combine, serialization and deserialization functions.
func (a *aggregate) partial() error {
	for _, p := range []struct {
		option, what string
		into         *types.OID
		args         []*types.Type
		result       *types.Type
	}{
		{"combinefunc", "combine", &a.def.Combine, []*types.Type{a.state, a.state}, a.state},
		{"serialfunc", "serialization", &a.def.Serialize, []*types.Type{a.state}, types.Bytea},
		{"deserialfunc", "deserialization", &a.def.Deserialize, []*types.Type{types.Bytea, a.state}, a.state},
	} {
		if a.o[p.option] == nil {
			continue
		}
		fn, result, err := a.find(p.option, p.args)
		if err != nil {
			return err
		}
		if result != p.result {
			return pgerr.Newf(pgerr.DatatypeMismatch, "return type of %s function %s is not %s", p.what, a.name(p.option), a.b.FormatType(p.result))
		}
		if p.option == "combinefunc" && a.state == types.Internal && fn.Strict {
			return invalidFunction("combine function with transition type %s must not be declared STRICT", a.b.FormatType(a.state))
		}
		*p.into = fn.OID
	}
	return nil
}

func (a *aggregate) name(option string) string { return strings.Join(optionNames(a.o[option]), ".") }

// find looks up the function that an option names, for arguments of these types.
func (a *aggregate) find(option string, args []*types.Type) (*function.Func, *types.Type, error) {
	return a.b.LookupSupportFunction(optionNames(a.o[option]), args)
}
