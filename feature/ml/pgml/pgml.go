// Package pgml is machine learning with the SQL interface of PostgresML. It assembles the extension from its subpackages.
package pgml

import (
	"context"
	"embed"
	"maps"

	"datapunk/ext"
	"datapunk/feature/internal/mergehook"
	"datapunk/feature/ml/pgml/importer"
	"datapunk/feature/ml/pgml/llm"
	"datapunk/feature/ml/pgml/monitor"
	"datapunk/feature/ml/pgml/predict"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/feature/ml/pgml/train"
	"datapunk/sql/function"
)

//go:embed *.control pgml--*.sql
var scripts embed.FS

// parts are in the order of their scripts.
var parts = []registry.Part{
	registry.SQL,
	train.SQL,
	llm.SQL,
	predict.SQL,
	monitor.SQL,
	importer.SQL,
	unsupported,
}

func init() {
	e := ext.Extension{Name: registry.Extension, Files: scripts, Kinds: objectKinds, Health: health, Start: registry.Start, Functions: function.Table{}, Expand: appendScripts}
	for _, p := range parts {
		maps.Copy(e.Functions, p.Functions)
		e.Settings, e.Metrics = append(e.Settings, p.Settings...), append(e.Metrics, p.Metrics...)
	}
	e.Jobs = listJobs
	mergehook.Register(llm.MergeHook)
	ext.Register(e)
}

func appendScripts(script string) string {
	for _, p := range parts {
		script += p.Script
	}
	return script
}

func listJobs(ctx context.Context, h ext.Host, database string) (all []ext.Job, err error) {
	for _, p := range parts {
		if p.Jobs == nil {
			continue
		}
		jobs, err := p.Jobs(ctx, h, database)
		if err != nil {
			return nil, err
		}
		all = append(all, jobs...)
	}
	return all, nil
}
