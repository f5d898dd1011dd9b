//go:build !no_analytics

package contrib

import (
	_ "datapunk/feature/analytics/age" // each for its registration
	_ "datapunk/feature/analytics/graph"
	_ "datapunk/feature/analytics/timescaledb"
)
