package procedure

import (
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/eval"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// flow is the control-flow outcome of a statement: fall through, EXIT, CONTINUE or RETURN.
type flow uint8

const (
	next flow = iota
	exiting
	continuing
	returned
)

// statements executes a list of statements, stopping early at EXIT, CONTINUE, RETURN or an error.
func (f *frame) statements(list []lang.Stmt) (flow, error) {
	around := f.at
	if err := f.account(); err != nil { // charge arguments, declarations and a loop's rows
		return next, err
	}
	for _, s := range list {
		flow, err := f.statement(s)
		if err == nil {
			err = f.account()
		}
		if flow != next || err != nil {
			return flow, err
		}
	}
	f.at = around
	return next, nil
}

func (f *frame) statement(s lang.Stmt) (flow, error) {
	f.at = s
	switch s := s.(type) {
	case *lang.Assign:
		return next, f.assign(s)
	case *lang.If:
		for i := range s.Arms {
			yes, _, err := f.boolean(s.Arms[i].Cond)
			if err != nil {
				return next, err
			}
			if yes {
				return f.statements(s.Arms[i].Body)
			}
		}
		return f.statements(s.Else)
	case *lang.Return:
		return returned, f.ret(s)
	case *lang.SQL:
		return next, f.sql(s)
	case *lang.Block:
		return f.block(s)
	case *lang.Case:
		return f.runCase(s)
	case *lang.Loop:
		return f.loop(s)
	case *lang.ForInteger:
		return f.forInteger(s)
	case *lang.ForQuery:
		return f.forQuery(s)
	case *lang.ForCursor:
		return f.forCursor(s)
	case *lang.ForEach:
		return f.forEach(s)
	case *lang.Exit:
		if s.When != nil {
			if yes, _, err := f.boolean(s.When); !yes || err != nil {
				return next, err
			}
		}
		if f.label = s.Label; s.Continue {
			return continuing, nil
		}
		return exiting, nil
	case *lang.ReturnNext:
		return next, f.returnNext(s)
	case *lang.ReturnQuery:
		return next, f.returnQuery(s)
	case *lang.Raise:
		return next, f.raise(s)
	case *lang.Assert:
		return next, f.assert(s)
	case *lang.Perform:
		return next, f.perform(s)
	case *lang.Call:
		return next, f.call(s)
	case *lang.Execute:
		return next, f.execute(s)
	case *lang.Diagnostics:
		return next, f.diagnostics(s)
	case *lang.Open:
		return next, f.open(s)
	case *lang.Fetch:
		return next, f.fetch(s)
	case *lang.Close:
		c, err := f.cursor(s.Cursor)
		if err == nil {
			err = c.Closable()
		}
		if err == nil {
			c.Close()
		}
		return next, err
	case *lang.End:
		return next, f.session.End(s.Rollback, s.Chain)
	}
	return next, pgerr.Internal("cannot run %T", s)
}

func (f *frame) assign(s *lang.Assign) error {
	p, err := f.prepare(s.Expr)
	if err != nil {
		return err
	}
	if p.change != nil {
		return f.change(p)
	}
	d, target := f.Data[s.Target], &f.vars[s.Target]
	if d.Kind == lang.Scalar {
		if word, ok := f.evalUnboxed(p, d.Type); ok {
			eval.Box(target.now, word)
			return nil
		}
	}
	switch v, err := f.evaluate(p); {
	case err != nil:
		return err
	case d.Kind != lang.Scalar || v.Type != d.Type || d.NotNull:
		return f.set(s.Target, v, 0, v.Type, -1)
	case f.own && d.Type.Phys == types.Bytes:
		target.take(v)
	default:
		target.put(v, 0)
	}
	f.usage.unchecked += target.now.HeapBytes()
	return nil
}

// block executes BEGIN … END, in a subtransaction if it has exception handlers.
func (f *frame) block(b *lang.Block) (flow, error) {
	for _, n := range b.Declared {
		if err := f.declare(n); err != nil {
			return next, err
		}
	}
	f.at = b
	how, err := next, error(nil)
	if b.Handlers == nil {
		how, err = f.statements(b.Body)
	} else {
		how, err = f.runWithHandlers(b)
	}
	if err != nil {
		return next, err
	}
	f.at = b
	if how == exiting && b.Label != "" && f.label == b.Label {
		return next, nil
	}
	return how, nil
}

// declare initializes variable n on entry to its block.
func (f *frame) declare(n int) error {
	d := f.Data[n]
	f.vars[n].init(f, n)
	f.variable, f.text = d, "during statement block local variable initialization"
	switch {
	case d.Default != nil:
		v, err := f.value(d.Default)
		if err != nil {
			return err
		}
		if err := f.set(n, v, 0, v.Type, -1); err != nil {
			return err
		}
	case d.Cursor != nil && !compat.UnnamedBoundCursors.In(f.session.Env().Format.Level):
		f.vars[n].now = vector.Value(types.Refcursor, d.Name)
	case d.Type.Kind == types.Domain: // the domain may reject null
		if _, err := f.cast(vector.NullConst(types.Unknown), 0, types.Unknown, d.Type, d.Mod); err != nil {
			return err
		}
	}
	f.variable, f.text = nil, ""
	return nil
}

// runWithHandlers executes a block's body in a subtransaction, and on error runs the matching exception handler.
func (f *frame) runWithHandlers(b *lang.Block) (how flow, err error) {
	open := len(f.loops)
	err = f.session.Within(func() (err error) {
		how, err = f.statements(b.Body)
		return err
	})
	if err == nil {
		return how, nil
	}
	f.loops = f.loops[:open]
	e := f.session.Error(err)
	h := handlerOf(b, e)
	if h == nil || pgerr.Is(f.env.Interrupt(), pgerr.ConfigurationLimitExceeded) {
		// A statement that has exceeded a resource limit must end, so no handler applies.
		return next, e
	}
	if e.Code == pgerr.QueryCanceled {
		f.session.Resume()
	}
	if !e.Complete {
		e.WithWhere("%s", f.Where())
		if around := f.session.Around(); around != "" {
			e.WithWhere("%s", around)
		}
		e.Complete = true
	}
	f.at, f.text, f.variable, f.query = b, "", nil, nil
	outer := f.handled
	f.handled = e
	defer func() { f.handled = outer }()
	f.vars[b.State].now = vector.Value(types.Text, string(e.Code))
	f.vars[b.Message].now = vector.Value(types.Text, e.Message)
	return f.statements(h.Body)
}

// handlerOf returns the handler that matches e, or nil. OTHERS matches neither query_canceled nor assert_failure.
func handlerOf(b *lang.Block, e *pgerr.Error) *lang.Handler {
	if e.Severity != "" && e.Severity != "ERROR" {
		return nil
	}
	for i := range b.Handlers {
		h := &b.Handlers[i]
		if h.Others && e.Code != pgerr.QueryCanceled && e.Code != pgerr.AssertFailure {
			return h
		}
		for _, c := range h.Codes {
			if c == e.Code || c[2:] == "000" && c.Class() == e.Code.Class() {
				return h
			}
		}
	}
	return nil
}

// runCase executes a CASE statement.
func (f *frame) runCase(s *lang.Case) (flow, error) {
	if s.Test != nil {
		v, err := f.value(s.Test)
		if err != nil {
			return next, err
		}
		d := f.Data[s.Value]
		if d.Type != v.Type { // the WHEN conditions must be bound again for the new type
			made := *d
			made.Type, made.Mod, made.Collation = v.Type, -1, types.Field{Type: v.Type, Under: f.Collation}.Collation()
			f.Data[s.Value] = &made
			for _, a := range s.Arms {
				f.exprs[a.Cond.Number] = nil
			}
			f.vars[s.Value].init(f, s.Value)
		}
		f.vars[s.Value].now = vector.NewConst(v, 0)
	}
	for i := range s.Arms {
		yes, _, err := f.boolean(s.Arms[i].Cond)
		if err != nil {
			return next, err
		}
		if yes {
			return f.statements(s.Arms[i].Body)
		}
	}
	if !s.HasElse {
		return next, pgerr.New(pgerr.CaseNotFound, "case not found").WithHint("CASE statement is missing ELSE part.")
	}
	return f.statements(s.Else)
}

func (f *frame) assert(s *lang.Assert) error {
	if !setting.PLpgSQLCheckAsserts.In(f.env.Settings) {
		return nil
	}
	yes, _, err := f.boolean(s.Cond)
	if yes || err != nil {
		return err
	}
	message := "assertion failed"
	if s.Message != nil {
		text, ok, err := f.textOf(s.Message)
		if err != nil {
			return err
		}
		if ok {
			message = text
		}
	}
	return pgerr.New(pgerr.AssertFailure, message)
}

// print returns the text output of a value.
func (f *frame) print(v *vector.Vector) (string, error) {
	return string(format.AppendText(nil, f.env.Format, v, 0)), nil
}

// ret executes RETURN, storing its value in f.result.
func (f *frame) ret(s *lang.Return) (err error) {
	f.result = value{}
	switch {
	case f.Set || s.Expr == nil && s.Var < 0:
	case s.Expr == nil:
		f.result, err = f.valueOf(s.Var)
	default:
		f.result.v, err = f.value(s.Expr)
	}
	if v := f.result.v; err == nil && v != nil && f.composite() && !v.Null(0) && !isRowType(v.Type) {
		err = pgerr.New(pgerr.DatatypeMismatch, "cannot return non-composite value from function returning composite type")
	}
	return err
}
