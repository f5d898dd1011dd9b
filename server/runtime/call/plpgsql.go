package call

import (
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/procedure"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/parser"
	"datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// program is a PL/pgSQL function compiled for particular argument types or a trigger's table. All calls in a session share it,
// including recursive ones.
type program struct {
	*procedure.Program
	fn    *function.Func
	args  []*types.Type
	table types.OID   // the trigger's table, or 0
	row   desc.Object // the function's descriptor
	rules rules
	seen  uint64 // the last catalog version in which it was valid
}

// agrees reports whether the types of a program's variables are unchanged since it was compiled. For example, a table may have
// gained a column.
func (p *program) agrees(snapshot catalog.Snapshot) bool {
	if p.seen == snapshot.Version() {
		return true
	}
	for _, d := range p.Data {
		if d.Type != nil && d.Type.OID >= desc.FirstUser && snapshot.Type(d.Type.OID) != d.Type {
			return false
		}
	}
	p.seen = snapshot.Version()
	return true
}

// rules has the settings under which a function is parsed. Those of its first compilation apply until the function itself
// changes, even if it is recompiled for other reasons.
type rules struct {
	strict   bool
	conflict plpgsql.Conflict
}

func (s *Stack) rules() (r rules) {
	r.strict = setting.PLpgSQLPrintStrictParams.In(s.session)
	switch setting.PLpgSQLVariableConflict.In(s.session) {
	case "use_variable":
		r.conflict = plpgsql.UseVariable
	case "use_column":
		r.conflict = plpgsql.UseColumn
	}
	return r
}

// program returns the cached program for a call, or compiles it.
func (s *Stack) program(c *function.Call, table types.OID) (*program, error) {
	snapshot, err := s.session.Catalog()
	if err != nil {
		return nil, err
	}
	if p, ok := c.State.(*program); ok && p.fn == c.Func && p.agrees(snapshot) {
		return p, nil
	}
	if table == 0 && (c.Return == types.Trigger || c.Return == types.EventTrigger) {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "trigger functions can only be called as triggers").
			WithWhere("compilation of PL/pgSQL function \"%s\" near line 1", c.Func.Name)
	}
	list := s.programs[c.Func.OID]
	at := slices.IndexFunc(list, func(p *program) bool {
		return p.fn == c.Func && p.Return == c.Return && p.table == table && slices.Equal(p.args, c.Args) && p.Collation == c.InputCollation() && c.Columns == nil && p.agrees(snapshot)
	})
	if at >= 0 {
		c.State = list[at]
		return list[at], nil
	}
	row, by := snapshot.Get(desc.ClassProc, c.Func.OID), s.rules()
	list = slices.DeleteFunc(list, func(p *program) bool {
		same := p.row == row && p.table == table && slices.EqualFunc(p.args, c.Args, func(a, b *types.Type) bool { return a.OID == b.OID })
		if same {
			by = p.rules
		}
		return same && p.fn != c.Func || p.row != row || !p.agrees(snapshot)
	})
	s.programs[c.Func.OID] = list
	p, err := s.read(c, "", by)
	if err != nil {
		return nil, err
	}
	p.table, p.row = table, row
	if c.Columns != nil {
		p.Columns = c.Columns
	}
	if c.State = p; c.Columns == nil {
		s.programs[c.Func.OID] = append(list, p)
	}
	return p, nil
}

// read compiles a function for the argument types of a call. create is the text of CREATE FUNCTION if the body is being
// validated, and otherwise "".
func (s *Stack) read(c *function.Call, create string, by rules) (*program, error) {
	f, args, result := c.Func, c.Args, c.Return
	snapshot, err := s.session.Catalog()
	if err != nil {
		return nil, err
	}
	b := s.session.Names(snapshot)
	sig := &plpgsql.Signature{Name: f.Name, Return: result, Set: f.ReturnsSet, Procedure: f.Kind == function.Procedure && f.OID != 0, Trigger: result == types.Trigger, Check: create != "",
		Strict: by.strict, Conflict: by.conflict, Collation: c.InputCollation(),
		Shadows: func(e *pgerr.Error) error { return s.shadows(create, e) }}
	sig.Polymorphic = f.Return != nil && f.Return.Polymorphic()
	r := bind.RoutineFor(&function.Call{Func: f, Args: args, Return: result})
	all, modes := f.AllArgs, f.Modes
	if all == nil {
		all = f.Args
	}
	input := 0
	var columns []types.Field
	for i, t := range all {
		p := plpgsql.Parameter{Type: t, Mode: 'i'}
		if modes != "" {
			p.Mode = modes[i]
		}
		if i < len(f.ArgNames) {
			p.Name = f.ArgNames[i]
		}
		if p.Mode != 'o' && p.Mode != 't' {
			p.Type = args[input]
			input++
		} else if t.Polymorphic() {
			if p.Type, err = b.Resolve(f.Args, args, t); err != nil {
				return nil, err
			}
		}
		if p.Mode == 'o' || p.Mode == 'b' || p.Mode == 't' {
			columns = append(columns, types.Field{Name: p.Name, Type: p.Type, Mod: -1, Under: bind.ResultCollation(t, c.InputCollation())})
		}
		sig.Args = append(sig.Args, p)
	}
	source, err := bind.Source(f, !setting.StandardConformingStrings.In(s.session))
	if err != nil {
		return nil, err
	}
	for _, notice := range parser.Truncated(source) {
		s.session.Notice(notice)
	}
	sig.Notice = func(e *pgerr.Error) {
		LocateErrorInBody(create, e)
		s.session.Notice(e)
	}
	tree, err := plpgsql.Parse(source, sig, b)
	if err != nil {
		return nil, err
	}
	p := &program{Program: procedure.New(tree, s.session, s.session.Space), fn: f, args: args, rules: by}
	p.Name, _ = s.session.Env().Format.Names.RegOut("regprocedure", f.OID)
	p.OID, p.Return, p.Set, p.Columns, p.Collation = f.OID, result, f.ReturnsSet, r.Columns, c.InputCollation()
	if len(columns) > 1 || len(columns) == 1 && result == types.Record {
		p.Columns = columns
	}
	return p, nil
}

// Check validates the body of a function that the statement create defines. It assumes integers for polymorphic arguments.
func (s *Stack) Check(f *function.Func, create string) error {
	if hasHandler(f) {
		return s.validate(f)
	}
	args := make([]*types.Type, len(f.Args))
	for i, t := range f.Args {
		if args[i] = t; t.Polymorphic() {
			args[i] = types.Int4
		}
		switch t {
		case types.AnyArray, types.AnyCompatibleArray:
			args[i] = types.Int4Array
		case types.AnyRange, types.AnyCompatibleRange:
			args[i] = types.Int4range
		case types.AnyMultirange, types.AnyCompatibleMultirange:
			args[i] = types.Builtin(types.Int4range.Multi)
		}
	}
	result := f.Return
	if result.Polymorphic() {
		result = types.Int4
	}
	_, err := s.read(&function.Call{Func: f, Args: args, Return: result}, create, s.rules())
	return err
}

// Compile parses a routine for static analysis.
func (s *Stack) Compile(c *function.Call) (*procedure.Program, error) {
	p, err := s.read(c, "", s.rules())
	if err != nil {
		return nil, err
	}
	return p.Program, nil
}

// CheckExtra refuses a wrong value of plpgsql.extra_errors or plpgsql.extra_warnings.
func CheckExtra(name, value string) error {
	if strings.EqualFold(value, "all") || strings.EqualFold(value, "none") {
		return nil
	}
	e := pgerr.Newf(pgerr.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", name, value)
	for _, word := range format.SplitNames(value) {
		switch word {
		case "shadowed_variables", "too_many_rows", "strict_multi_assignment":
		case "all", "none":
			return e.WithDetail("Key word \"%s\" cannot be combined with other key words.", word)
		default:
			return e.WithDetail("Unrecognized key word: \"%s\".", word)
		}
	}
	return nil
}

// shadows reports a variable that shadows another, if plpgsql.extra_errors or plpgsql.extra_warnings asks for that.
func (s *Stack) shadows(create string, e *pgerr.Error) error {
	for _, list := range []setting.StringSetting{setting.PLpgSQLExtraErrors, setting.PLpgSQLExtraWarnings} {
		for _, what := range format.SplitNames(list.In(s.session)) {
			if what != "all" && what != "shadowed_variables" {
				continue
			}
			if list == setting.PLpgSQLExtraErrors {
				return e
			}
			e.Severity = "WARNING"
			LocateErrorInBody(create, e)
			s.session.Notice(e)
			return nil
		}
	}
	return nil
}

// setRows reads a materialized result set.
type setRows struct{ scan *spill.Scan }

func (r *setRows) Next(out []*vector.Vector, max int) (int, error) {
	b, err := r.scan.Next(max)
	if b == nil || err != nil {
		return 0, err
	}
	for i, v := range out {
		for k := range b.Rows() {
			v.Set(k, b.Cols[i], b.Row(k))
		}
	}
	return b.Rows(), nil
}

// noRows is an empty set.
type noRows struct{}

func (noRows) Next([]*vector.Vector, int) (int, error) { return 0, nil }

// callProgram calls a function in PL/pgSQL.
func (s *Stack) callProgram(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	p, err := s.program(c, 0)
	if err != nil {
		return err
	}
	v, err := p.Call(args, i, nil)
	switch {
	case err != nil:
		return err
	case p.Return == types.VoidType:
		out.Nulls.Clear(i)
	case v == nil:
		out.SetNull(i)
	default:
		out.Set(i, v, 0)
	}
	return nil
}

// programRows calls a set-returning PL/pgSQL function, and materializes its result.
func (s *Stack) programRows(caller Caller, c *function.Call, args []*vector.Vector) (function.Rows, error) {
	p, err := s.program(c, 0)
	if err != nil {
		return nil, err
	}
	columns := []*types.Type{p.Return}
	if p.Return == types.Record || p.Return.Root().Kind == types.Composite {
		if columns = nil; p.Columns == nil {
			_, err := p.Call(args, 0, nil)
			return noRows{}, err
		}
		for _, f := range p.Columns {
			columns = append(columns, f.Type)
		}
	}
	kept := caller.Space().NewRows(spill.Kept, columns)
	caller.AtEnd(c, kept.Close)
	if _, err := p.Call(args, 0, kept); err != nil {
		return nil, err
	}
	if err := kept.Finish(); err != nil {
		return nil, err
	}
	return &setRows{kept.Scan()}, nil
}

// Do runs a DO block. alone says that the statement has its own transaction, which the block may then end.
func (s *Stack) Do(language types.OID, statement, source string, alone bool) error {
	f := &function.Func{Source: source, Kind: function.Procedure, Language: language, Volatility: function.Volatile}
	defer s.Ending(s.ending || s.depth == 0 && alone)()
	if hasHandler(f) {
		return s.within(f, nil, func() error {
			return s.callHandler(&function.Call{Func: f, Return: types.VoidType}, nil, 0, vector.New(types.VoidType, 1))
		})
	}
	p, err := s.read(&function.Call{Func: f, Return: types.VoidType}, statement, s.rules())
	if err != nil {
		return err
	}
	p.Name = "inline_code_block"
	return s.within(f, nil, func() error {
		_, err := p.Call(nil, 0, nil)
		return err
	})
}
