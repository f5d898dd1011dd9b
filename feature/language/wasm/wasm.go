// Package wasm runs plugins in WebAssembly, and provides LANGUAGE wasm (docs/guide/plugins.md).
//
// A plugin is stored in the catalog (plugin.go). A node checks (binary.go) and compiles (engine.go) it on first use. Each session
// has its own instances for each role (instance.go), which reach the server only through the imports in imports.go.
package wasm

import (
	"embed"

	"datapunk/ext"
	"datapunk/ext/language"
	"datapunk/types"
)

//go:embed *.control *.sql
var files embed.FS

const (
	extension = "wasm"
	cacheSize = "wasm.cache_size"
)

func init() {
	language.Register(extension, handler{})
	name := ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "the plugin"}
	ext.Register(ext.Extension{
		Name: extension, Files: files,
		Start: func(h ext.Host) (any, error) { return newEngine(h), nil },
		Settings: []ext.Setting{{Name: cacheSize, Kind: "integer", Default: "32", Max: 4096, Context: "sighup",
			About: "Sets how many megabytes of WebAssembly modules a node keeps compiled."}},
		BuiltinFunctions: []ext.BuiltinFunction{
			{OID: 15204, Name: "install_plugin", Comment: "Installs or replaces a WebAssembly plugin.", Impl: ext.Function(install),
				Parameters: []ext.Parameter{name,
					{Name: "module", Type: types.Builtin(types.OIDBytea), Required: true, Comment: "the contents of a .wasm file"},
					{Name: "memory_limit", Type: types.Text, Comment: "per instance; 64MB by default"},
					{Name: "time_limit", Type: types.IntervalType, Comment: "per call; 10 seconds by default"},
					{Name: "directories", Type: types.TextArray, Comment: "directories whose files it may read"},
					{Name: "hosts", Type: types.TextArray, Comment: "hosts that it may call by HTTP"},
					{Name: "replace", Type: types.BoolType, Comment: "whether to replace a plugin of that name"}}},
			{OID: 15205, Name: "drop_plugin", Comment: "Removes a plugin that no function uses.", Impl: ext.Function(drop), Parameters: []ext.Parameter{name}},
		},
		Views: []ext.View{{OID: 15200, Name: "plugins", Comment: "The WebAssembly plugins of this database.", Grantee: ext.ReadAllStats, Rows: pluginRows,
			Columns: []ext.Column{
				{Name: "name", Type: types.Text, Comment: "the plugin"},
				{Name: "sha256", Type: types.Text, Comment: "digest of the module"},
				{Name: "size", Type: types.Int8, Comment: "bytes of the module"},
				{Name: "memory_limit", Type: types.Int8, Comment: "bytes per instance"},
				{Name: "time_limit", Type: types.IntervalType, Comment: "per call"},
				{Name: "directories", Type: types.TextArray, Comment: "directories whose files it may read"},
				{Name: "hosts", Type: types.TextArray, Comment: "hosts that it may call"},
				{Name: "functions", Type: types.Int8, Comment: "number of routines that use it"}}}},
		Metrics: []ext.MetricSet{{Name: "datapunk_plugin", Rows: metricRows, Metrics: []ext.Metric{
			ext.Counter.Named("calls_total", "Calls of WebAssembly functions."),
			ext.Counter.Named("failures_total", "Calls that failed."),
			ext.Counter.Named("compilations_total", "Modules compiled."),
			ext.Gauge.Named("instances", "Instances that sessions hold."),
			ext.Gauge.Named("memory_bytes", "Linear memory of all instances."),
			ext.Gauge.Named("cache_bytes", "Size of the modules that are kept compiled.")}}},
	})
}

func metricRows(s ext.Session) ([]ext.Row, error) {
	e, err := engineOf(s)
	if err != nil {
		return nil, err
	}
	return []ext.Row{{e.calls.Load(), e.failures.Load(), e.compilations.Load(), e.instances.Load(), e.memory.Load(), e.cached.Load()}}, nil
}
