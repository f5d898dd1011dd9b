package importer

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/onnx"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/ingest/format/bom"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

const (
	maxWidth   = 1 << 16 // of the features and of the scores
	expansion  = 12      // memory for each byte of a file
	valueBytes = 96      // memory for each value of a text format
)

// Parse detects the format of a model file, and returns the prepared model and the format's name.
func Parse(data []byte) (m *model.Model, format string, err error) {
	if len(data) > registry.MaxModelBytes {
		return nil, "", pgerr.Newf(pgerr.ProgramLimitExceeded, "the model file exceeds %d MB", registry.MaxModelBytes>>20)
	}
	if err := budget.Check(expansion * int64(len(data))); err != nil {
		return nil, "", err
	}
	switch text := bytes.TrimLeft(bom.Decode(data), " \t\r\n"); {
	case startsWith(text, "tree"):
		format = "lightgbm"
		m, err = parseLightGBM(string(text))
	case startsWith(text, "{"):
		format = "xgboost"
		m, err = parseXGBoost(text)
	case startsWith(data, "\x08"): // the field ir_version
		format = "onnx"
		m, err = onnx.Parse(data)
	default:
		err = errFormat(data)
	}
	if err != nil {
		return nil, "", err
	}
	if slices.ContainsFunc(m.Classes, invalidText) || slices.ContainsFunc(m.Inputs, func(in model.Input) bool { return invalidText(in.Name) }) {
		return nil, "", model.Invalid("the name of a feature or class is not valid UTF-8")
	}
	return m, format, m.Prepare()
}

// roomForValues covers a text of very short values, which takes more memory than its size suggests.
func roomForValues[T string | []byte](text T, separators string) error {
	var cost [256]int64
	for _, c := range separators {
		cost[c] = valueBytes
	}
	var total int64
	for i := range len(text) {
		total += cost[text[i]]
	}
	return budget.Check(total)
}

func invalidText(text string) bool { return !utf8.ValidString(text) || strings.ContainsRune(text, 0) }

func startsWith(data []byte, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return bytes.HasPrefix(data, []byte(prefix)) })
}

func errFormat(data []byte) error {
	const hint = "Use LightGBM's save_model, XGBoost's save_model with the suffix .json or .ubj, or skl2onnx."
	switch {
	case len(data) == 0:
		return model.Invalid("the file is empty or null")
	case startsWith(data, "\x80"):
		return pgerr.New(pgerr.FeatureNotSupported, "Python pickles are not supported").WithHint(hint)
	}
	return pgerr.Of(model.Invalid("unknown file format")).WithHint(hint)
}

// newModel returns a model of numbers without an estimator. A classifier's labels count from 0. names may be empty.
func newModel(features int, names []string, scores int, classifier bool) (*model.Model, error) {
	if features < 1 || features > maxWidth || scores < 1 || scores > maxWidth {
		return nil, model.Invalid("%d features and %d outputs, where each must be from 1 to %d", features, scores, maxWidth)
	}
	if len(names) > 0 && len(names) != features {
		return nil, model.Invalid("%d names for %d features", len(names), features)
	}
	m := &model.Model{Task: model.Regression, Inputs: make([]model.Input, features)}
	for i, name := range names {
		m.Inputs[i].Name = name
	}
	if classifier {
		m.Task = model.Classification
		for class := range max(scores, 2) {
			m.Classes = append(m.Classes, strconv.Itoa(class))
		}
	}
	return m, nil
}

func within[T any](i int32, list []T) bool { return i >= 0 && int(i) < len(list) }
