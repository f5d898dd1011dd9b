package importer

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/fmath"
	"datapunk/internal/pgerr"
)

// xgbLearner is what prediction needs of XGBoost's model schema.
type xgbLearner struct {
	Attributes map[string]string
	Names      []string   `json:"feature_names"`
	Booster    xgbBooster `json:"gradient_booster"`
	Objective  struct{ Name string }
	Parameters struct {
		BaseScore string `json:"base_score"`
		Classes   int    `json:"num_class,string"`
		Features  int    `json:"num_feature,string"`
		Targets   int    `json:"num_target,string"`
	} `json:"learner_model_param"`
}

type xgbBooster struct {
	Name        string
	Model       xgbModel
	Dart        struct{ Model xgbModel } `json:"gbtree"`
	TreeWeights []float32                `json:"weight_drop"`
}

type xgbModel struct {
	Trees      []json.RawMessage
	Scores     []int     `json:"tree_info"`
	Iterations []int32   `json:"iteration_indptr"`
	Weights    []float32 // of gblinear

}

type xgbTree struct {
	Left          []int32   `json:"left_children"`
	Right         []int32   `json:"right_children"`
	Features      []int32   `json:"split_indices"`
	Values        []float32 `json:"split_conditions"`
	DefaultLeft   []xgbFlag `json:"default_left"`
	Categories    []float64
	CategoryNodes []int32 `json:"categories_nodes"`
	CategorySizes []int   `json:"categories_sizes"`
	Parameters    struct {
		LeafSize int `json:"size_leaf_vector,string"`
	} `json:"tree_param"`
}

// xgbFlag is a number, or a boolean in older files.
type xgbFlag bool

func (f *xgbFlag) UnmarshalJSON(text []byte) error {
	value, err := strconv.ParseBool(string(text))
	*f = xgbFlag(value)
	return err
}

func parseXGBoost(data []byte) (*model.Model, error) {
	text, err := standardJSON(data)
	if err == nil {
		err = roomForValues(text, ",")
	}
	if err != nil {
		return nil, err
	}
	var file struct{ Learner *xgbLearner }
	if err := json.Unmarshal(text, &file); err != nil {
		return nil, model.Invalid("XGBoost JSON: %v", err)
	}
	l := file.Learner
	if l == nil {
		return nil, pgerr.Of(model.Invalid(`the JSON has no "learner"`)).WithHint("Use save_model, not dump_model.")
	}
	scores := max(l.Parameters.Classes, l.Parameters.Targets, 1)
	link, err := xgbLink(l.Objective.Name, scores)
	if err != nil {
		return nil, err
	}
	m, err := newModel(l.Parameters.Features, l.Names, scores, link == model.Logistic || link == model.Softmax)
	if err != nil {
		return nil, err
	}
	bias, err := xgbBias(l.Parameters.BaseScore, link, scores)
	if err != nil {
		return nil, err
	}
	switch l.Booster.Name {
	case "gbtree":
		m.Estimator, err = l.forest(l.Booster.Model, bias, link)
	case "dart":
		m.Estimator, err = l.forest(l.Booster.Dart.Model, bias, link)
	case "gblinear":
		m.Estimator, err = xgbLinear(m.Inputs, l.Booster.Model.Weights, bias, link)
	default:
		err = pgerr.Unsupported("XGBoost booster %.60q", l.Booster.Name)
	}
	return m, err
}

func xgbLink(objective string, scores int) (model.Link, error) {
	switch objective {
	case "reg:squarederror", "reg:linear", "reg:squaredlogerror", "reg:pseudohubererror", "reg:absoluteerror", "reg:quantileerror",
		"binary:logitraw", "rank:pairwise", "rank:ndcg", "rank:map":
		return model.Identity, nil
	case "count:poisson", "reg:gamma", "reg:tweedie", "survival:cox", "survival:aft":
		return model.Exponential, nil
	case "multi:softprob", "multi:softmax":
		return model.Softmax, nil
	case "binary:logistic", "reg:logistic":
		if objective == "binary:logistic" && scores == 1 {
			return model.Logistic, nil
		}
		return model.Sigmoid, nil
	}
	return 0, pgerr.Unsupported("XGBoost objective %.60q", objective)
}

// xgbBias converts base_score, a number or a list on the scale of the outputs, to scores.
func xgbBias(baseScore string, link model.Link, scores int) ([]float64, error) {
	words, bias := strings.Split(strings.Trim(baseScore, "[]"), ","), make([]float64, scores)
	for i := range bias {
		x, err := strconv.ParseFloat(words[i%len(words)], 32)
		switch link {
		case model.Logistic, model.Sigmoid:
			x = fmath.Log(x / (1 - x))
		case model.Exponential:
			x = fmath.Log(x)
		}
		if bias[i] = x; err != nil || math.IsNaN(x) || len(words) != 1 && len(words) != scores {
			return nil, model.Invalid("XGBoost's base_score is %.60q", baseScore)
		}
	}
	return bias, nil
}

// xgbLinear also makes missing inputs count as zero. The weights have a row for each feature, and then one of intercepts.
func xgbLinear(inputs []model.Input, weights []float32, bias []float64, link model.Link) (*model.Linear, error) {
	if len(weights) != (len(inputs)+1)*len(bias) {
		return nil, model.Invalid("%d weights for %d features and %d outputs", len(weights), len(inputs), len(bias))
	}
	l := &model.Linear{Weights: model.NewMatrix(len(bias), len(inputs)), Bias: bias, Link: link}
	for i, w := range weights {
		if feature, score := i/len(bias), i%len(bias); feature < len(inputs) {
			l.Weights.Row(score)[feature], inputs[feature].Fill = float64(w), []float64{0}
		} else {
			bias[score] += float64(w)
		}
	}
	return l, nil
}

func (l *xgbLearner) forest(source xgbModel, bias []float64, link model.Link) (*model.Forest, error) {
	trees, weights := source.Trees, l.Booster.TreeWeights
	if len(trees) == 0 || len(source.Scores) != len(trees) || len(weights) > 0 && len(weights) != len(trees) {
		return nil, model.Invalid("XGBoost's trees are missing, or do not match tree_info or weight_drop")
	}
	// After early stopping, the scikit-learn interface predicts with the best iteration, and a Booster with all.
	if best, err := strconv.Atoi(l.Attributes["best_iteration"]); err == nil && l.Attributes["scikit_learn"] != "" {
		limit, _ := strconv.Atoi(l.Attributes["best_ntree_limit"]) // counts parallel trees
		if next := int32(best + 1); within(next, source.Iterations) && within(source.Iterations[next], trees) {
			trees = trees[:source.Iterations[next]]
		} else if end := int32(cmp.Or(limit, best+1) * len(bias)); source.Iterations == nil && within(end, trees) { // before XGBoost 2
			trees = trees[:end]
		}
	}
	forest := &model.Forest{Bias: bias, Link: link, Float32: true}
	for i, text := range trees {
		weight := float32(1)
		if len(weights) > 0 {
			weight = weights[i]
		}
		tree, err := parseXGBTree(text, weight)
		if err != nil {
			return nil, pgerr.Of(err).WithDetail("This is in tree %d.", i)
		}
		tree.Score = source.Scores[i]
		forest.Trees = append(forest.Trees, tree)
	}
	return forest, nil
}

func parseXGBTree(text []byte, weight float32) (model.Tree, error) {
	var t xgbTree
	if err := json.Unmarshal(text, &t); err != nil {
		return model.Tree{}, model.Invalid("XGBoost JSON: %v", err)
	}
	if t.Parameters.LeafSize > 1 {
		return model.Tree{}, pgerr.Unsupported("XGBoost's multi_output_tree")
	}
	sets, rest := map[int32][]float64{}, t.Categories
	for i, id := range t.CategoryNodes {
		if i >= len(t.CategorySizes) || t.CategorySizes[i] < 0 || t.CategorySizes[i] > len(rest) {
			return model.Tree{}, model.Invalid("XGBoost's categories do not match categories_sizes")
		}
		sets[id], rest = rest[:t.CategorySizes[i]], rest[t.CategorySizes[i]:]
		slices.Sort(sets[id])
	}
	nodes := min(len(t.Left), len(t.Right), len(t.Features), len(t.Values), len(t.DefaultLeft))
	return model.BuildTree(0, func(id int32) (n model.Node, ok bool) {
		if id < 0 || int(id) >= nodes {
			return n, false
		} else if t.Left[id] == -1 {
			return model.Node{Leaf: []float64{float64(t.Values[id] * weight)}}, true
		}
		// XGBoost sends smaller values to the left, and listed categories to the right.
		n.Split = model.Split{Feature: t.Features[id], Left: t.Left[id], Right: t.Right[id], MissingLeft: bool(t.DefaultLeft[id]),
			Threshold: math.Nextafter(float64(t.Values[id]), math.Inf(-1))}
		if n.Categories = sets[id]; n.Categories != nil {
			n.Mirror()
		}
		return n, true
	})
}
