//go:build !no_search

package contrib

import (
	_ "datapunk/feature/search/pg_textsearch" // each for its registration
	_ "datapunk/feature/search/postgis"
	_ "datapunk/feature/search/vector"
)
