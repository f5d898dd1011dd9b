//go:build !no_ml && !no_app

package contrib

import _ "datapunk/feature/ml/featurestore" // it is served by the data API
