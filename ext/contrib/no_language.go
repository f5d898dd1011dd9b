//go:build no_language

package contrib

import "datapunk/internal/omitted"

func init() {
	omitted.Register("no_language", "pg_tle", "plv8", "wasm")
}
