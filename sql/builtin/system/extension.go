package system

import "datapunk/sql/function"

// Rows returns a result set for an extension's function. Each value is converted to its column's layout.
func Rows(c *function.Call, list [][]any) function.Rows { return rows(c, list) }
