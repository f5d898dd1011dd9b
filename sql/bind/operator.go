package bind

import (
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
)

// OperatorName splits [schema.]op. In a stored expression the qualifier is a token that identifies the operator. Otherwise the
// returned name keeps its schema.
func (ns *namespace) OperatorName(list []*pg.Node, location int32) (string, *function.Operator, error) {
	parts := Names(list)
	name := parts[len(parts)-1]
	if len(parts) == 1 {
		return name, nil, nil
	}
	if ns.stored {
		if oid, ok := token.Operator.Read(parts[0]); ok {
			return name, ns.Functions.Operator(oid), nil
		}
	}
	_, err := ns.UsableQualifierSchema(parts, location)
	return strings.Join(parts, "."), nil, err
}

// bareOperator returns an operator's name without its schema.
func bareOperator(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// operatorsNamed returns the operators with a name: in its schema if it is qualified, and otherwise along the search path,
// where the first for each pair of operand types wins.
func (ns *namespace) operatorsNamed(name string) []*function.Operator {
	return ns.operatorsExcept(name, nil)
}

// operatorsExcept is like operatorsNamed, but omits those for which skip returns true. skip may be nil.
func (ns *namespace) operatorsExcept(name string, skip func(*function.Operator) bool) []*function.Operator {
	path := ns.SearchPath
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		path = []types.OID{ns.FindSchema(name[strings.LastIndexByte(name[:i], '.')+1 : i])}
		name = name[i+1:]
	}
	own, users := ns.Functions.OperatorsNamed(name), ns.Functions.UsersOperators(name)
	if skip != nil {
		users = slices.DeleteFunc(slices.Clone(users), skip)
	}
	onPath := func(op *function.Operator) bool { return slices.Contains(path, op.Schema) }
	if !slices.ContainsFunc(users, onPath) && slices.Contains(path, types.PgCatalog) {
		return own
	}
	all := make([]*function.Operator, 0, len(own)+len(users))
	for _, schema := range path {
		if schema == ns.TempSchema && len(path) > 1 { // as functionsNamed
			continue
		}
		list := users
		if schema == types.PgCatalog {
			list = slices.Concat(own, users)
		}
		earlier := all // no two of one schema have the same operands
		for _, op := range list {
			if op.Schema == schema && !slices.ContainsFunc(earlier, func(o *function.Operator) bool { return o.Left == op.Left && o.Right == op.Right }) {
				all = append(all, op)
			}
		}
	}
	return all
}

// ResolveOperator chooses the operator for two operands; left is nil for a prefix
// operator.
func (rs *overloadResolver) ResolveOperator(name string, left, right *types.Type, location int32) (*function.Operator, error) {
	if rs.Internal && left != nil && left.BaseType().Like != nil && strings.HasPrefix(name, "pg_catalog.") {
		return rs.classOperator(bareOperator(name), left.BaseType())
	}
	if rs.guarded() {
		return rs.chooseTrustedOperator(name, left, right, location)
	}
	return rs.chooseOperator(rs.operatorsNamed(name), name, left, right, location)
}

// ownOperator returns the operator by which a type is sorted or grouped, regardless of the search path.
func (rs *overloadResolver) ownOperator(name string, t *types.Type, location int32) (*function.Operator, error) {
	if t.BaseType().Like != nil {
		return rs.classOperator(name, t.BaseType())
	}
	return rs.chooseOperator(rs.Functions.OperatorsNamed(name), name, t, t, location)
}

func (rs *overloadResolver) chooseOperator(all []*function.Operator, name string, left, right *types.Type, location int32) (*function.Operator, error) {
	// Look for an exact match, assuming that an unknown operand has the other's type.
	l, r := left, right
	if left != nil {
		if l == types.Unknown && r != types.Unknown {
			l = r
		} else if r == types.Unknown && l != types.Unknown {
			r = l
		}
	}
	exact := func(l, r *types.Type) *function.Operator {
		for _, op := range all {
			if op.Left == l && op.Right == r {
				return op
			}
		}
		return nil
	}
	if op := exact(l, r); op != nil {
		return op, nil
	}
	if left != nil && (l.Kind == types.Domain || r.Kind == types.Domain) && (left == types.Unknown || right == types.Unknown) {
		if op := exact(l.BaseType(), r.BaseType()); op != nil {
			return op, nil
		}
	}
	var list []candidate
	for i, op := range all {
		switch {
		case op.Right == nil || !rs.CanCoerce(right, op.Right, types.Implicit): // most candidates are rejected here, before any allocation
		case left == nil && op.Left == nil:
			list = append(list, candidate{args: []*types.Type{op.Right}, index: i})
		case left != nil && op.Left != nil && rs.CanCoerce(left, op.Left, types.Implicit):
			list = append(list, candidate{args: []*types.Type{op.Left, op.Right}, index: i})
		}
	}
	actual := []*types.Type{right}
	if left != nil {
		actual = []*types.Type{left, right}
	}
	fit := rs.fitting(list, actual)
	if len(fit) == 1 {
		return all[fit[0].index], nil
	}
	if len(fit) > 1 {
		if c := rs.best(fit, actual); c != nil {
			return all[c.index], nil
		}
		e := rs.Errorf(location, pgerr.AmbiguousFunction, "operator is not unique: %s", rs.operatorText(name, left, right))
		return nil, e.WithHint("Could not choose a best candidate operator. You might need to add explicit type casts.")
	}
	e := rs.Errorf(location, pgerr.UndefinedFunction, "operator does not exist: %s", rs.operatorText(name, left, right))
	if left == nil {
		return nil, e.WithHint("No operator matches the given name and argument type. You might need to add an explicit type cast.")
	}
	return nil, e.WithHint("No operator matches the given name and argument types. You might need to add explicit type casts.")
}

// LookupExactOperator finds the operator with exactly these operand types.
func (rs *overloadResolver) LookupExactOperator(parts []string, left, right *types.Type) (*function.Operator, error) {
	if len(parts) > 1 {
		if _, err := rs.UsableQualifierSchema(parts, -1); err != nil {
			return nil, err
		}
	}
	name := strings.Join(parts, ".")
	for _, op := range rs.operatorsNamed(name) {
		if op.Left == left && op.Right == right {
			return op, nil
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedFunction, "operator does not exist: %s", rs.operatorText(name, left, right))
}

func (rs *overloadResolver) operatorText(name string, left, right *types.Type) string {
	if left == nil {
		return name + " " + rs.FormatType(right)
	}
	return rs.FormatType(left) + " " + name + " " + rs.FormatType(right)
}

// operate builds the call of an operator; left is nil for a prefix operator.
func (b *Binder) operate(q *query, name string, fixed *function.Operator, left, right expr.Expr, location int32) (*expr.Call, error) {
	op := fixed
	if op == nil && b.stored && left != nil {
		op = b.impliedOperator(name, left, right)
	}
	if op == nil {
		var lt *types.Type
		if left != nil {
			lt = left.Type()
		}
		var err error
		if op, err = b.ResolveOperator(name, lt, right.Type(), location); err != nil {
			return nil, err
		}
	}
	if op.Func == nil {
		return nil, b.Errorf(location, pgerr.UndefinedFunction, "operator is only a shell: %s", name)
	}
	if op.Func.Impl == nil {
		var lt *types.Type
		if left != nil {
			lt = op.Left
		}
		return nil, b.At(pgerr.Unsupported("operator %s", b.operatorText(name, lt, op.Right)), location)
	}
	args := []expr.Expr{right}
	declared := []*types.Type{op.Right}
	if left != nil {
		args, declared = []expr.Expr{left, right}, []*types.Type{op.Left, op.Right}
	}
	actual := sliceutil.Map(args, expr.Expr.Type)
	want, result, err := b.unify(declared, actual, op.Result)
	if err != nil {
		return nil, err
	}
	for i := range args {
		if args[i], err = b.convert(args[i], want[i], -1, types.Implicit, location); err != nil {
			return nil, err
		}
	}
	call := &expr.Call{Typing: expr.Of(result), Func: op.Func, Args: args, Operator: op.OID, Form: expr.AsOperator}
	if err := b.collate(call, location); err != nil {
		return nil, err
	}
	b.noteCall(q, op.Func)
	return call, b.calls(op.Func)
}

// noteCall records the effects of a function call on the query, such as volatility.
func (rs *overloadResolver) noteCall(q *query, fn *function.Func) {
	if fn.Volatility == function.Volatile {
		for p := q; p != nil; p = p.parent {
			p.volatile = true
		}
	}
}
