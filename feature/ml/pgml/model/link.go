package model

import (
	"slices"

	"datapunk/internal/fmath"
)

// Link turns the scores of an estimator into its outputs.
type Link uint8

// The inverse link functions.
const (
	Identity Link = iota
	Logistic      // one score becomes the probabilities of two classes
	Softmax
	Exponential
	Sigmoid // of each score on its own
)

// Outputs returns the number of outputs for a number of scores.
func (l Link) Outputs(scores int) (int, error) {
	switch {
	case scores == 0 || l == Logistic && scores > 1:
		return 0, Invalid("%d scores", scores)
	case l == Logistic:
		return 2, nil
	}
	return scores, nil
}

// Apply converts a row of outputs that begins with the scores.
func (l Link) Apply(row []float64) {
	switch l {
	case Logistic:
		p := 1 / (1 + fmath.Exp(-row[0]))
		row[0], row[1] = 1-p, p
	case Exponential:
		for i, score := range row {
			row[i] = fmath.Exp(score)
		}
	case Sigmoid:
		for i, score := range row {
			row[i] = 1 / (1 + fmath.Exp(-score))
		}
	case Softmax:
		top, sum := slices.Max(row), 0.0
		for i, score := range row {
			row[i] = fmath.Exp(score - top)
			sum += row[i]
		}
		for i := range row {
			row[i] /= sum
		}
	}
}
