package train

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/train/dataset"
	"datapunk/feature/ml/pgml/train/score"
	"datapunk/internal/pgerr"
)

const maxCandidates, maxFolds = 1000, 100

// search is what to try. Without folds it has one candidate.
type search struct {
	candidates []candidate
	folds      int
}

func (r *request) parseSearch() error {
	fixed, err := parseObject("hyperparams", r.version.Hyperparams)
	space, spaceErr := parseObject("search_params", r.version.SearchParams)
	args, argsErr := parseObject("search_args", r.version.SearchArgs)
	if err = cmp.Or(err, spaceErr, argsErr); err != nil {
		return err
	}
	p, method, folds, draws := &params{values: args}, r.version.Search, 5, math.MaxInt
	switch {
	case method != "" && method != "grid" && method != "random":
		return invalid("search must be grid or random")
	case method == "" && len(space) > 0:
		return invalid("search_params needs search")
	case method == "":
		folds = 0
	case method == "random":
		draws = p.integer("n_iter", 10, 1, maxCandidates)
	}
	r.search.folds = p.integer("cv", folds, 2, maxFolds)
	r.sampling.Seed = uint64(p.integer("random_state", int(r.sampling.Seed), 0, math.MaxUint32))
	choices, err := combinations(fixed, space, draws, r.sampling.Seed)
	if err = cmp.Or(p.close("search_args"), err); err != nil {
		return err
	}
	for _, hyperparams := range choices {
		c, err := newCandidate(r.project.Task, r.algorithm, hyperparams)
		if err != nil {
			return err
		}
		r.search.candidates = append(r.search.candidates, c)
	}
	return nil
}

// combinations returns the grid, or distinct draws from it if they are fewer. A searched value replaces a fixed one.
func combinations(fixed, space map[string]any, draws int, seed uint64) (list []map[string]any, err error) {
	names, size := slices.Sorted(maps.Keys(space)), 1
	for _, name := range names {
		values, _ := space[name].([]any)
		if len(values) == 0 {
			return nil, invalid("%q of search_params must be an array of values", name)
		}
		if size > math.MaxInt/len(values) || min(size*len(values), draws) > maxCandidates {
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "the search has more than %d candidates", maxCandidates)
		}
		size *= len(values)
	}
	random, drawn := rand.New(rand.NewPCG(seed, 0)), map[int]bool{}
	for len(drawn) < min(size, draws) {
		drawn[random.IntN(size)] = true
	}
	for _, index := range slices.Sorted(maps.Keys(drawn)) {
		choice := maps.Clone(fixed)
		for _, name := range slices.Backward(names) {
			values := space[name].([]any)
			choice[name], index = values[index%len(values)], index/len(values)
		}
		list = append(list, choice)
	}
	return list, nil
}

// crossValidate returns the candidate with the best mean score, and adds search_results to the metrics. Each fold fits its own
// preprocessing.
func (r *run) crossValidate(training dataset.Table, metrics score.Metrics) (best candidate, err error) {
	candidates, folds := r.search.candidates, r.search.folds
	if folds == 0 {
		return candidates[0], nil
	} else if folds > training.Rows {
		return best, invalid("cv must be at most %d, the number of training rows", training.Rows)
	}
	r.phase.Store("cross-validating")
	trials := make([][]score.Metrics, len(candidates))
	for fold := range folds {
		kept, held, err := training.Fold(r.env, fold, folds)
		if err != nil {
			return best, err
		}
		for n, c := range candidates {
			f, err := r.fit(c, kept, held)
			if err != nil {
				return best, err
			}
			trials[n] = append(trials[n], score.Metrics{"test_score": f.score, "fit_time": f.metrics["fit_time"], "score_time": f.metrics["score_time"]})
		}
	}
	series, winner := summarize(trials), 0
	var tried []map[string]any
	for n, c := range candidates {
		if tried = append(tried, c.hyperparams); series["mean_test_score"][n] > series["mean_test_score"][winner] {
			winner = n
		}
	}
	results := score.Metrics{"params": tried, "n_splits": folds, "best_index": winner}
	for name, values := range series {
		results[name] = values
	}
	metrics["search_results"] = results
	return candidates[winner], nil
}

// summarize turns the folds of each candidate into lists with the names of scikit-learn's cv_results_.
func summarize(trials [][]score.Metrics) map[string][]float64 {
	series := map[string][]float64{}
	add := func(name string, x float64) { series[name] = append(series[name], x) }
	for _, folds := range trials {
		for name := range folds[0] {
			var values []float64
			for n, fold := range folds {
				if values = append(values, fold[name].(float64)); name == "test_score" {
					add(fmt.Sprintf("split%d_test_score", n), values[n])
				}
			}
			mean, variance := learn.Moments(values)
			add("mean_"+name, mean)
			add("std_"+name, math.Sqrt(variance))
		}
	}
	return series
}
