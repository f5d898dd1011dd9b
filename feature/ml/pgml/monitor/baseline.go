package monitor

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/budget"
	"datapunk/internal/sliceutil"
)

const maxBaselineRows, maxCategories = 10_000, 50

// trainedInput is an element of the baseline in pgml.snapshots.analysis.
type trainedInput struct {
	Missing         float64
	MissingElements []float64 `json:"missing_elements"`
	Quantiles       [][]float64
	Frequencies     map[string]float64
}

// featureNames has a name for each scalar input and each element of an array.
func featureNames(m *model.Model) (names []string) {
	for i, in := range m.Inputs {
		if in.Kind != model.Array {
			names = append(names, cmp.Or(in.Name, fmt.Sprintf("[%d]", i+1)))
			continue
		}
		for k := range in.Width {
			names = append(names, fmt.Sprintf("%s[%d]", in.Name, k+1))
		}
	}
	return names
}

// trainingBaseline returns nil for an imported model.
func trainingBaseline(s ext.Session, id int64, m *model.Model) (all []*histogram, err error) {
	rows, err := s.System(`SELECT analysis -> 'baseline', (analysis -> 'train_rows')::float8
		FROM pgml.models m JOIN pgml.snapshots s ON s.id = snapshot_id WHERE m.id = $1`, id)
	var inputs []trainedInput
	if len(rows) == 0 || json.Unmarshal([]byte(rows[0].Text(0)), &inputs) != nil || len(inputs) != len(m.Inputs) {
		return nil, err
	}
	for i, in := range inputs {
		first := len(all)
		if kind := m.Inputs[i].Kind; kind == model.Category || kind == model.Text {
			all = append(all, categoricalHistogram(in.Frequencies, 1-in.Missing))
		}
		for _, quantiles := range in.Quantiles {
			all = append(all, numericHistogram(quantiles))
		}
		for k, h := range all[first:] {
			h.expectedMissing, h.baseRows = in.Missing, rows[0][1].(float64)
			if k < len(in.MissingElements) {
				h.expectedMissing = in.MissingElements[k]
			}
		}
	}
	return all, nil
}

// loggedBaseline summarizes the oldest predictions from before a span. It returns nil if there are too few.
func loggedBaseline(l modelLog, span any) (all []*histogram, err error) {
	var memory budget.Growth
	columns := make([][]any, l.width)
	err = l.scan(fmt.Sprint("created_at < statement_timestamp() - $3 ORDER BY id LIMIT ", maxBaselineRows), span, func(values []any) error {
		for i, v := range values {
			columns[i] = append(columns[i], v)
		}
		return memory.Add(48 * len(values))
	})
	if err != nil || len(columns[0]) < minPredictions {
		return nil, err
	}
	return sliceutil.Map(columns, summarize), nil
}

func summarize(values []any) (h *histogram) {
	var numbers, quantiles []float64
	counts, rows, missing := map[string]float64{}, float64(len(values)), 0.0
	for _, value := range values {
		switch v := value.(type) {
		case float64:
			numbers = append(numbers, v)
		case string:
			counts[v]++
		case nil:
			missing++
		}
	}
	if slices.Sort(numbers); len(numbers) == 0 {
		h = categoricalHistogram(counts, rows-missing)
	} else {
		for p := range 101 {
			quantiles = append(quantiles, numbers[p*(len(numbers)-1)/100])
		}
		h = numericHistogram(quantiles)
	}
	h.expectedMissing, h.baseRows = missing/rows, rows
	return h
}

// byFrequency returns the most frequent categories.
func byFrequency(f map[string]float64) []string {
	sorted := slices.SortedFunc(maps.Keys(f), func(a, b string) int { return cmp.Or(cmp.Compare(f[b], f[a]), cmp.Compare(a, b)) })
	return sorted[:min(len(sorted), maxCategories)]
}
