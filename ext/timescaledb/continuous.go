package timescaledb

import (
	"datapunk/ext"
	"datapunk/internal/pgerr"
)

// refreshAggregate is refresh_continuous_aggregate. It applies all pending changes, and so covers any window.
func refreshAggregate(s ext.Session, args ext.Row) (any, error) {
	if args.Bool(3) {
		return nil, pgerr.Unsupported("a forced refresh").WithHint("REFRESH MATERIALIZED VIEW recomputes all buckets from the remaining chunks.")
	}
	return s.Run(ext.Query{SQL: "SELECT pg_datapunk.catch_up($1::pg_catalog.regclass)", Args: args[:1]})
}
