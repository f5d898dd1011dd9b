// Package plv8 provides LANGUAGE plv8: JavaScript with plv8's interface, run by goja (docs/guide/plv8.md).
//
// A session has one realm, a JavaScript runtime with its globals, for each role. goja throws exceptions as panics, so code that
// touches JavaScript values runs within realm.protect, and never within a callback of the executor.
package plv8

import (
	"embed"
	"sync/atomic"

	"datapunk/ext"
	"datapunk/ext/language"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var files embed.FS

const (
	extension   = "plv8"
	version     = "3.2.2"
	startProc   = "plv8.start_proc"
	memoryLimit = "plv8.memory_limit"
)

// counters are a node's metrics.
type counters struct{ calls, failures atomic.Int64 }

func init() {
	language.Register(extension, handler{})
	ext.Register(ext.Extension{
		Name: extension, Files: files,
		Start: func(ext.Host) (any, error) { return &counters{}, nil },
		Functions: function.Table{
			"plv8_reset": ext.Function(func(s ext.Session, _ ext.Row) (any, error) {
				delete(realmsOf(s), s.User().OID)
				return nil, nil
			}),
			"plv8_info": ext.Function(func(ext.Session, ext.Row) (any, error) { return nil, pgerr.Unsupported("plv8_info") }),
		},
		Settings: []ext.Setting{
			{Name: startProc, Kind: "string", Context: "superuser", About: "Names a JavaScript function that initializes the globals of a session."},
			{Name: memoryLimit, Kind: "integer", Default: "1024", Min: 16, Max: 1 << 20, Context: "superuser",
				About: "Sets by how many megabytes the node's heap may grow during a JavaScript call."},
		},
		Metrics: []ext.MetricSet{{Name: "datapunk_plv8", Rows: metricRows, Metrics: []ext.Metric{
			ext.Counter.Named("calls_total", "Calls of JavaScript routines."),
			ext.Counter.Named("failures_total", "Calls that failed.")}}},
	})
}

func countersOf(s ext.Session) (*counters, error) {
	state, err := s.Host().State(extension)
	c, _ := state.(*counters)
	return c, err
}

func metricRows(s ext.Session) ([]ext.Row, error) {
	c, err := countersOf(s)
	if err != nil {
		return nil, err
	}
	return []ext.Row{{c.calls.Load(), c.failures.Load()}}, nil
}
