package pgml

import (
	_ "embed" // for the script

	"datapunk/feature/ml/pgml/registry"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

//go:embed unsupported.sql
var unsupportedScript string

// unsupported declares the functions of PostgresML that are missing, so that a call says so.
var unsupported = registry.Part{Script: unsupportedScript, Functions: function.Table{"unsupported": function.Row(refuse)}}

func refuse(c *function.Call, _ []*vector.Vector, _ int, _ *vector.Vector) error {
	return pgerr.Unsupported("function pgml.%s", c.Func.Name)
}
