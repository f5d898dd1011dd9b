// Package callcmd runs CALL and DO. Package call runs the bodies of routines.
package callcmd

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/procedure"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/call"
	"datapunk/server/client"
	"datapunk/server/guc"
	"datapunk/server/rebind"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// Session is what this package needs of a session.
type Session interface {
	User() *desc.Role
	Env() *function.Env
	Functions(snapshot catalog.Snapshot) *function.Registry
	Binder(sql string, snapshot catalog.Snapshot) *bind.Binder
	ParamBinder(sql string, snapshot catalog.Snapshot, params []*types.Type) *bind.Binder
	Inspect() introspect.Inspector
	Txn() kv.Txn
	Begin()
	Catalog() (catalog.Snapshot, error)
	Restricted() bool
	Calls() *call.Stack
	Settings() *guc.Values
	// InOneSnapshot runs fn, whose stable routines all see the same snapshot.
	InOneSnapshot(fn func() error) error
	// InferringBinder returns a binder that infers the types of further parameters.
	InferringBinder(sql string, c catalog.Snapshot, params []*types.Type) *bind.Binder
	ExtensionSession() ext.Session
}

// Do runs DO. mayEnd allows it to end the transaction.
func Do(ctx context.Context, s Session, sql string, n *pg.DoStmt, mayEnd bool) (string, error) {
	source, name := "", "plpgsql"
	for _, a := range n.Args {
		switch d := a.GetDefElem(); d.Defname {
		case "as":
			source = d.Arg.GetString_().GetSval()
		case "language":
			name = d.Arg.GetString_().GetSval()
		}
	}
	s.Begin()
	snapshot, err := s.Catalog()
	if err != nil {
		return "", err
	}
	oid := system.FindLanguage(snapshot, name)
	switch {
	case oid == 0:
		return "", pgerr.Newf(pgerr.UndefinedObject, "language \"%s\" does not exist", name)
	case oid != routine.PLpgSQL && oid < desc.FirstUser:
		return "", pgerr.Newf(pgerr.FeatureNotSupported, "language %q does not support inline code execution", name)
	}
	if err := ddlbind.New(s.Binder("", snapshot)).CheckLanguageUsage(oid); err != nil {
		return "", err
	}
	s.Env().Context = ctx
	err = s.Calls().Do(oid, sql, source, mayEnd)
	s.Txn().NextCommand()
	return "DO", err
}

// Scope is the routine in which a CALL stands. Its fields are nil for a client's statement.
type Scope struct {
	Routine   *bind.Routine
	Variables procedure.Variables
}

// Cache keeps a CALL of PL/pgSQL between its runs.
type Cache struct{ idle *boundCall }

// Result is CALL under way: the procedure's results as one row.
type Result struct {
	Columns []client.Column // nil if it has none
	Fields  []*vector.Vector
	Outputs []procedure.Output
}

// Call runs a procedure that is not built in.
func (cache *Cache) Call(ctx context.Context, s Session, sql string, n *pg.CallStmt, around Scope, params []*vector.Vector) (*Result, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	k := cache.idle
	if cache.idle = nil; k == nil || k.version != snapshot.Version() || k.epoch != s.Settings().Epoch() || k.user != s.User().OID {
		if k, err = bindCall(s, snapshot, sql, n, around, params); err != nil {
			return nil, err
		}
	}
	if err := s.Inspect().CheckPrivileges(snapshot, k.needs); err != nil {
		return nil, err
	}
	if around.Variables != nil {
		if params, err = around.Variables.Values(); err != nil {
			return nil, err
		}
	}
	k.env = *s.Env()
	k.env.Context, k.env.Functions = ctx, s.Functions(snapshot)
	k.with.Env, k.with.Params = &k.env, params
	compiled, err := compileCall(s, k)
	if err != nil {
		return nil, err
	}
	v, err := compiled.Value()
	if err != nil {
		return nil, err
	}
	if around.Variables != nil {
		cache.idle = k
	}
	call := k.call
	s.Txn().NextCommand()
	if call.Func.Return == types.VoidType {
		return &Result{}, nil
	}
	c := &Result{}
	if c.Fields, err = record.Decode(v.Bytes(0), s.Inspect().TypeByOID); err != nil {
		return nil, err
	}
	for i, f := range call.Func.Results() {
		c.Columns = append(c.Columns, client.Column{Name: f.Name, Type: c.Fields[i].Type, Mod: -1})
	}
	for i, m := range call.Func.Modes {
		if m == 'o' || m == 'b' {
			c.Outputs = append(c.Outputs, procedure.Output{Place: i, Name: c.Columns[len(c.Outputs)].Name})
		}
	}
	return c, nil
}

// boundCall is a CALL made ready. One in PL/pgSQL is kept between its runs.
type boundCall struct {
	call    *expr.Call
	needs   []*logical.Need
	version uint64 // of the catalog
	epoch   int
	user    types.OID
	env     function.Env
	with    eval.Env
	eval    *eval.Eval
}

// compileCall compiles a CALL. Arguments that need a snapshot are computed first, since the procedure may end the transaction.
func compileCall(s Session, k *boundCall) (_ *eval.Eval, err error) {
	if k.eval != nil {
		return k.eval, nil
	}
	if !procedure.NeedsSnapshot(k.call.Args...) {
		k.eval, err = eval.Compile(k.call, nil, &k.with)
		return k.eval, err
	}
	values, err := EvalArguments(s, k.call.Args, &k.with)
	if err != nil {
		return nil, err
	}
	call := *k.call
	call.Args = make([]expr.Expr, len(values))
	for i, v := range values {
		call.Args[i] = ConstantLike(k.call.Args[i], v)
	}
	return eval.Compile(&call, nil, &k.with)
}

func bindCall(s Session, snapshot catalog.Snapshot, sql string, n *pg.CallStmt, around Scope, params []*vector.Vector) (*boundCall, error) {
	b := s.ParamBinder(sql, snapshot, TypesOf(params))
	if b.Routine = rebind.Routine(snapshot, around.Routine); around.Variables != nil {
		b.Variables = around.Variables
	}
	call, err := b.CallStatement(n)
	if err != nil {
		return nil, err
	}
	return &boundCall{call: call, needs: b.Needed(), version: snapshot.Version(), epoch: s.Settings().Epoch(), user: s.User().OID}, nil
}

// ConstantLike returns a constant of an expression's type.
func ConstantLike(e expr.Expr, value *vector.Vector) expr.Expr {
	return &expr.Const{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}, Value: value}
}

// TypesOf returns the types of parameters.
func TypesOf(params []*vector.Vector) []*types.Type {
	out := make([]*types.Type, len(params))
	for i, p := range params {
		out[i] = p.Type
	}
	return out
}

// EvalArguments computes the arguments of CALL or EXECUTE, in one snapshot if they need it.
func EvalArguments(s Session, arguments []expr.Expr, env *eval.Env) ([]*vector.Vector, error) {
	values := make([]*vector.Vector, len(arguments))
	compute := func() error {
		for i, e := range arguments {
			compiled, err := eval.Compile(e, nil, env)
			if err != nil {
				return err
			}
			if values[i], err = compiled.Value(); err != nil {
				return err
			}
		}
		return nil
	}
	if procedure.NeedsSnapshot(arguments...) {
		return values, s.InOneSnapshot(compute)
	}
	return values, compute()
}
