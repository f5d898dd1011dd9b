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
	"datapunk/server/pgwire/client"
	"datapunk/server/runtime/call"
	"datapunk/server/session/rebind"
	"datapunk/server/settings/guc"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Calls            *call.Stack
	Settings         *guc.Values
	ExtensionSession ext.Session

	// InOneSnapshot runs fn, whose stable routines all see the same snapshot.
	InOneSnapshot func(fn func() error) error
}

// Do runs DO. mayEnd allows it to end the transaction.
func Do(ctx context.Context, env *Env, sql string, n *pg.DoStmt, mayEnd bool) (string, error) {
	source, name := "", "plpgsql"
	for _, a := range n.Args {
		switch d := a.GetDefElem(); d.Defname {
		case "as":
			source = d.Arg.GetString_().GetSval()
		case "language":
			name = d.Arg.GetString_().GetSval()
		}
	}
	env.Begin()
	snapshot, err := env.Catalog()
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
	if err := ddlbind.New(env.Binder("", snapshot)).CheckLanguageUsage(oid); err != nil {
		return "", err
	}
	env.Eval.Context = ctx
	err = env.Calls.Do(oid, sql, source, mayEnd)
	env.Txn.NextCommand()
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
func (cache *Cache) Call(ctx context.Context, env *Env, sql string, n *pg.CallStmt, around Scope, params []*vector.Vector) (*Result, error) {
	snapshot, err := env.Catalog()
	if err != nil {
		return nil, err
	}
	k := cache.idle
	if cache.idle = nil; k == nil || k.version != snapshot.Version() || k.epoch != env.Settings.Epoch() || k.user != env.User.OID {
		if k, err = bindCall(env, snapshot, sql, n, around, params); err != nil {
			return nil, err
		}
	}
	if err := introspect.New(env.Env).CheckPrivileges(snapshot, k.needs); err != nil {
		return nil, err
	}
	if around.Variables != nil {
		if params, err = around.Variables.Values(); err != nil {
			return nil, err
		}
	}
	k.env = env.Eval
	k.env.Context, k.env.Functions = ctx, env.Functions(snapshot)
	k.with.Env, k.with.Params = &k.env, params
	compiled, err := compileCall(env, k)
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
	env.Txn.NextCommand()
	if call.Func.Return == types.VoidType {
		return &Result{}, nil
	}
	c := &Result{}
	if c.Fields, err = record.Decode(v.Bytes(0), introspect.New(env.Env).TypeByOID); err != nil {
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
func compileCall(env *Env, k *boundCall) (_ *eval.Eval, err error) {
	if k.eval != nil {
		return k.eval, nil
	}
	if !procedure.NeedsSnapshot(k.call.Args...) {
		k.eval, err = eval.Compile(k.call, nil, &k.with)
		return k.eval, err
	}
	values, err := EvalArguments(env, k.call.Args, &k.with)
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

func bindCall(env *Env, snapshot catalog.Snapshot, sql string, n *pg.CallStmt, around Scope, params []*vector.Vector) (*boundCall, error) {
	b := env.ParamBinder(sql, snapshot, function.TypesOf(params))
	if b.Routine = rebind.Routine(snapshot, around.Routine); around.Variables != nil {
		b.Variables = around.Variables
	}
	call, err := b.CallStatement(n)
	if err != nil {
		return nil, err
	}
	return &boundCall{call: call, needs: b.Needed(), version: snapshot.Version(), epoch: env.Settings.Epoch(), user: env.User.OID}, nil
}

// ConstantLike returns a constant of an expression's type.
func ConstantLike(e expr.Expr, value *vector.Vector) expr.Expr {
	return &expr.Const{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}, Value: value}
}

// EvalArguments computes the arguments of CALL or EXECUTE, in one snapshot if they need it.
func EvalArguments(env *Env, arguments []expr.Expr, evalEnv *eval.Env) ([]*vector.Vector, error) {
	values := make([]*vector.Vector, len(arguments))
	compute := func() error {
		for i, e := range arguments {
			compiled, err := eval.Compile(e, nil, evalEnv)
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
		return values, env.InOneSnapshot(compute)
	}
	return values, compute()
}
