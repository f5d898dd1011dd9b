package introspect

import (
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

// FastPathQuery returns the query that calls a function by its number, as the protocol's FunctionCall does, and the types of its
// parameters.
func (n Inspector) FastPathQuery(oid types.OID) (sql string, params []types.OID, err error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return "", nil, err
	}
	f := n.env.Functions(snapshot).Func(oid)
	if f == nil {
		return "", nil, pgerr.Newf(pgerr.UndefinedFunction, "function with OID %d does not exist", oid)
	}
	if f.Kind != function.Scalar || f.ReturnsSet {
		return "", nil, pgerr.Newf(pgerr.InvalidParameterValue, "cannot call function \"%s\" via fastpath interface", f.Name)
	}
	args := make([]string, len(f.Args))
	for i, t := range f.Args {
		args[i], params = "$"+strconv.Itoa(i+1), append(params, t.OID)
	}
	if f.Variadic != nil {
		args[len(args)-1] = "VARIADIC " + args[len(args)-1]
	}
	name := format.QuoteIdent(f.Name)
	if schema := snapshot.Schema(f.Schema); schema != nil {
		name = format.QuoteIdent(schema.Name) + "." + name
	}
	return "SELECT " + name + "(" + strings.Join(args, ", ") + ")", params, nil
}
