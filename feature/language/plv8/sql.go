package plv8

import (
	"cmp"
	"slices"

	"github.com/dop251/goja"
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/executor/procedure"
	"datapunk/executor/spill"
	"datapunk/ext/language/value"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Each statement runs in a subtransaction, so that JavaScript can catch its error and go on.

// plan is a parsed statement.
type plan struct {
	*realm
	statement procedure.Statement // nil once it is freed
	params    []*types.Type
	typed     bool // otherwise the arguments' values decide their types
}

// parse plans the statements of a text. With infer, it finds the types of the parameters unless they are declared.
func (r *realm) parse(text string, declared []*types.Type, infer bool) (plans []*plan) {
	r.check(format.CheckText(text))
	list, err := parser.Parse(text)
	r.check(err)
	for _, s := range list {
		if n := s.Node.GetCopyStmt(); s.Node.GetTransactionStmt() != nil || n != nil && n.Filename == "" {
			r.check(pgerr.New(pgerr.FeatureNotSupported, "cannot run transaction commands or COPY to or from the client in plv8"))
		}
		p := &plan{r, r.sql.Statement(text, s.Node, nil), declared, declared != nil}
		if infer && !p.typed && parser.IsQuery(s.Node) {
			p.params, p.typed = r.inferParameters(text, s.Node), true
		}
		plans = append(plans, p)
	}
	return plans
}

func (r *realm) inferParameters(text string, query *pg.Node) []*types.Type {
	b, err := r.sql.Binder(text)
	r.check(err)
	b.Infer, b.Inline = true, false
	_, err = b.Query(query)
	r.check(err)
	params, err := b.ParamTypes()
	r.check(err)
	return params
}

// listArguments returns the arguments from a position on, which may be given as one array.
func (r *realm) listArguments(call goja.FunctionCall, from int) []goja.Value {
	args := call.Arguments[min(from, len(call.Arguments)):]
	switch {
	case len(args) == 1 && goja.IsUndefined(args[0]):
		return nil
	case len(args) == 1 && hasClass(args[0], "Array"):
		args, _ = converter{r}.Items(args[0])
	}
	return slices.Clone(args)
}

func (r *realm) execute(call goja.FunctionCall) goja.Value {
	args, result := r.listArguments(call, 1), r.vm.ToValue(0)
	for _, p := range r.parse(call.Argument(0).String(), nil, len(args) > 0) {
		result = p.run(args)
	}
	return result
}

func (r *realm) prepare(call goja.FunctionCall) goja.Value {
	var declared []*types.Type
	for _, name := range r.listArguments(call, 1) {
		t, _, err := r.sql.Env().Names.ParseType(messageText(cmp.Or(name, goja.Undefined())))
		r.check(err)
		declared = append(declared, t)
	}
	plans := r.parse(call.Argument(0).String(), declared, true)
	if len(plans) != 1 {
		r.check(pgerr.New(pgerr.SyntaxError, "a prepared plan must have exactly one statement"))
	}
	p := plans[0]
	return r.object("PreparedPlan", map[string]method{
		"execute": func(call goja.FunctionCall) goja.Value { return p.run(r.listArguments(call, 0)) },
		"cursor":  func(call goja.FunctionCall) goja.Value { return p.open(r.listArguments(call, 0)) },
		"free":    r.action(func() error { p.statement = nil; return nil }),
	})
}

// naturalType returns the type of an argument of a statement that is no query, such as CALL.
func naturalType(x goja.Value) *types.Type {
	switch {
	case isNull(x) || goja.IsString(x):
		return types.Text
	case goja.IsBigInt(x):
		return types.Int8
	case goja.IsNumber(x) && x.ToFloat() == float64(int32(x.ToInteger())):
		return types.Int4
	case goja.IsNumber(x):
		return types.Builtin(types.OIDNumeric)
	case hasClass(x, "Date"):
		return types.Timestamptz
	}
	if _, ok := x.(*goja.Object); ok {
		return types.Builtin(types.OIDJSONB)
	}
	return types.BoolType
}

func (p *plan) bind(args []goja.Value) []*vector.Vector {
	if p.typed && len(args) != len(p.params) {
		p.check(pgerr.Newf(pgerr.SyntaxError, "plan expected %d argument(s), given is %d", len(p.params), len(args)))
	}
	params := make([]*vector.Vector, len(args))
	for k, x := range args {
		t := naturalType(x)
		if p.typed {
			t = cmp.Or(p.style.Names.TypeByOID(p.params[k].OID), p.params[k]) // it may have been altered
		}
		params[k] = vector.New(t, 1)
		p.check(value.Import(p.style, converter{p.realm}, x, -1, params[k], 0))
		params[k].Const = true
	}
	if p.statement == nil {
		p.check(pgerr.New(pgerr.ObjectNotInPrerequisiteState, "plan has been freed"))
	}
	return params
}

// run returns the rows of a statement, or the number that it has changed.
func (p *plan) run(args []goja.Value) goja.Value {
	params := p.bind(args)
	var rows resultSet
	var changed int64
	p.check(p.sql.Within(func() error {
		running, err := p.statement.Start(params)
		if err != nil {
			return err
		}
		rows.columns = running.Columns()
		_, err = running.Fetch(0, rows.add)
		changed = running.Rows()
		return running.Close(err)
	}))
	if rows.columns == nil {
		return p.vm.ToValue(changed)
	}
	return newArray(p.vm, rows.export(p.realm))
}

// resultSet holds rows until the executor has returned.
type resultSet struct {
	columns []types.Field
	rows    *vector.Batch
	grown   budget.Growth
}

func (s *resultSet) add(b *vector.Batch) error {
	if s.rows == nil {
		list := sliceutil.Map(s.columns, func(c types.Field) *types.Type { return c.Type })
		s.rows = vector.NewBatch(list, 0)
	}
	s.rows.AppendRows(b.Cols[:len(s.columns)], b.Selection(nil))
	return s.grown.Add(2 * int(spill.Filled(b)))
}

func (s *resultSet) export(r *realm) (rows []goja.Value) {
	const bytesPerProperty = 200
	s.grown.Stop = r.sql.Env().Interrupt
	for i := 0; s.rows != nil && i < s.rows.N; i++ {
		r.check(s.grown.Add(bytesPerProperty * (len(s.columns) + 1)))
		rows = append(rows, r.exportRow(s.columns, s.rows.Cols, i))
	}
	return rows
}
