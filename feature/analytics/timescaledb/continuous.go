package timescaledb

import (
	"encoding/json"

	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// warnOfWindow warns if the configuration of a refresh policy has a start, since TimescaleDB would leave older buckets unchanged.
func warnOfWindow(s ext.Session, config string) {
	var settings map[string]any
	if json.Unmarshal([]byte(config), &settings) != nil || settings["start_offset"] == nil {
		return
	}
	warning := pgerr.New(pgerr.Warning, "start_offset does not protect older buckets: DELETE, UPDATE and TRUNCATE change the continuous aggregate at any age")
	warning.Severity = "WARNING"
	s.Notice(warning.WithHint("To remove old rows and keep their buckets, use drop_chunks or add_retention_policy."))
}

// refreshAggregate is refresh_continuous_aggregate. It applies all pending changes, and so covers any window.
func refreshAggregate(s ext.Session, args ext.Row) (any, error) {
	if args.Bool(3) {
		return nil, pgerr.Unsupported("a forced refresh").WithHint("REFRESH MATERIALIZED VIEW recomputes all buckets.")
	}
	return s.Run(ext.Query{SQL: "SELECT pg_datapunk.catch_up($1::pg_catalog.regclass)", Args: args[:1]})
}
