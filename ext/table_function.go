package ext

import "datapunk/ingest/format"

// TableFunction is a function in FROM whose columns depend on its arguments. It is not in the catalog, and a user's function
// or relation of the same name takes precedence.
type TableFunction struct {
	// MinArgs and MaxArgs bound the number of its arguments, which are positional. One that takes none is written like a table.
	MinArgs, MaxArgs int
	// Open is called when a query is bound, to learn the columns, and again for each scan. It has to check privileges.
	Open func(s Session, args Row) (format.Table, error)
}

// FindTableFunction returns the table function of a name, or nil.
func FindTableFunction(name string) *TableFunction {
	for _, e := range inOrder {
		if e.TableFunctions == nil {
			continue
		}
		if f := e.TableFunctions(name); f != nil {
			return f
		}
	}
	return nil
}
