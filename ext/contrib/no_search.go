//go:build no_search

package contrib

import "datapunk/internal/omitted"

func init() {
	omitted.Register("no_search", "pg_textsearch", "postgis", "vector")
}
