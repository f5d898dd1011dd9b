package ddl

import (
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
)

// createFunction binds CREATE [OR REPLACE] FUNCTION and PROCEDURE.
func (b *Binder) createFunction(n *pg.CreateFunctionStmt) (logical.Utility, error) {
	c := &logical.CreateFunction{Replace: n.Replace}
	f := &c.Function
	if n.IsProcedure {
		f.Kind = 'p'
	}
	parts := bind.Names(n.Funcname)
	f.Name = parts[len(parts)-1]
	var err error
	if f.Schema, err = b.creationSchema(rangeVar(parts), false); err != nil {
		return nil, err
	}
	o := &functionOptions{b: b, f: f}
	for _, node := range n.Options {
		if err := o.set(node.GetDefElem()); err != nil {
			return nil, err
		}
	}
	if err := o.language(n.SqlBody != nil); err != nil {
		return nil, err
	}
	results, err := b.parameters(f, n.Parameters)
	if err != nil {
		return nil, err
	}
	if err := b.result(c, n.ReturnType, results); err != nil {
		return nil, err
	}
	if err := o.finish(n.SqlBody != nil); err != nil {
		return nil, err
	}
	if n.SqlBody != nil {
		if err := b.StoreFunctionBody(f, n.SqlBody); err != nil {
			return nil, err
		}
	}
	return c, b.checkLanguageLimits(f)
}

// signatureError removes the position from an error about a type in a function's signature.
func signatureError(err error) error {
	e := pgerr.Of(err)
	if e.Code == pgerr.UndefinedObject || e.Code == pgerr.InvalidSchemaName || e.Code == pgerr.InsufficientPrivilege {
		e.Position = 0
	}
	return e
}

// parameterModes has the codes of pg_proc.proargmodes.
var parameterModes = map[pg.FunctionParameterMode]byte{pg.FunctionParameterMode_FUNC_PARAM_OUT: 'o', pg.FunctionParameterMode_FUNC_PARAM_INOUT: 'b',
	pg.FunctionParameterMode_FUNC_PARAM_VARIADIC: 'v', pg.FunctionParameterMode_FUNC_PARAM_TABLE: 't'}

// parameters binds the parameters, and returns the types of the output parameters.
func (b *Binder) parameters(f *desc.Function, list []*pg.Node) (results []*types.Type, err error) {
	invalid := func(format string, args ...any) error {
		return pgerr.Newf(pgerr.InvalidFunctionDefinition, format, args...)
	}
	defaults, variadic := false, false
	for _, node := range list {
		p := node.GetFunctionParameter()
		a := desc.Argument{Name: p.Name, Mode: parameterModes[p.Mode]}
		if p.ArgType.Setof {
			if f.Kind == 'p' {
				return nil, invalid("procedures cannot accept set arguments")
			}
			return nil, invalid("functions cannot accept set arguments")
		}
		t, _, err := b.TypeOrShell(p.ArgType)
		if pgerr.Is(err, pgerr.UndefinedObject) {
			return nil, pgerr.Newf(pgerr.UndefinedObject, "type %s does not exist", bind.WrittenType(p.ArgType))
		}
		if err == nil {
			err = b.checkTypeUsage(t)
		}
		if err != nil {
			return nil, signatureError(err)
		}
		switch a.Type = t.OID; {
		case t.Shell && f.Kind == 'a':
			return nil, invalid("aggregate cannot accept shell type %s", b.FormatType(t))
		case t.Shell && f.Language == routine.SQL:
			return nil, invalid("SQL function cannot accept shell type %s", b.FormatType(t))
		case t.Shell:
			b.Noticef(pgerr.WrongObjectType, "argument type %s is only a shell", b.FormatType(t))
		}
		if a.Input() {
			if variadic {
				return nil, invalid("VARIADIC parameter must be the last input parameter")
			}
			variadic = a.Mode == 'v'
		}
		if a.Mode != 0 && a.Mode != 'v' {
			if f.Kind == 'p' && variadic {
				return nil, invalid("VARIADIC parameter must be the last parameter")
			}
			results = append(results, t)
		}
		if a.Mode == 'v' && !t.BaseType().IsArray() && t != types.Any && t != types.AnyArray && t != types.AnyCompatibleArray {
			return nil, invalid("VARIADIC parameter must be an array")
		}
		if a.Name != "" && slices.ContainsFunc(f.Args, func(o desc.Argument) bool {
			// An input and an output parameter may have the same name.
			return o.Name == a.Name && (o.Input() == a.Input() || o.Mode == 'b' || a.Mode == 'b')
		}) {
			return nil, invalid("parameter name \"%s\" used more than once", a.Name)
		}
		switch {
		case p.Defexpr != nil && !a.Input():
			return nil, invalid("only input parameters can have default values")
		case p.Defexpr != nil:
			if a.Default, err = b.StoreParameterDefault(t, p.Defexpr); err != nil {
				return nil, err
			}
			defaults = true
		case defaults && a.Input():
			return nil, invalid("input parameters after one with a default value must also have defaults")
		case defaults && f.Kind == 'p':
			return nil, invalid("procedure OUT parameters cannot appear after one with a default value")
		}
		f.Args = append(f.Args, a)
	}
	const most = 100
	if len(f.Args) > most {
		return nil, pgerr.Newf(pgerr.TooManyArguments, "functions cannot have more than %d arguments", most)
	}
	return results, nil
}

// result determines a function's return type from RETURNS and its OUT parameters.
func (b *Binder) result(c *logical.CreateFunction, n *pg.TypeName, out []*types.Type) error {
	f := &c.Function
	want := types.VoidType
	switch {
	case len(out) == 1 && f.Kind != 'p':
		want = out[0]
	case len(out) > 0:
		want = types.Record
	}
	if f.Return = want.OID; n == nil {
		if f.Kind != 'p' && len(out) == 0 {
			return pgerr.New(pgerr.InvalidFunctionDefinition, "function result type must be specified")
		}
		return b.checkPolymorphicResult(f)
	}
	plain := pg.TypeName{Names: n.Names, Typmods: n.Typmods, ArrayBounds: n.ArrayBounds, PctType: n.PctType, Location: n.Location, Typemod: n.Typemod}
	t, _, err := b.TypeOrShell(&plain)
	switch {
	case pgerr.Is(err, pgerr.UndefinedObject) && (f.Language == routine.Internal || f.Language == routine.C) && len(n.Typmods) == 0:
		return b.undefinedResult(c, bind.Names(n.Names))
	case err != nil:
		return signatureError(err)
	case t.Shell && f.Language == routine.SQL:
		return pgerr.Newf(pgerr.InvalidFunctionDefinition, "SQL function cannot return shell type %s", b.FormatType(t))
	case t.Shell:
		b.Noticef(pgerr.WrongObjectType, "return type %s is only a shell", b.FormatType(t))
	}
	f.Set = n.Setof
	table := slices.ContainsFunc(f.Args, func(a desc.Argument) bool { return a.Mode == 't' })
	if len(out) > 0 && t != want && !table {
		return pgerr.Newf(pgerr.InvalidFunctionDefinition, "function result type must be %s because of OUT parameters", b.FormatType(want))
	}
	if f.Return = t.OID; table {
		f.Return = want.OID
	}
	return b.checkPolymorphicResult(f)
}

// undefinedResult handles a result type that does not exist yet and becomes a shell type.
func (b *Binder) undefinedResult(c *logical.CreateFunction, parts []string) error {
	schema, temp, err := b.typeSchema(rangeVar(parts))
	if err != nil {
		return err
	}
	c.Shell = &logical.CreateType{Temp: temp, Type: desc.Type{Schema: schema, Name: parts[len(parts)-1], Base: &desc.BaseDef{}}}
	e := pgerr.Newf(pgerr.UndefinedObject, "type \"%s\" is not yet defined", strings.Join(parts, ".")).WithDetail("Creating a shell type definition.")
	if e.Severity = "NOTICE"; b.Notice != nil {
		b.Notice(e)
	}
	return nil
}

// checkPolymorphicResult rejects a polymorphic result that no argument determines.
func (b *Binder) checkPolymorphicResult(f *desc.Function) error {
	var args []*types.Type
	for i := range f.Args {
		if f.Args[i].Input() {
			args = append(args, b.Catalog.Type(f.Args[i].Type))
		}
	}
	results := []*types.Type{b.Catalog.Type(f.Return)}
	for i := range f.Args {
		if m := f.Args[i].Mode; m == 'o' || m == 't' {
			results = append(results, b.Catalog.Type(f.Args[i].Type))
		}
	}
	simple := []*types.Type{types.AnyElement, types.AnyArray, types.AnyNonArray, types.AnyEnum, types.AnyRange, types.AnyMultirange}
	for _, t := range results {
		family := simple
		switch {
		case !t.Polymorphic():
			continue
		case !slices.Contains(simple, t):
			family = []*types.Type{types.AnyCompatible, types.AnyCompatibleArray, types.AnyCompatibleNonArray, types.AnyCompatibleRange, types.AnyCompatibleMultirange}
		}
		ranges := []*types.Type{types.AnyRange, types.AnyMultirange, types.AnyCompatibleRange, types.AnyCompatibleMultirange}
		if slices.Contains(ranges, t) { // only a range argument determines a range type
			family = slices.DeleteFunc(slices.Clone(family), func(t *types.Type) bool { return !slices.Contains(ranges, t) })
		}
		if !slices.ContainsFunc(args, func(a *types.Type) bool { return slices.Contains(family, a) }) {
			list := sliceutil.Map(family, func(a *types.Type) string { return a.Name })
			one := "at least one input of type " + strings.Join(list[:len(list)-1], ", ")
			if len(list) > 2 {
				one += ","
			}
			return pgerr.New(pgerr.InvalidFunctionDefinition, "cannot determine result data type").
				WithDetail("A result of type %s requires %s or %s.", t.Name, one, list[len(list)-1])
		}
	}
	return nil
}

// checkLanguageLimits refuses what the function's language does not support.
func (b *Binder) checkLanguageLimits(f *desc.Function) error {
	if f.Language == routine.PLpgSQL || f.Language >= desc.FirstUser {
		name := "PL/pgSQL"
		if f.Language != routine.PLpgSQL {
			name = system.LanguageName(b.Catalog, f.Language)
		}
		if t := b.Catalog.Type(f.Return); t.Kind == types.Pseudo && t != types.VoidType && t != types.Record && t != types.Trigger && t != types.EventTrigger && !t.Polymorphic() {
			return pgerr.Newf(pgerr.FeatureNotSupported, "%s functions cannot return type %s", name, b.FormatType(t))
		}
		for i := range f.Args {
			if t := b.Catalog.Type(f.Args[i].Type); f.Args[i].Input() && t.Kind == types.Pseudo && t != types.Record && !t.Polymorphic() {
				return pgerr.Newf(pgerr.FeatureNotSupported, "%s functions cannot accept type %s", name, b.FormatType(t))
			}
		}
	}
	if f.Language != routine.SQL {
		return nil
	}
	if t := b.Catalog.Type(f.Return); t.Kind == types.Pseudo && t != types.VoidType && t != types.Record && !t.Polymorphic() {
		return pgerr.Newf(pgerr.InvalidFunctionDefinition, "SQL functions cannot return type %s", b.FormatType(t))
	}
	for i := range f.Args {
		if t := b.Catalog.Type(f.Args[i].Type); f.Args[i].Input() && t.Kind == types.Pseudo && !t.Polymorphic() {
			return pgerr.Newf(pgerr.InvalidFunctionDefinition, "SQL functions cannot have arguments of type %s", b.FormatType(t))
		}
	}
	return nil
}

// functionOptions parses the options of CREATE and ALTER FUNCTION.
type functionOptions struct {
	b    *Binder
	f    *desc.Function
	seen map[string]bool
	lang string
	as   []string
	rows float64
	cost float64
}

// set parses one option.
func (o *functionOptions) set(d *pg.DefElem) error {
	if o.seen == nil {
		o.seen = map[string]bool{}
	}
	if o.seen[d.Defname] && d.Defname != "set" {
		return o.b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
	}
	o.seen[d.Defname] = true
	f, text := o.f, optionText(d.Arg)
	if f.Kind == 'p' && !slices.Contains([]string{"language", "as", "security", "set", "transform"}, d.Defname) {
		return o.b.Errorf(d.Location, pgerr.InvalidFunctionDefinition, "invalid attribute in procedure definition")
	}
	on := d.Arg.GetBoolean().GetBoolval()
	switch d.Defname {
	case "language":
		o.lang = strings.ToLower(text)
	case "as":
		o.as = bind.Names(d.Arg.GetList().GetItems())
	case "volatility":
		f.Volatility = map[string]byte{"immutable": 'i', "stable": 's'}[text]
	case "strict":
		f.Strict = on
	case "security":
		f.Definer = on
	case "leakproof":
		f.Leakproof = on
	case "window":
		if on {
			f.Kind = 'w'
		}
	case "parallel":
		letter, ok := map[string]byte{"safe": 's', "restricted": 'r', "unsafe": 0}[text]
		if !ok {
			return pgerr.New(pgerr.SyntaxError, "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE")
		}
		f.Parallel = letter
	case "cost":
		if o.cost, _ = strconv.ParseFloat(text, 64); o.cost <= 0 {
			return pgerr.New(pgerr.InvalidParameterValue, "COST must be positive")
		}
		f.Cost = float32(o.cost)
	case "rows":
		if o.rows, _ = strconv.ParseFloat(text, 64); o.rows <= 0 {
			return pgerr.New(pgerr.InvalidParameterValue, "ROWS must be positive")
		}
		f.Rows = float32(o.rows)
	case "set":
		return o.configure(d.Arg.GetVariableSetStmt())
	default:
		return pgerr.Unsupported("function option %s", strings.ToUpper(d.Defname))
	}
	return nil
}

// configure parses a function's SET or RESET clause.
func (o *functionOptions) configure(n *pg.VariableSetStmt) error {
	c := &logical.Configure{}
	if _, err := o.b.configure(c, n); err != nil {
		return err
	}
	if c.Reset && c.Name == "" {
		o.f.Config = nil
		return nil
	}
	if c.Reset {
		if _, err := o.b.CheckSetting(c.Name, nil); err != nil {
			return err
		}
	}
	o.f.Config = slices.DeleteFunc(slices.Clone(o.f.Config), func(s string) bool { return strings.HasPrefix(s, c.Name+"=") })
	if c.Current { // the executor fills in the current value
		o.f.Config = append(o.f.Config, c.Name)
	} else if !c.Reset {
		o.f.Config = append(o.f.Config, c.Name+"="+c.Value)
	}
	return nil
}

// language resolves the function's language.
func (o *functionOptions) language(body bool) error {
	if o.lang == "" {
		if !body {
			return pgerr.New(pgerr.InvalidFunctionDefinition, "no language specified")
		}
		o.lang = "sql"
	}
	switch o.f.Language = system.FindLanguage(o.b.Catalog, o.lang); o.f.Language {
	case 0:
		return pgerr.Newf(pgerr.UndefinedObject, "language \"%s\" does not exist", o.lang)
	case routine.Internal, routine.C:
		if !o.b.Catalog.Role(o.b.User).Superuser {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for language %s", o.lang)
		}
	default:
		if o.f.Kind == 'w' {
			return pgerr.Unsupported("window functions of language %s", o.lang)
		}
		return o.b.CheckLanguageUsage(o.f.Language)
	}
	return nil
}

// LibraryName checks the beginning of a library's path, which may be $libdir and no other variable.
func LibraryName(file string) error {
	if first, _, path := strings.Cut(file, "/"); path && strings.HasPrefix(first, "$") && first != "$libdir" {
		return pgerr.Newf(pgerr.InvalidName, "invalid macro name in dynamic library path: %s", file)
	}
	return nil
}

// symbol finds the kernel of a LANGUAGE C function. AS names the library, and the symbol if that differs from the function's
// name.
func (o *functionOptions) symbol() error {
	if o.f.Source = o.f.Name; len(o.as) > 1 {
		o.f.Source = o.as[1]
	}
	o.f.Library = o.as[0]
	if err := LibraryName(o.f.Library); err != nil {
		return err
	}
	switch impl, library := o.b.Functions.Symbol(o.f.Library, o.f.Source); {
	case !library:
		return pgerr.Newf(pgerr.UndefinedFile, "could not access file \"%s\": No such file or directory", o.f.Library)
	case impl == nil:
		return pgerr.Newf(pgerr.UndefinedFunction, "could not find function \"%s\" in file \"%s\"", o.f.Source, o.f.Library)
	}
	return nil
}

// finish parses the body and applies defaults.
func (o *functionOptions) finish(body bool) error {
	f := o.f
	switch {
	case body && o.as != nil:
		return pgerr.New(pgerr.InvalidFunctionDefinition, "duplicate function body specified")
	case !body && o.as == nil:
		return pgerr.New(pgerr.InvalidFunctionDefinition, "no function body specified")
	case f.Language == routine.C:
		if err := o.symbol(); err != nil {
			return err
		}
	case len(o.as) > 1:
		return pgerr.Newf(pgerr.InvalidFunctionDefinition, "only one AS item needed for language \"%s\"", o.lang)
	case o.as != nil:
		f.Source = o.as[0]
	}
	if f.Language == routine.Internal {
		if _, known := o.b.Functions.Internal(f.Source); !known {
			return pgerr.Newf(pgerr.UndefinedFunction, "there is no built-in function named \"%s\"", f.Source)
		}
	}
	if !o.seen["cost"] {
		if f.Cost = 100; f.Language == routine.Internal || f.Language == routine.C {
			f.Cost = 1
		}
	}
	switch {
	case o.seen["rows"] && !f.Set:
		return pgerr.New(pgerr.InvalidParameterValue, "ROWS is not applicable when function does not return a set")
	case f.Set && !o.seen["rows"]:
		f.Rows = 1000
	}
	return nil
}

// routineWords are the keywords of statements about functions.
var routineWords = map[pg.ObjectType]string{pg.ObjectType_OBJECT_FUNCTION: "FUNCTION", pg.ObjectType_OBJECT_PROCEDURE: "PROCEDURE",
	pg.ObjectType_OBJECT_ROUTINE: "ROUTINE", pg.ObjectType_OBJECT_AGGREGATE: "AGGREGATE"}

// alterFunction binds ALTER FUNCTION … with options.
func (b *Binder) alterFunction(n *pg.AlterFunctionStmt) (logical.Utility, error) {
	a := &logical.AlterFunction{Word: routineWords[n.Objtype]}
	fn, err := b.routineNamed(n.Func, n.Objtype)
	if err != nil {
		return nil, err
	}
	a.Object, a.Called = desc.ID{Class: desc.ClassProc, OID: fn.OID}, strings.Join(bind.Names(n.Func.Objname), ".")
	check := &functionOptions{b: b, f: &desc.Function{Set: fn.ReturnsSet}}
	for _, node := range n.Actions {
		d := node.GetDefElem()
		if fn.Kind == function.Procedure && d.Defname != "security" && d.Defname != "set" {
			return nil, b.Errorf(d.Location, pgerr.InvalidFunctionDefinition, "invalid attribute in procedure definition")
		}
		if err := check.set(d); err != nil {
			return nil, err
		}
	}
	if check.seen["rows"] && !fn.ReturnsSet {
		return nil, pgerr.New(pgerr.InvalidParameterValue, "ROWS is not applicable when function does not return a set")
	}
	a.Change = func(f *desc.Function) error {
		if fn.Kind == function.Aggregate {
			return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is an aggregate function", a.Called)
		}
		o := &functionOptions{b: b, f: f}
		for _, node := range n.Actions {
			if err := o.set(node.GetDefElem()); err != nil {
				return err
			}
		}
		return nil
	}
	return a, nil
}

// routineNamed finds the function or procedure that a statement names.
func (b *Binder) routineNamed(n *pg.ObjectWithArgs, kind pg.ObjectType) (*function.Func, error) {
	word, fits := strings.ToLower(routineWords[kind]), routineKinds[kind]
	fn, err := b.functionNamed(n, word, fits)
	if err != nil {
		return nil, err
	}
	if fits != nil && !slices.Contains(fits, fn.Kind) {
		shown := strings.Join(bind.Names(n.Objname), ".") + strings.TrimPrefix(b.signature(fn), fn.Name)
		if word == "aggregate" {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "function %s is not an aggregate", shown)
		}
		return nil, pgerr.Newf(pgerr.WrongObjectType, "%s is not a %s", shown, word)
	}
	return fn, nil
}

// routineKinds has the kinds of function that each keyword matches. ROUTINE matches all.
var routineKinds = map[pg.ObjectType][]function.Kind{pg.ObjectType_OBJECT_FUNCTION: {function.Scalar, function.Window, function.Aggregate},
	pg.ObjectType_OBJECT_PROCEDURE: {function.Procedure}, pg.ObjectType_OBJECT_AGGREGATE: {function.Aggregate}}

// signature returns a function's name with its argument types.
func (b *Binder) signature(f *function.Func) string {
	return f.Name + "(" + textutil.Commas(f.Args, func(t *types.Type) string { return b.FormatType(t) }) + ")"
}

// dropFunctions binds DROP FUNCTION, PROCEDURE and ROUTINE.
func (b *Binder) dropFunctions(d *logical.Drop, n *pg.DropStmt) (logical.Utility, error) {
	d.What = routineWords[n.RemoveType]
	for _, o := range n.Objects {
		named := o.GetObjectWithArgs()
		parts := bind.Names(named.Objname)
		if len(parts) > 1 && n.MissingOk && b.FindSchema(parts[len(parts)-2]) == 0 {
			d.Missing = append(d.Missing, "schema \""+parts[len(parts)-2]+"\"")
			continue
		}
		fn, err := b.routineNamed(named, n.RemoveType)
		if other, _ := b.functionNamed(named, "", nil); other != nil && other.Kind == function.Aggregate && n.RemoveType == pg.ObjectType_OBJECT_FUNCTION {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is an aggregate function", strings.Join(parts, ".")).
				WithHint("Use DROP AGGREGATE to drop aggregate functions.")
		}
		if err != nil {
			e := pgerr.Of(err)
			if n.MissingOk && e.Code == pgerr.InvalidSchemaName {
				d.Missing = append(d.Missing, strings.TrimSuffix(e.Message, " does not exist"))
				continue
			}
			if n.MissingOk && (e.Code == pgerr.UndefinedFunction || e.Code == pgerr.UndefinedObject) {
				d.Missing = append(d.Missing, b.missingRoutine(named, strings.ToLower(d.What)))
				continue
			}
			e.Position = 0
			return nil, err
		}
		if n.MissingOk && catalog.IsBuiltin(fn.OID) {
			d.Missing = append(d.Missing, userDefined("procedure", fn.Name))
			continue
		}
		if fn.OID < desc.FirstUser {
			return nil, b.pinned(strings.ToLower(d.What), strings.Join(parts, "."), "function "+b.signature(fn))
		}
		d.Objects = append(d.Objects, desc.ID{Class: desc.ClassProc, OID: fn.OID})
	}
	return d, nil
}

// missingRoutine names a missing function as the notice of IF EXISTS does.
func (b *Binder) missingRoutine(n *pg.ObjectWithArgs, word string) string {
	text := word + " " + strings.Join(bind.Names(n.Objname), ".")
	if n.ArgsUnspecified {
		return text + "()"
	}
	var args []string
	for _, a := range n.Objargs {
		name := strings.Join(bind.Names(a.GetTypeName().Names), ".")
		if _, _, err := b.TypeOrShell(a.GetTypeName()); err != nil {
			return "type \"" + name + "\""
		}
		args = append(args, name+strings.Repeat("[]", len(a.GetTypeName().ArrayBounds)))
	}
	return text + "(" + strings.Join(args, ",") + ")"
}
