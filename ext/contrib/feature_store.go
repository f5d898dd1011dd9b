//go:build !no_ml && !no_app

package contrib

import _ "datapunk/ext/feature" // it is served by the data API
