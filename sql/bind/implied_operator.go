package bind

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/token"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
)

// The syntax of NULLIF, IS DISTINCT FROM, simple CASE, USING and row comparisons cannot hold an operator's token, yet a stored
// text must mean the same under every search_path. So the operator is either the built-in one for exactly the operand types, or
// is named separately: around an operand (token.Compared), or in the alias of USING. Texts from earlier releases name none, and
// resolve the other cases by the search path.

// storedCompared binds an operand that names its operator.
func (b *Binder) storedCompared(s *scope, name string, n *pg.FuncCall) (expr.Expr, bool, error) {
	oid, ok := token.Compared.Read(name)
	if !ok || len(n.Args) != 1 {
		return nil, false, nil
	}
	e, err := b.expr(s, n.Args[0])
	if err != nil {
		return nil, true, err
	}
	op := b.Functions.Operator(oid)
	if op == nil {
		return nil, true, pgerr.Internal("stored expression uses operator %d, which is gone", oid)
	}
	maputil.Put(&b.compared, e, op)
	return e, true, nil
}

// impliedOperator returns the operator that a stored text implies between two operands, or nil if the text does not determine
// it. A row comparison needs several operators, which all have the types and schema of the one that is named.
func (rs *overloadResolver) impliedOperator(name string, left, right expr.Expr) *function.Operator {
	like := cmp.Or(rs.compared[right], rs.compared[left])
	if like == nil {
		return rs.exactOperator(name, types.PgCatalog, left.Type(), right.Type())
	}
	return rs.exactOperator(name, like.Schema, like.Left, like.Right)
}

func (rs *overloadResolver) exactOperator(name string, schema types.OID, left, right *types.Type) *function.Operator {
	for _, list := range [][]*function.Operator{rs.Functions.OperatorsNamed(name), rs.Functions.UsersOperators(name)} {
		if i := slices.IndexFunc(list, func(op *function.Operator) bool {
			return op.Schema == schema && op.Left != nil && op.Left.OID == left.OID && op.Right.OID == right.OID
		}); i >= 0 {
			return list[i]
		}
	}
	return nil
}

// usingOperator returns the equality operator that the alias of a stored USING clause names for two columns, or nil.
func (rs *overloadResolver) usingOperator(alias *pg.Alias, left, right *types.Type) *function.Operator {
	if !rs.stored || rs.exactOperator("=", types.PgCatalog, left, right) != nil {
		return nil
	}
	var named []*function.Operator
	for _, oid := range token.UsingOperators(alias.GetAliasname()) {
		if op := rs.Functions.Operator(oid); op != nil {
			named = append(named, op)
		}
	}
	op, _ := rs.chooseOperator(named, "=", left, right, -1)
	return op
}
