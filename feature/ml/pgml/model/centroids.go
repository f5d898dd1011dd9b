package model

import (
	"encoding/gob"
	"math"
)

func init() { gob.RegisterName("centroids", &Centroids{}) }

// Centroids assigns a row to the nearest of some points.
type Centroids struct {
	Centers Matrix
}

// Prepare implements Estimator.
func (c *Centroids) Prepare(features int) (int, error) {
	if c.Centers.Cols != features || len(c.Centers.Data) != features*c.Centers.Rows {
		return 0, Invalid("the centers do not have %d features", features)
	}
	return 1, nil
}

// Predict implements Estimator.
func (c *Centroids) Predict(x, out Matrix) error {
	for i := range x.Rows {
		least := math.Inf(1)
		out.Data[i] = math.NaN()
		for k := range c.Centers.Rows {
			center, distance := c.Centers.Row(k), 0.0
			for j, value := range x.Row(i) {
				distance += (value - center[j]) * (value - center[j])
			}
			if distance < least {
				least, out.Data[i] = distance, float64(k)
			}
		}
	}
	return nil
}
