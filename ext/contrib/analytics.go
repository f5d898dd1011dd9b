//go:build !no_analytics

package contrib

import (
	_ "datapunk/ext/age" // each for its registration
	_ "datapunk/ext/graph"
	_ "datapunk/ext/timescaledb"
)
