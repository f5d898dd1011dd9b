package function

import (
	"datapunk/catalog"
	"datapunk/types"
	"datapunk/types/vector"
)

// Expansion is a call in FROM that Impl.Expand may replace.
type Expansion struct {
	Catalog catalog.Snapshot
	// Args are the values of the constant arguments, and nil for the others.
	Args []*vector.Vector
	// Columns are those of the column definition list. The query has to return their types.
	Columns []types.Field
}
