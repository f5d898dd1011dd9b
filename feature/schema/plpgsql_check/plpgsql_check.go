// Package plpgsqlcheck is the extension plpgsql_check: the SQL interface of the static analysis in the subpackage analyzer.
package plpgsqlcheck

import (
	"embed"
	"maps"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/ext/engine/dryrun"
	"datapunk/feature/schema/plpgsql_check/analyzer"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

//go:embed plpgsql_check.control *.sql
var files embed.FS

func init() {
	ext.Register(ext.Extension{Name: "plpgsql_check", Files: files, Symbol: symbol,
		Settings: []ext.Setting{
			unsupportedSetting("profiler", "off", "false", "no", "0"),
			unsupportedSetting("tracer", "off", "false", "no", "0"),
			unsupportedSetting("mode", "by_function"),
		}})
}

// unsupportedSetting accepts only the spellings of its default.
func unsupportedSetting(name string, spellings ...string) ext.Setting {
	name = "plpgsql_check." + name
	return ext.Setting{Name: name, Kind: "string", Default: spellings[0], About: "Only the default is supported.", Check: func(value string) error {
		if slices.Contains(spellings, strings.ToLower(value)) {
			return nil
		}
		return pgerr.Unsupported(name + " = " + value)
	}}
}

func symbol(name string) *function.Impl {
	profiler := func(ext.Session, ext.Row) (any, error) {
		return nil, pgerr.Unsupported("the profiler of plpgsql_check")
	}
	switch name = strings.TrimSuffix(name, "_name"); {
	case name == "plpgsql_check_function":
		return reporting(formatted)
	case name == "plpgsql_check_function_tb":
		return reporting(tabular)
	case name == "plpgsql_show_dependency_tb":
		return reporting(dependencies)
	case name == "plpgsql_check_pragma": // only the analysis reads its arguments
		return new(ext.Function(func(ext.Session, ext.Row) (any, error) { return 1, nil }))
	case !strings.HasPrefix(name, "plpgsql_profiler_") && !strings.HasPrefix(name, "plpgsql_coverage_"):
		return nil
	case strings.HasSuffix(name, "_tb"):
		return new(ext.SetFunction(func(s ext.Session, args ext.Row) ([]ext.Row, error) {
			_, err := profiler(s, args)
			return nil, err
		}))
	}
	return new(ext.Function(profiler))
}

// reporting returns a kernel that analyzes a routine and presents the report.
func reporting(present func(*request, *analyzer.Report) []ext.Row) *function.Impl {
	return &function.Impl{Set: func(call *function.Call, args []*vector.Vector) (function.Rows, error) {
		return ext.SetFunction(func(s ext.Session, values ext.Row) ([]ext.Row, error) {
			r, err := newRequest(s, call.Func.ArgNames, values)
			if err != nil {
				return nil, err
			}
			run, err := dryrun.Open(s)
			if err != nil {
				return nil, err
			}
			defer run.Close()
			report, err := analyzer.Analyze(s.Context(), run, r.routine, r.options)
			if err != nil {
				return nil, err
			}
			for _, notice := range report.Notices {
				s.Notice(notice)
			}
			return present(r, report), nil
		}).Set(call, args)
	}}
}

func dependencies(_ *request, report *analyzer.Report) (rows []ext.Row) {
	for _, oid := range slices.Sorted(maps.Keys(report.Dependencies)) {
		d := report.Dependencies[oid]
		rows = append(rows, ext.Row{d.Kind, oid, d.Schema, d.Name, ext.NullIf(d.Parameters, "")})
	}
	return rows
}
