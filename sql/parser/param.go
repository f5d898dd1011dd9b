package parser

import (
	"strconv"

	"datapunk/internal/pgerr"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// misplaced refuses a parameter where a statement wants a word or a constant. The library takes it
// there, for texts that had their constants taken out; PostgreSQL's grammar does not.
func misplaced(sql string, n *pg.Node) error {
	var list []*pg.Node
	switch n := n.GetNode().(type) {
	case *pg.Node_VariableSetStmt:
		list = n.VariableSetStmt.Args
	case *pg.Node_AlterSystemStmt:
		list = n.AlterSystemStmt.Setstmt.Args
	case *pg.Node_AlterDatabaseSetStmt:
		list = n.AlterDatabaseSetStmt.Setstmt.Args
	case *pg.Node_AlterRoleSetStmt:
		list = n.AlterRoleSetStmt.Setstmt.Args
	case *pg.Node_CreateRoleStmt:
		list = arguments(n.CreateRoleStmt.Options)
	case *pg.Node_AlterRoleStmt:
		list = arguments(n.AlterRoleStmt.Options)
	case *pg.Node_CreateFunctionStmt:
		list = arguments(n.CreateFunctionStmt.Options)
	case *pg.Node_AlterFunctionStmt:
		list = arguments(n.AlterFunctionStmt.Actions)
	}
	for _, a := range list {
		if p := a.GetParamRef(); p != nil {
			return &pgerr.Error{Code: pgerr.SyntaxError, Message: "syntax error at or near \"$" + strconv.Itoa(int(p.Number)) + "\"",
				Position: Position(sql, int(p.Location))}
		}
	}
	return nil
}

// arguments returns the arguments of options, including those of SET.
func arguments(options []*pg.Node) []*pg.Node {
	var list []*pg.Node
	for _, o := range options {
		arg := o.GetDefElem().GetArg()
		list = append(append(list, arg), arg.GetVariableSetStmt().GetArgs()...)
	}
	return list
}
