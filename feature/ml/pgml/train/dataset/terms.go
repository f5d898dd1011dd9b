package dataset

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/fmath"
)

// maxTerms is the most one-hot categories, and the default size of a vocabulary.
const maxTerms = 1000

// fitTerms fits the encoding of a Category or Text, and returns its features.
func (t Table) fitTerms(e *learn.Env, c *Column, in *model.Input) (features [][]float64, err error) {
	if err := e.Reserve(256*len(c.Terms) + 8*t.Rows); err != nil {
		return nil, err
	}
	counts, encoding := c.counts(), c.Rule.Encode.Name
	if encoding == "" && t.Y != nil && len(t.Classes) <= 2 {
		encoding = "target"
	}
	switch encoding {
	case "target":
		if t.Y == nil {
			return nil, invalid("the target encoding of column %q needs a label", c.Name)
		}
		return [][]float64{t.fitTarget(c, in)}, nil
	case "tfidf":
		err = t.fitVocabulary(e, counts, in, cmp.Or(c.Rule.Encode.MaxFeatures, maxTerms))
	case "ordinal":
		err = fitOrdinal(counts, c.Rule.Encode.Order, in)
	case "native", "none":
		delete(counts, model.NullTerm)
		err = fitOrdinal(counts, slices.Sorted(maps.Keys(counts)), in)
	default:
		in.Terms = mostFrequent(counts, maxTerms)
	}
	if err = cmp.Or(err, e.Reserve(8*t.Rows*in.Features())); err != nil {
		return nil, err
	}
	in.Prepare()
	for range in.Features() {
		features = append(features, make([]float64, t.Rows))
	}
	return features, e.Blocks(t.Rows, func(_, from, to int) {
		row := make([]float64, len(features))
		for i := from; i < to; i++ {
			in.EncodeText(c.term(c.Values[0][i]), row)
			for j, x := range row {
				if x != 0 {
					features[j][i] = x
				}
			}
		}
	})
}

func mostFrequent(counts map[string]int, limit int) []string {
	type entry struct {
		term  string
		count int
	}
	entries := make([]entry, 0, len(counts))
	for term, count := range counts {
		entries = append(entries, entry{term, count})
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(b.count-a.count, strings.Compare(a.term, b.term)) })
	terms := make([]string, min(limit, len(entries)))
	for i := range terms {
		terms[i] = entries[i].term
	}
	return terms
}

// fitOrdinal numbers the categories from 1, and null as 0.
func fitOrdinal(counts map[string]int, order []string, in *model.Input) error {
	in.Terms = append([]string{model.NullTerm}, order...)
	for i, term := range in.Terms {
		in.Codes = append(in.Codes, float64(i))
		delete(counts, term)
	}
	if len(counts) > 0 {
		return invalid("the ordinal encoding of column %q lacks %.100q", in.Name, mostFrequent(counts, 1)[0])
	}
	return nil
}

// fitTarget encodes a category by its mean label. Training rows get the mean of the other folds, since that of a rare category
// would give their own label away.
func (t Table) fitTarget(c *Column, in *model.Input) []float64 {
	const folds = 5
	type tally struct{ sum, rows [folds + 1]float64 } // without each fold, and of all
	tallies := map[string]*tally{}
	for i, code := range c.Values[0] {
		of := tallies[c.term(code)]
		if of == nil {
			of = new(tally)
			tallies[c.term(code)] = of
		}
		for k := range of.sum {
			if k != i%folds {
				of.sum[k], of.rows[k] = of.sum[k]+t.Y[i], of.rows[k]+1
			}
		}
	}
	in.Terms = slices.Sorted(maps.Keys(tallies))
	for _, term := range in.Terms {
		in.Codes = append(in.Codes, tallies[term].sum[folds]/tallies[term].rows[folds])
	}
	encoded := make([]float64, t.Rows)
	for i, code := range c.Values[0] {
		of := tallies[c.term(code)]
		encoded[i] = of.sum[i%folds] / of.rows[i%folds] // without rows it is missing, like an unknown category
	}
	return encoded
}

// fitVocabulary keeps the words that most rows have, with their smoothed inverse document frequencies.
func (t Table) fitVocabulary(e *learn.Env, documents map[string]int, in *model.Input, limit int) error {
	frequencies := map[string]int{}
	for text, copies := range documents {
		if err := cmp.Or(e.Context.Err(), e.Reserve(16*len(text))); err != nil {
			return err
		}
		for _, word := range slices.Compact(slices.Sorted(model.Tokens(text))) {
			frequencies[word] += copies
		}
	}
	if len(frequencies) == 0 {
		return invalid("column %q has no words in the training rows", in.Name)
	}
	in.Terms = mostFrequent(frequencies, limit)
	for _, word := range in.Terms {
		in.Codes = append(in.Codes, 1+fmath.Log(float64(1+t.Rows)/float64(1+frequencies[word])))
	}
	return nil
}
