package expr

import (
	"datapunk/sql/function"
	"datapunk/types"
)

// Masked is the function of a Call that wraps the mask of a column. It returns its first argument, and replaces that argument's
// errors by one that names only the second, a constant. It is in no catalog: the evaluator implements it.
var Masked = &function.Func{Name: "masked", Schema: types.PgCatalog, Kind: function.Scalar, Volatility: function.Immutable, Parallel: 's',
	Args: []*types.Type{types.Unknown, types.Text}, Return: types.Unknown, Impl: &function.Impl{}}
