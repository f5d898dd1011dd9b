package plan

import (
	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/logical"
)

// ForeignScan reads a foreign table through its wrapper.
type ForeignScan struct {
	Base
	Table *desc.Relation
	Alias string
	// Of is the parent that the query names, if Table is a partition or an inheritance child.
	Of *logical.TableRef
	// Numbers are the column numbers of Out. One more output is a row mark, which is null: foreign rows are not locked.
	Numbers []int16
	Filter  []expr.Expr
	// Pushed are the conditions of Filter that the wrapper receives, with indexes into fdw.Table.Columns.
	Pushed []Told
	// Explain returns the wrapper's lines for EXPLAIN. It may be nil.
	Explain func(costs bool) []fdw.Property
}

// Inputs returns nil.
func (*ForeignScan) Inputs() []Node { return nil }
