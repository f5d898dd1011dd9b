//go:build !no_search

package contrib

import (
	_ "datapunk/ext/pg_textsearch" // each for its registration
	_ "datapunk/ext/postgis"
	_ "datapunk/ext/vector"
)
