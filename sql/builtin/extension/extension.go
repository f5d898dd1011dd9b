// Package extension has the kernels of uuid-ossp, the one extension without a script.
package extension

import "datapunk/sql/function"

// Table lists them by pg_proc.prosrc.
func Table() function.Table {
	t := function.Table{}
	uuids(t)
	return t
}
