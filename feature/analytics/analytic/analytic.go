// Package analytic provides the extension timescaledb_toolkit (an independent implementation of its documented SQL interface,
// with ClickHouse's funnels added), and the built-in functions datapunk.forecast and datapunk.anomalies.
//
// Each function is declared once, with its signature and its kernel (library.go). All are immutable, and no aggregate depends on
// the order of its rows. The mathematics is in the packages sketch and series.
package analytic

import (
	"embed"
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/feature/analytics/analytic/sketch"
	"datapunk/types"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	forms := map[string]*types.Form{"hyperloglog": form[sketch.HyperLogLog](), "uddsketch": form[sketch.UDDSketch](),
		"statssummary1d": form[sketch.Stats](), "statssummary2d": form[sketch.Regression](), "countersummary": form[sketch.Counter](),
		"timeweightsummary": form[sketch.TimeWeight](), "candlestick": form[sketch.Candlestick](), "timevector_tstz_f64": form[sketch.Timevector]()}
	declareTypes := func(l *library) {
		for _, name := range slices.Sorted(maps.Keys(forms)) {
			l.baseType(name)
		}
	}
	register(ext.Extension{Name: "timescaledb_toolkit", Files: files, Types: forms},
		version("1.0"), declareTypes, declareDistinct, declarePercentiles,
		declareStats, declareCandlesticks, declareCounters, declareTimeWeights, declareDownsampling, declareFunnels,
		version("1.1"), declareMissing)
	ext.Register(ext.Extension{Name: "datapunk_forecast", BuiltinFunctions: seriesFunctions()})
}
