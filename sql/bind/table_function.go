package bind

import (
	"cmp"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
)

// positionalArguments binds the arguments of an extension's table function.
func (b *Binder) positionalArguments(s *scope, x *expr.FileRows, call *pg.FuncCall, least, most int) error {
	if n := len(call.Args); n < least || n > most {
		return b.Errorf(call.Location, pgerr.UndefinedFunction, "function %s does not take %d arguments", x.Function, n)
	}
	for _, a := range call.Args {
		if a.GetNamedArgExpr() != nil {
			return b.Errorf(Location(a), pgerr.SyntaxError, "function %s takes no named arguments", x.Function)
		}
		e, err := b.expr(s, a)
		if err == nil {
			e, err = b.ResolveUnknown(e)
		}
		if err != nil {
			return err
		}
		x.Args = append(x.Args, e)
	}
	return nil
}

// tableAsFunction returns the call that an unknown relation stands for, or nil. A table function without arguments is written
// like a table.
func (b *Binder) tableAsFunction(n *pg.RangeVar) *pg.RangeFunction {
	if b.Files == nil || n.Schemaname != "" {
		return nil
	}
	if _, most, ok := b.Files.Arity(n.Relname); !ok || most > 0 {
		return nil
	}
	call := pg.MakeFuncCallNode([]*pg.Node{pg.MakeStrNode(n.Relname)}, nil, n.Location)
	return &pg.RangeFunction{Functions: []*pg.Node{pg.MakeListNode([]*pg.Node{call})}, Alias: cmp.Or(n.Alias, &pg.Alias{Aliasname: n.Relname})}
}
