package session

import (
	"context"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/parser"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// builtinCall returns the built-in procedure that a CALL names, or nil, and the query that computes its arguments.
func (s *Session) builtinCall(sql string, n *pg.CallStmt, around *Prepared) (*ext.Procedure, *pg.Node, error) {
	name := n.Funccall.Funcname
	p := ext.FindProcedure(parser.ConstText(name[len(name)-1]))
	if p == nil {
		return nil, nil, nil
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return nil, nil, err
	}
	b := s.binder(sql, snapshot, slices.Clone(around.Params), true)
	if b.Routine = latestRoutine(snapshot, around.routine); around.variables != nil {
		b.Variables = around.variables
	}
	f, err := b.BuiltinProcedure(n)
	if f == nil || err != nil {
		return nil, nil, err
	}
	arguments, err := bind.BuiltinArguments(f, n, func(i int, literal string) error {
		if check := p.Parameters[i].CheckLiteral; check != nil {
			return check(extSession{s}, literal)
		}
		return nil
	})
	return p, arguments, err
}

// callBuiltin checks the privilege on a built-in procedure, evaluates its arguments as the query q, and runs it.
func (s *Session) callBuiltin(ctx context.Context, p *ext.Procedure, q *Prepared, arguments *pg.Node, params []*vector.Vector) error {
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	grants := system.GrantsOn(snapshot, desc.ID{Class: desc.ClassProc, OID: p.OID})
	on := privilege.Object{Class: 'f', Word: "procedure", Name: p.Name, Owner: desc.Superuser, Grants: grants}
	if err := on.Allows(snapshot, s.user.OID, desc.Execute); err != nil {
		return err
	}
	if s.acting == restricted {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "cannot call datapunk.%s within security-restricted operation", p.Name)
	}
	x, err := s.prepareIn(ctx, q, arguments, params)
	if err != nil {
		return err
	}
	var args ext.Row
	_, err = x.fetch(1, func(b *vector.Batch) error {
		args = ext.RowOf(&s.format, b.Cols[:len(p.Parameters)], b.Row(0))
		return nil
	})
	if x.close(); err != nil {
		return err
	}
	for i, parameter := range p.Parameters {
		if args == nil || parameter.Required && args[i] == nil {
			return pgerr.Newf(pgerr.NullValueNotAllowed, "%s must not be null", parameter.Name)
		}
	}
	s.env.Context = ctx
	return p.Run(extSession{s}, args)
}
