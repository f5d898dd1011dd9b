//go:build !no_language

package contrib

import (
	_ "datapunk/feature/language/pg_tle" // each for its registration
	_ "datapunk/feature/language/plv8"
	_ "datapunk/feature/language/wasm"
)
