//go:build !no_ml

package contrib

import (
	_ "datapunk/ext/mlflow" // each for its registration
	_ "datapunk/ext/pgml"
)
