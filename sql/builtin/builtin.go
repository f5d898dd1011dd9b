// Package builtin collects the kernels of all built-in functions from its subpackages.
//
// It lets server/node import one package instead of one for each family of functions.
package builtin

import (
	"datapunk/sql/builtin/agg"
	"datapunk/sql/builtin/array"
	"datapunk/sql/builtin/bit"
	"datapunk/sql/builtin/datetime"
	"datapunk/sql/builtin/extension"
	"datapunk/sql/builtin/fulltext"
	"datapunk/sql/builtin/geometry"
	"datapunk/sql/builtin/json"
	"datapunk/sql/builtin/markup"
	"datapunk/sql/builtin/math"
	"datapunk/sql/builtin/network"
	"datapunk/sql/builtin/order"
	"datapunk/sql/builtin/ranges"
	"datapunk/sql/builtin/system"
	"datapunk/sql/builtin/table"
	"datapunk/sql/builtin/text"
	"datapunk/sql/builtin/window"
	"datapunk/sql/function"
)

// Tables lists every table of kernels, for function.New.
func Tables() []function.Table {
	own := []function.Table{agg.Table(), array.Table(), bit.Table(), datetime.Table(), extension.Table(), fulltext.Table(), geometry.Table(), json.Table(), markup.Table(), math.Table(), network.Table(), ranges.Table(), system.Table(), table.Table(), text.Table(), window.Table()}
	return append(own, order.Table(own...))
}
