package session

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/procedure"
	"datapunk/internal/pgerr"
	"datapunk/server/client"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// do runs DO.
func (s *Session) do(ctx context.Context, sql string, n *pg.DoStmt) (string, error) {
	source, name := "", "plpgsql"
	for _, a := range n.Args {
		switch d := a.GetDefElem(); d.Defname {
		case "as":
			source = d.Arg.GetString_().GetSval()
		case "language":
			name = d.Arg.GetString_().GetSval()
		}
	}
	s.begin()
	snapshot, err := s.snapshot()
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
	if err := ddlbind.New(s.binder("", snapshot, nil, false)).CheckLanguageUsage(oid); err != nil {
		return "", err
	}
	s.env.Context = ctx
	err = s.calls.Do(oid, sql, source, !s.block && !s.several)
	s.txn.NextCommand()
	return "DO", err
}

// call runs CALL. A procedure with results gives them as one row.
func (s *Session) call(ctx context.Context, sql string, n *pg.CallStmt) (string, error) {
	s.begin()
	defer s.calls.Ending(!s.inBlock())()
	around, params := s.takeBound()
	c, err := s.callWith(ctx, sql, n, around, params)
	if err != nil || c.columns == nil {
		return "CALL", err
	}
	if err := s.results.Columns(c.columns); err != nil {
		return "", err
	}
	return "CALL", s.results.Batch(&vector.Batch{Cols: c.fields, N: 1})
}

// calling is CALL under way: the procedure's results as one row.
type calling struct {
	columns []client.Column // nil if it has none
	fields  []*vector.Vector
	outputs []procedure.Output
}

// callWith runs CALL, which may stand in a function whose variables or parameters it sees.
func (s *Session) callWith(ctx context.Context, sql string, n *pg.CallStmt, around *Prepared, params []*vector.Vector) (*calling, error) {
	if own, arguments, err := s.builtinCall(sql, n, around); err != nil {
		return nil, err
	} else if own != nil {
		q := &Prepared{sql: sql, Params: typesOf(params), variables: around.variables, routine: around.routine}
		return &calling{}, s.callBuiltin(ctx, own, q, arguments, params)
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return nil, err
	}
	k := around.call
	if around.call = nil; k == nil || k.version != snapshot.Version() || k.epoch != s.vars.Epoch() || k.user != s.user.OID {
		if k, err = s.bindCall(snapshot, sql, n, around, params); err != nil {
			return nil, err
		}
	}
	if err := s.inspect().CheckPrivileges(snapshot, k.needs); err != nil {
		return nil, err
	}
	if around.variables != nil {
		if params, err = around.variables.Values(); err != nil {
			return nil, err
		}
	}
	k.env = s.env
	k.env.Context, k.env.Functions = ctx, s.functions(snapshot)
	k.with.Env, k.with.Params = &k.env, params
	compiled, err := s.compileCall(k)
	if err != nil {
		return nil, err
	}
	v, err := compiled.Value()
	if err != nil {
		return nil, err
	}
	if around.variables != nil {
		around.call = k
	}
	call := k.call
	s.txn.NextCommand()
	if call.Func.Return == types.VoidType {
		return &calling{}, nil
	}
	c := &calling{}
	if c.fields, err = record.Decode(v.Bytes(0), s.inspect().TypeByOID); err != nil {
		return nil, err
	}
	for i, f := range call.Func.Results() {
		c.columns = append(c.columns, client.Column{Name: f.Name, Type: c.fields[i].Type, Mod: -1})
	}
	for i, m := range call.Func.Modes {
		if m == 'o' || m == 'b' {
			c.outputs = append(c.outputs, procedure.Output{Place: i, Name: c.columns[len(c.outputs)].Name})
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
func (s *Session) compileCall(k *boundCall) (_ *eval.Eval, err error) {
	if k.eval != nil {
		return k.eval, nil
	}
	if !procedure.NeedsSnapshot(k.call.Args...) {
		k.eval, err = eval.Compile(k.call, nil, &k.with)
		return k.eval, err
	}
	values, err := s.evalArguments(k.call.Args, &k.with)
	if err != nil {
		return nil, err
	}
	call := *k.call
	call.Args = make([]expr.Expr, len(values))
	for i, v := range values {
		call.Args[i] = constantLike(k.call.Args[i], v)
	}
	return eval.Compile(&call, nil, &k.with)
}

func (s *Session) bindCall(snapshot catalog.Snapshot, sql string, n *pg.CallStmt, around *Prepared, params []*vector.Vector) (*boundCall, error) {
	b := s.binder(sql, snapshot, typesOf(params), false)
	if b.Routine = latestRoutine(snapshot, around.routine); around.variables != nil {
		b.Variables = around.variables
	}
	call, err := b.CallStatement(n)
	if err != nil {
		return nil, err
	}
	return &boundCall{call: call, needs: b.Needed(), version: snapshot.Version(), epoch: s.vars.Epoch(), user: s.user.OID}, nil
}
