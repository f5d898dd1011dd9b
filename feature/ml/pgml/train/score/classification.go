package score

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/fmath"
)

// Classification compares the probabilities of a model's labels with y, which has positions in classes. Of two classes the second
// is the positive one; with more, precision, recall and F1 are macro averages.
func Classification(y []float64, classes, labels []string, probabilities model.Matrix) Metrics {
	classOf, outputOf := positions(labels, classes), positions(classes, labels)
	actual, predicted, hits := make([]float64, len(classes)), make([]float64, len(classes)), make([]float64, len(classes))
	var loss float64
	for i := range y {
		row, k, p := probabilities.Row(i), int(y[i]), 0.0
		guess := classOf[floats.MaxIdx(row)]
		if actual[k]++; guess >= 0 {
			predicted[guess]++
		}
		if guess == k {
			hits[k]++
		}
		if outputOf[k] >= 0 {
			p = row[outputOf[k]]
		}
		loss -= fmath.Log(max(p, 1e-15))
	}
	var precision, recall, f1, averaged float64
	for k := range classes {
		if actual[k]+predicted[k] > 0 && (k > 0 || len(classes) > 2) {
			precision, recall = precision+ratio(hits[k], predicted[k]), recall+ratio(hits[k], actual[k])
			f1, averaged = f1+2*hits[k]/(actual[k]+predicted[k]), averaged+1
		}
	}
	n, correct := float64(len(y)), floats.Sum(hits)
	m := Metrics{"precision": ratio(precision, averaged), "recall": ratio(recall, averaged), "f1": ratio(f1, averaged), "accuracy": correct / n, "log_loss": loss / n,
		"mcc": ratio(correct*n-floats.Dot(actual, predicted), math.Sqrt((n*n-floats.Dot(actual, actual))*(n*n-floats.Dot(predicted, predicted))))}
	if len(classes) == 2 && slices.Min(actual) > 0 && outputOf[1] >= 0 && !math.IsNaN(loss) {
		var byClass [2][]float64
		for i, k := range y {
			byClass[int(k)] = append(byClass[int(k)], probabilities.Row(i)[outputOf[1]])
		}
		m["roc_auc"], m["roc_curve"] = roc(byClass[0], byClass[1])
	}
	return m
}

// positions takes false and true for 0 and 1, which imported models call them.
func positions(of, in []string) (list []int) {
	synonyms := map[string]string{"false": "0", "true": "1", "0": "false", "1": "true"}
	for _, label := range of {
		at := slices.Index(in, label)
		if synonym, ok := synonyms[label]; ok && at < 0 {
			at = slices.Index(in, synonym)
		}
		list = append(list, at)
	}
	return list
}

// roc returns the exact area, and points that are evenly spaced along the curve.
func roc(negatives, positives []float64) (area float64, curve [][2]float64) {
	const segments = 100
	slices.Sort(negatives)
	slices.Sort(positives)
	progress := func(p [2]float64) int { return int((p[0] + p[1]) * segments / 2) }
	var last [2]float64
	curve = append(curve, last)
	for n, p := len(negatives), len(positives); n+p > 0; {
		var threshold float64
		if p == 0 || n > 0 && negatives[n-1] > positives[p-1] {
			threshold = negatives[n-1]
		} else {
			threshold = positives[p-1]
		}
		for n > 0 && !(negatives[n-1] < threshold) {
			n--
		}
		for p > 0 && !(positives[p-1] < threshold) {
			p--
		}
		point := [2]float64{1 - float64(n)/float64(len(negatives)), 1 - float64(p)/float64(len(positives))}
		if progress(point) > progress(last) {
			curve = append(curve, point)
		}
		area, last = area+(point[0]-last[0])*(point[1]+last[1])/2, point
	}
	return area, curve
}
