package dataset

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

const maxClasses = 1000

// Sampling chooses the test rows.
type Sampling struct {
	Method string  // random, stratified, first or last
	Size   float64 // a share below 1, or a number of rows
	Seed   uint64
}

// Split has the rows of each part in a pseudo-random order that depends only on their values, so any range is a sample.
type Split struct {
	Train, Test Table
	Hash        uint64 // of all values, in any order of rows
}

type keyedRow struct {
	key  uint64
	row  int32
	test bool
}

// Split consumes the reader.
func (r *Reader) Split(s Sampling) (split Split, err error) {
	t := Table{Rows: len(r.hashes)}
	if t.Rows < 2 || s.Size >= float64(t.Rows) {
		return split, invalid("too few rows to train and test: %d", t.Rows)
	}
	if err := r.env.Reserve(44 * t.Rows); err != nil {
		return split, err
	}
	order := r.shuffle(s.Seed)
	s.mark(order)
	if r.labelled {
		label := r.columns[len(r.columns)-1]
		if err := label.checkLabel(); err != nil {
			return split, err
		}
		if !label.Numeric() {
			if err := label.coverClasses(order, s.Method == "stratified"); err != nil {
				return split, err
			}
		}
	}
	positions, training := place(order)
	if err := r.env.Try(len(r.columns), func(n int) error { return r.columns[n].arrange(r.env, positions) }); err != nil {
		return split, err
	}
	t.Columns = sliceutil.Map(r.columns, func(c *columnReader) Column { return c.Column })
	if last := len(t.Columns) - 1; r.labelled {
		t.Columns, t.Y, t.Classes = t.Columns[:last], t.Columns[last].Values[0], t.Columns[last].sortClasses()
	}
	for _, hash := range r.hashes {
		split.Hash += hash
	}
	split.Train, split.Test = t.Slice(0, training), t.Slice(training, t.Rows)
	return split, nil
}

// shuffle orders the rows by a hash. Identical rows are numbered, so that they too are divided between the splits.
func (r *Reader) shuffle(seed uint64) []keyedRow {
	order := make([]keyedRow, len(r.hashes))
	for i, hash := range r.hashes {
		order[i] = keyedRow{key: mix(hash ^ mix(seed)), row: int32(i)}
	}
	byKey := func(a, b keyedRow) int { return cmp.Compare(a.key, b.key) }
	slices.SortFunc(order, byKey)
	for first, i := 0, 1; i < len(order); i++ {
		if order[i].key == order[first].key {
			order[i].key = mix(order[i].key + uint64(i-first))
		} else {
			first = i
		}
	}
	slices.SortFunc(order, byKey)
	return order
}

// mark applies a share as a fixed bound on the hash, so that other rows have no influence on a row's side.
func (s Sampling) mark(order []keyedRow) {
	tested := int(s.Size)
	if s.Size > 0 && s.Size < 1 {
		tested = int(math.Round(s.Size * float64(len(order))))
		if s.Method != "first" && s.Method != "last" {
			tested, _ = slices.BinarySearchFunc(order, s.Size*0x1p64, func(r keyedRow, bound float64) int { return cmp.Compare(float64(r.key), bound) })
		}
		tested = min(max(tested, 1), len(order)-1)
	}
	for i, r := range order {
		switch s.Method {
		case "first":
			order[i].test = int(r.row) < tested
		case "last":
			order[i].test = int(r.row) >= len(order)-tested
		default:
			order[i].test = i < tested
		}
	}
}

// place returns the position of each row, with the training rows first.
func place(order []keyedRow) (positions []int32, training int) {
	positions = make([]int32, len(order))
	for i, r := range order {
		if r.test {
			positions[r.row] = int32(len(order) - 1 - (i - training))
		} else {
			positions[r.row] = int32(training)
			training++
		}
	}
	return positions, training
}

func (c *columnReader) checkLabel() error {
	for _, chunk := range c.chunks {
		if slices.ContainsFunc(chunk.Data, math.IsNaN) {
			return pgerr.Newf(pgerr.NullValueNotAllowed, "label column %q has null or NaN values", c.Name).WithHint("Train on a view without those rows.")
		}
	}
	if len(c.Terms) > maxClasses {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "label column %q has more than %d classes", c.Name, maxClasses).WithHint("Is the task regression?")
	}
	return nil
}

// coverClasses requires two classes among the training rows. If stratified, it first gives them a row of each class they lack.
func (c *columnReader) coverClasses(order []keyedRow, stratified bool) error {
	labels, trained, classes := make([]float64, 0, len(order)), make([]bool, len(c.Terms)), 0
	for _, chunk := range c.chunks {
		labels = append(labels, chunk.Data...)
	}
	for i := len(order) - 1; i >= 0 && classes < len(trained); i-- { // sampled test rows come last
		if k := int(labels[order[i].row]); !trained[k] && (stratified || !order[i].test) {
			trained[k], order[i].test = true, false
			classes++
		}
	}
	if classes < 2 {
		return invalid("label column %q has only one class in the training rows", c.Name)
	}
	return nil
}

// sortClasses renumbers the values by the order of the terms, with numbers in numeric order, and returns the terms.
func (c *Column) sortClasses() []string {
	if c.Numeric() {
		return nil
	}
	number := func(text string) float64 { x, _ := strconv.ParseFloat(text, 64); return x }
	classes := slices.SortedFunc(slices.Values(c.Terms), func(a, b string) int { return cmp.Or(cmp.Compare(number(a), number(b)), cmp.Compare(a, b)) })
	codes := make([]float64, len(classes))
	for k, term := range c.Terms {
		codes[k] = float64(slices.Index(classes, term))
	}
	for i, code := range c.Values[0] {
		c.Values[0][i] = codes[int(code)]
	}
	return classes
}
