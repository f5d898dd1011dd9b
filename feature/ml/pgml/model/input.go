package model

import (
	"iter"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Kind says how a column becomes features.
type Kind uint8

// The kinds of inputs.
const (
	Number   Kind = iota // a number, or a boolean as 0 or 1
	Array                // Width numbers
	Category             // the text of any value: one feature from Codes, or one-hot without them
	Text                 // TF-IDF with the weights in Codes, normalized to length 1
)

// Input is a column that a model reads, with the preprocessing that was fitted to it.
type Input struct {
	Name  string // empty if the model knows only positions
	Kind  Kind
	Width int
	// Terms are the categories, or the vocabulary.
	Terms []string
	Codes []float64
	// Each of these is nil, or has a value for each feature. Fill replaces a missing value, and then x becomes (x - Offset) / Scale.
	Fill, Offset, Scale []float64

	index map[string]int
}

// Prepare has to be called once before the input is used.
func (in *Input) Prepare() {
	if in.Terms != nil {
		in.index = make(map[string]int, len(in.Terms))
	}
	for i, term := range in.Terms {
		in.index[term] = i
	}
}

// Features returns the number of features that the input yields.
func (in *Input) Features() int {
	switch {
	case in.Kind == Array:
		return in.Width
	case in.Kind == Text || in.Kind == Category && in.Codes == nil:
		return len(in.Terms)
	}
	return 1
}

// EncodeNumbers imputes and scales the raw values of a Number or an Array in place.
func (in *Input) EncodeNumbers(x []float64) {
	for i, fill := range in.Fill {
		if math.IsNaN(x[i]) {
			x[i] = fill
		}
	}
	for i, scale := range in.Scale {
		x[i] = (x[i] - in.Offset[i]) / scale
	}
}

// NullTerm stands for null. No value of type text can equal it.
const NullTerm = "\x00"

// EncodeText writes the features of a Category or a Text. An unknown category is missing, or all zeros if it is one-hot.
func (in *Input) EncodeText(text string, out []float64) {
	clear(out)
	if in.Kind == Text {
		in.weighTerms(text, out)
	} else if i, known := in.index[text]; known && in.Codes == nil {
		out[i] = 1
	} else if known {
		out[0] = in.Codes[i]
	} else if in.Codes != nil {
		out[0] = math.NaN()
	}
	in.EncodeNumbers(out)
}

func (in *Input) weighTerms(text string, out []float64) {
	for token := range Tokens(text) {
		if i, known := in.index[token]; known {
			out[i] += in.Codes[i]
		}
	}
	var squares float64
	for _, x := range out {
		squares += x * x
	}
	if norm := math.Sqrt(squares); norm > 0 {
		for i := range out {
			out[i] /= norm
		}
	}
}

// Tokens yields the words of at least two characters, in lower case.
func Tokens(text string) iter.Seq[string] {
	separates := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !unicode.IsMark(r) && r != '_'
	}
	return func(yield func(string) bool) {
		for word := range strings.FieldsFuncSeq(strings.ToLower(text), separates) {
			if utf8.RuneCountInString(word) > 1 && !yield(word) {
				return
			}
		}
	}
}
