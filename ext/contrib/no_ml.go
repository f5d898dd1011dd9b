//go:build no_ml

package contrib

import "datapunk/internal/omitted"

func init() {
	omitted.Register("no_ml", "mlflow", "pgml")
}
