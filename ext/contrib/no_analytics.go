//go:build no_analytics

package contrib

import "datapunk/internal/omitted"

func init() {
	omitted.Register("no_analytics", "age", "timescaledb")
}
