package importer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// section is the header or a tree of a LightGBM file: lines of key=value. err is the first error in reading it.
type section struct {
	values map[string]string
	err    error
}

func readSection(text string) *section {
	s := &section{values: map[string]string{}}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		s.values[key] = value
	}
	return s
}

// numbers returns a list that has to have a length.
func (s *section) numbers(key string, length int) (list []float64) {
	for word := range strings.FieldsSeq(s.values[key]) {
		x, err := strconv.ParseFloat(word, 64)
		if s.err == nil && (err != nil || math.IsNaN(x)) {
			s.err = model.Invalid("LightGBM's %s contains %.40q", key, word)
		}
		list = append(list, x)
	}
	if s.err == nil && len(list) != length {
		s.err = model.Invalid("LightGBM's %s has %d values instead of %d", key, len(list), length)
	}
	return list
}

func (s *section) count(key string) int {
	if list := s.numbers(key, 1); s.err == nil {
		return int(list[0])
	}
	return 0
}

func parseLightGBM(text string) (*model.Model, error) {
	if err := roomForValues(text, ", \t\r\n"); err != nil {
		return nil, err
	}
	body, trailer, complete := strings.Cut(strings.ReplaceAll(text, "\r", "\n"), "\nend of trees")
	if !complete {
		return nil, model.Invalid(`the LightGBM file is truncated: it lacks the line "end of trees"`)
	}
	parts := strings.Split(body, "\nTree=")
	header, trees := readSection(parts[0]), parts[1:]
	features, scores := header.count("max_feature_idx")+1, header.count("num_tree_per_iteration")
	if header.values["tree_sizes"] != "" {
		header.numbers("tree_sizes", len(trees))
	}
	link, scale, err := lightGBMObjective(header.values["objective"])
	if err = cmp.Or(header.err, err); err != nil {
		return nil, err
	}
	names := strings.Split(header.values["feature_names"], " ")
	if names[0] == "Column_0" {
		names = nil
	}
	m, err := newModel(features, names, scores, link == model.Logistic || scores > 1 && link != model.Identity)
	if err != nil {
		return nil, err
	}
	if len(trees) == 0 || len(trees)%scores != 0 {
		return nil, model.Invalid("%d trees for %d outputs", len(trees), scores)
	}
	if _, averaged := header.values["average_output"]; averaged {
		scale /= float64(len(trees) / scores)
	}
	forest := &model.Forest{Trees: make([]model.Tree, len(trees)), Bias: make([]float64, scores), Link: link}
	var memory budget.Growth
	for i, text := range trees {
		if forest.Trees[i], err = readSection(text).tree(scale, &memory); err != nil {
			return nil, pgerr.Of(err).WithDetail("This is in tree %d.", i)
		}
		forest.Trees[i].Score = i % scores
	}
	m.Estimator = forest
	return m, setPandasCategories(m, trailer)
}

// lightGBMObjective returns the link and the factor of the scores. A custom objective is not in the file, and yields raw scores.
func lightGBMObjective(line string) (link model.Link, scale float64, err error) {
	name, options, _ := strings.Cut(line, " ")
	scale = 1
	if _, factor, found := strings.Cut(options, "sigmoid:"); found {
		if scale, err = strconv.ParseFloat(factor, 64); err != nil {
			return 0, 0, model.Invalid("LightGBM's objective is %.60q", line)
		}
	}
	switch name {
	case "", "custom", "regression", "regression_l1", "huber", "fair", "quantile", "mape", "lambdarank", "rank_xendcg":
		if options == "" {
			return model.Identity, scale, nil
		}
	case "poisson", "gamma", "tweedie":
		return model.Exponential, scale, nil
	case "binary":
		return model.Logistic, scale, nil
	case "multiclass":
		return model.Softmax, scale, nil
	case "multiclassova", "cross_entropy":
		return model.Sigmoid, scale, nil
	}
	return 0, 0, pgerr.Unsupported("LightGBM objective %.60q", line)
}

// The bits of decision_type.
const (
	categorical = 1 << iota
	defaultLeft
	missingZero
	missingNaN
)

func (s *section) tree(scale float64, memory *budget.Growth) (model.Tree, error) {
	if s.values["is_linear"] == "1" {
		return model.Tree{}, pgerr.Unsupported("LightGBM's linear_tree")
	}
	splits := s.count("num_leaves") - 1
	features, thresholds, decisions := s.numbers("split_feature", splits), s.numbers("threshold", splits), s.numbers("decision_type", splits)
	left, right, leaves := s.numbers("left_child", splits), s.numbers("right_child", splits), s.numbers("leaf_value", splits+1)
	sets := s.categorySets(memory)
	if s.err != nil {
		return model.Tree{}, s.err
	}
	root := int32(0)
	if splits == 0 {
		root = ^0
	}
	return model.BuildTree(root, func(id int32) (n model.Node, ok bool) {
		if within(^id, leaves) {
			return model.Node{Leaf: []float64{leaves[^id] * scale}}, true
		} else if !within(id, features) {
			return n, false
		}
		n.Split = model.Split{Feature: int32(features[id]), Left: int32(left[id]), Right: int32(right[id]), Threshold: thresholds[id]}
		switch decision := int(decisions[id]); {
		case decision&categorical != 0:
			if set := int32(n.Threshold); within(set, sets) {
				n.Categories, sets[set] = sets[set], nil // each belongs to one split
			}
			return n, n.Categories != nil
		case decision&(missingZero|missingNaN) != 0:
			n.MissingLeft, n.ZeroMissing = decision&defaultLeft != 0, decision&missingZero != 0
		default: // training saw no missing value, so one counts as zero
			n.MissingLeft = n.Threshold >= 0
		}
		return n, true
	})
}

// categorySets decodes the bitmaps of a tree's categorical splits.
func (s *section) categorySets(memory *budget.Growth) (sets [][]float64) {
	count := s.count("num_cat")
	if count <= 0 {
		return nil
	}
	bounds := s.numbers("cat_boundaries", count+1)
	if s.err != nil {
		return nil
	}
	words := s.numbers("cat_threshold", int(bounds[count]))
	for i := 0; i < count && s.err == nil; i++ {
		if bounds[i] < 0 || bounds[i] > bounds[i+1] || bounds[i+1] > bounds[count] {
			s.err = model.Invalid("LightGBM's cat_boundaries are out of order")
			break
		}
		set, bitmap := []float64{}, words[int(bounds[i]):int(bounds[i+1])]
		for bit := 0; bit < 32*len(bitmap) && s.err == nil; bit++ {
			if uint32(bitmap[bit/32])>>(bit%32)&1 != 0 {
				set, s.err = append(set, float64(bit)), memory.Add(16)
			}
		}
		sets = append(sets, set)
	}
	return sets
}

// setPandasCategories makes the model take the values of a DataFrame's category columns rather than their codes.
func setPandasCategories(m *model.Model, trailer string) error {
	_, encoded, found := strings.Cut(trailer, "\npandas_categorical:")
	var columns [][]any
	decoder := json.NewDecoder(strings.NewReader(encoded))
	decoder.UseNumber()
	if err := decoder.Decode(&columns); found && err != nil {
		return model.Invalid("LightGBM's pandas_categorical: %v", err)
	}
	_, list, _ := strings.Cut(trailer, "\n[categorical_feature: ")
	list, _, _ = strings.Cut(list, "]")
	positions := strings.Split(list, ",")
	for i, values := range columns {
		position, err := strconv.ParseInt(positions[min(i, len(positions)-1)], 10, 32)
		if err != nil || len(positions) != len(columns) || !within(int32(position), m.Inputs) || len(values) == 0 {
			return pgerr.Unsupported("a LightGBM model whose pandas category columns differ from categorical_feature")
		}
		in := &m.Inputs[position]
		in.Kind = model.Category
		for code, value := range values {
			if number, ok := value.(json.Number); ok {
				value = strings.TrimSuffix(number.String(), ".0")
			}
			in.Terms, in.Codes = append(in.Terms, fmt.Sprint(value)), append(in.Codes, float64(code))
		}
	}
	return nil
}
