package dataset

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
)

// Rule is the preprocessing that a user asks for. What is empty has its default.
type Rule struct {
	Encode        Encoding
	Impute, Scale string
}

// Encoding says how values become numbers.
type Encoding struct {
	Name        string
	Order       []string // for ordinal
	MaxFeatures int      // for tfidf
}

// UnmarshalJSON reads a name, {"ordinal": [...]} or {"tfidf": {"max_features": n}}.
func (e *Encoding) UnmarshalJSON(data []byte) error {
	if json.Unmarshal(data, &e.Name) == nil && slices.Contains([]string{"none", "native", "target", "one_hot", "tfidf"}, e.Name) {
		return nil
	}
	var object struct {
		Ordinal []string
		TFIDF   struct {
			MaxFeatures uint16 `json:"max_features"`
		}
	}
	if decodeStrictly(data, &object) != nil || (len(object.Ordinal) > 0) == (object.TFIDF.MaxFeatures > 0) {
		return errors.New(`encode must be none, native, target, one_hot, tfidf, {"ordinal": ["a", ...]} or {"tfidf": {"max_features": n}}`)
	}
	*e = Encoding{"ordinal", object.Ordinal, int(object.TFIDF.MaxFeatures)}
	if e.MaxFeatures > 0 {
		e.Name = "tfidf"
	}
	return nil
}

func decodeStrictly(data []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	return decoder.Decode(into)
}

// ParseRules reads a JSON object with a rule for each of some columns.
func ParseRules(text string) (rules map[string]Rule, err error) {
	var mismatch *json.UnmarshalTypeError
	if err := decodeStrictly([]byte(text), &rules); errors.As(err, &mismatch) {
		return nil, invalid(`preprocess must have the form {"column": {"encode": ..., "impute": "...", "scale": "..."}}`)
	} else if err != nil {
		return nil, invalid("invalid preprocess: %v", err)
	}
	for name, r := range rules {
		switch {
		case !slices.Contains([]string{"", "error", "mean", "median", "mode", "min", "max", "zero"}, r.Impute):
			return nil, invalid("impute of column %q must be error, mean, median, mode, min, max or zero", name)
		case !slices.Contains([]string{"", "preserve", "standard", "min_max", "max_abs", "robust"}, r.Scale):
			return nil, invalid("scale of column %q must be preserve, standard, min_max, max_abs or robust", name)
		}
	}
	return rules, nil
}
