package callcmd

import (
	"context"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/server/session/rebind"
	"datapunk/sql/bind"
	"datapunk/sql/parser"
	"datapunk/sql/readonly"
	"datapunk/types"
)

// FindBuiltin returns the built-in procedure that a CALL names, or nil, and the query that computes its arguments.
func FindBuiltin(env *Env, sql string, n *pg.CallStmt, around Scope, params []*types.Type) (*ext.Procedure, *pg.Node, error) {
	name := n.Funccall.Funcname
	p := ext.FindProcedure(parser.ConstText(name[len(name)-1]))
	if p == nil {
		return nil, nil, nil
	}
	snapshot, err := env.Catalog()
	if err != nil {
		return nil, nil, err
	}
	b := env.InferringBinder(sql, snapshot, slices.Clone(params))
	if b.Routine = rebind.Routine(snapshot, around.Routine); around.Variables != nil {
		b.Variables = around.Variables
	}
	f, err := b.BuiltinProcedure(n)
	if f == nil || err != nil {
		return nil, nil, err
	}
	arguments, err := bind.BuiltinArguments(f, n, func(i int, literal string) error {
		if check := p.Parameters[i].CheckLiteral; check != nil {
			return check(env.ExtensionSession, literal)
		}
		return nil
	})
	return p, arguments, err
}

// CallBuiltin checks the privilege on a built-in procedure, evaluates its arguments, and runs it.
func CallBuiltin(ctx context.Context, env *Env, p *ext.Procedure, arguments func() (ext.Row, error)) error {
	snapshot, err := env.Catalog()
	if err != nil {
		return err
	}
	grants := system.GrantsOn(snapshot, desc.ID{Class: desc.ClassProc, OID: p.OID})
	on := privilege.Object{Class: 'f', Word: "procedure", Name: p.Name, Owner: desc.Superuser, Grants: grants}
	if err := on.Allows(snapshot, env.User.OID, desc.Execute); err != nil {
		return err
	}
	if readonly.On(&env.Eval) {
		return readonly.Refusal("call datapunk." + p.Name)
	}
	if env.Restricted() {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "cannot call datapunk.%s within security-restricted operation", p.Name)
	}
	args, err := arguments()
	if err != nil {
		return err
	}
	for i, parameter := range p.Parameters {
		if args == nil || parameter.Required && args[i] == nil {
			return pgerr.Newf(pgerr.NullValueNotAllowed, "%s must not be null", parameter.Name)
		}
	}
	env.Eval.Context = ctx
	return p.Run(env.ExtensionSession, args)
}
