//go:build !no_language

package contrib

import (
	_ "datapunk/ext/pg_tle" // each for its registration
	_ "datapunk/ext/plv8"
	_ "datapunk/ext/wasm"
)
