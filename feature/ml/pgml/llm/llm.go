// Package llm gets embeddings and completions from OpenAI-compatible servers, and keeps columns of embeddings current.
package llm

import (
	_ "embed" // for the script

	"datapunk/ext"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/sql/function"
)

const (
	cacheSetting  = "pgml.llm_cache_size"
	budgetSetting = "pgml.daily_token_budget"
)

//go:embed llm.sql
var script string

// SQL is this package's part of the extension.
var SQL = registry.Part{
	Script: script,
	Jobs:   listJobs,
	Functions: function.Table{
		"openai_validator":  ext.Validator(spec.Validate),
		"embed":             batched(embeddings),
		"embed_array":       ext.SetFunction(embedArray),
		"complete":          batched(completions),
		"transform":         ext.Function(transform),
		"create_embedding":  ext.Function(createEmbedding),
		"drop_embedding":    onColumn(dropEmbedding),
		"pause_embedding":   onColumn(pause),
		"resume_embedding":  onColumn(resume),
		"list_embeddings":   ext.SetFunction(listEmbeddings),
		"embedding_trigger": ext.Trigger(clearEmbedding),
	},
	Settings: []ext.Setting{
		{Name: cacheSetting, Kind: "integer", Default: "32768", Unit: "kB", Max: 1<<31 - 1, Context: "sighup",
			About: "Sets the memory for cached embeddings and completions."},
		{Name: budgetSetting, Kind: "integer", Default: "-1", Min: -1, Max: 1<<31 - 1, Context: "sighup",
			About: "Sets the tokens per day of a role without a row in pgml.token_budgets.", More: "-1 means no limit."},
	},
	Metrics: []ext.MetricSet{
		{Name: "datapunk_llm", Rows: nodeMetrics, Metrics: []ext.Metric{
			ext.Counter.Named("requests_total", "Requests to model servers, retries included."),
			ext.Counter.Named("failed_requests_total", "Requests that got an error or no response."),
			ext.Counter.Named("tokens_total", "Tokens charged to budgets."),
			ext.Counter.Named("cache_hits_total", "Texts answered from the cache.")}},
		{Name: "datapunk_embedding", PerDatabase: true, Rows: columnMetrics, Metrics: []ext.Metric{
			ext.Gauge.Named("failing_columns", "Embedding columns whose job cannot proceed."),
			ext.Gauge.Named("failed_rows", "Rows that could not be embedded or stored.")}},
	},
}

func nodeMetrics(s ext.Session) ([]ext.Row, error) {
	c := registry.State[counters](s.Host())
	return []ext.Row{{c.requests.Load(), c.failures.Load(), c.tokens.Load(), c.hits.Load()}}, nil
}

func columnMetrics(s ext.Session) ([]ext.Row, error) {
	if installed, err := ext.Installed(s, registry.Extension); !installed {
		return nil, err
	}
	return s.System("SELECT count(error), (SELECT count(*) FROM pgml.embedding_errors) FROM pgml.embedding_jobs")
}
