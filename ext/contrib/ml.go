//go:build !no_ml

package contrib

import (
	_ "datapunk/feature/ml/mlflow" // each for its registration
	_ "datapunk/feature/ml/pgml"
)
