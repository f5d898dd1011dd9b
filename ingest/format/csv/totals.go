package csv

import (
	"math"
	"regexp"
	"slices"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

// TotalsOption says whether lines that look like totals are rows. Without it they are errors.
const TotalsOption = "totals"

var (
	totalLabel = regexp.MustCompile(`(?i)^ *((grand |sub-?)?total[es]?|sum|summe|gesamt(summe)?):? *$`)
	// nameLabel matches those of the labels that are also names and ordinary values.
	nameLabel = regexp.MustCompile(`(?i)^ *(total[es]?|sum|summe|gesamt) *$`)

	timestampStart = regexp.MustCompile(`^\d{4}-\d\d-\d\d`)
)

// totalsLength returns the length of the line that a text begins with if that looks like totals, and otherwise 0. at is its offset
// in the file. It is called for every record.
func (t *table) totalsLength(text []byte, at int64) int {
	i := 0
	for i < len(text) && (text[i] == t.delim || text[i] == t.quote || text[i] == ' ') {
		i++
	}
	if i+3 > len(text) || t.keepsTotals || t.width < 2 {
		return 0
	}
	switch [3]byte{text[i] | 0x20, text[i+1] | 0x20, text[i+2] | 0x20} {
	case [3]byte{'t', 'o', 't'}, [3]byte{'s', 'u', 'm'}, [3]byte{'s', 'u', 'b'}, [3]byte{'g', 'r', 'a'}, [3]byte{'g', 'e', 's'}:
		return t.parseTotals(text, at)
	}
	return 0
}

func (t *table) parseTotals(text []byte, at int64) int {
	for r := range t.records(text) {
		if totalsLabel(r) != nil {
			t.totalsOnce.Do(t.findTotals)
			if _, found := slices.BinarySearch(t.totals, at+int64(r.at)); found {
				return r.end
			}
		}
		break
	}
	return 0
}

// totalsLabel returns the first value of a record if that is a label such as Total and only figures follow, and otherwise nil.
func totalsLabel(r record) (label []byte) {
	figures := 0
	for _, v := range r.values {
		switch {
		case len(v.text) == 0:
		case label == nil && len(v.text) < 64 && totalLabel.Match(v.text):
			label = v.text
		case label != nil && digits.Match(v.text):
			figures++
		default:
			return nil
		}
	}
	if figures == 0 {
		return nil
	}
	return label
}

// findTotals reads the file for its lines of totals. One whose label could be a name must have the sum of a column, or be the last line
// and unlike the rows.
func (t *table) findTotals() {
	// All rows, and those since the last totals.
	all, section := newSummary(t.width), newSummary(t.width)
	last := int64(-1)
	err := t.lines.Scan(t.request.Interrupt, func(block []byte, at int64) (bool, error) {
		for r := range t.records(block) {
			if !slices.ContainsFunc(r.values, func(v sampled) bool { return len(v.text) > 0 }) {
				continue
			}
			values, label := r.values[:min(len(r.values), t.width)], totalsLabel(r)
			if last = -1; label != nil {
				if !nameLabel.Match(label) || all.hasSum(values, 1e-4) || section.hasSum(values, 1e-4) {
					t.totals = append(t.totals, at+int64(r.at))
					section = newSummary(t.width)
					continue
				}
				if all.hasSum(values, 5e-3) || all.isUnlike(values) { // the rows may have been rounded
					last = at + int64(r.at)
				}
			}
			all.add(values)
			section.add(values)
		}
		return true, nil
	})
	if last >= 0 && err == nil { // the reader of the rows reports the error
		t.totals = append(t.totals, last)
	}
}

// summary describes some rows.
type summary struct {
	rows    int
	columns []columnSummary
}

type columnSummary struct {
	sum      amount
	filled   int
	hasWords bool
}

func newSummary(width int) *summary { return &summary{columns: make([]columnSummary, width)} }

func (s *summary) add(values []sampled) {
	s.rows++
	for i, v := range values {
		if c := &s.columns[i]; len(v.text) > 0 {
			c.filled++
			c.hasWords = c.hasWords || !figure.Match(v.text) && !timestampStart.Match(v.text)
			for k, n := range amountOf(v.text) {
				c.sum[k] += n
			}
		}
	}
}

// hasSum reports whether a value is the sum of its column, apart from a relative error. The totals of one row have to repeat all its figures.
func (s *summary) hasSum(values []sampled, tolerance float64) (found bool) {
	for i, v := range values {
		own, sum := amountOf(v.text), s.columns[i].sum
		if s.rows == 1 && own != sum && own != (amount{}) {
			return false
		}
		for k, n := range own {
			found = found || math.Abs(n-sum[k]) < tolerance*math.Abs(n)
		}
	}
	return found
}

// isUnlike reports whether a line lacks a value that all rows have, or has its label in a column without words.
func (s *summary) isUnlike(values []sampled) bool {
	label := slices.IndexFunc(values, func(v sampled) bool { return len(v.text) > 0 })
	if s.rows == 0 || label < 0 {
		return false
	}
	for i, c := range s.columns {
		if c.filled == s.rows && (i >= len(values) || len(values[i].text) == 0) {
			return true
		}
	}
	return !s.columns[label].hasWords
}

// amount is a number as it reads with a decimal point, and with a decimal comma.
type amount [2]float64

// amountOf ignores units and separators of thousands.
func amountOf(text []byte) (a amount) {
	for k, point := range [2]byte{'.', ','} {
		n, scale, fraction := 0.0, 1.0, false
		for _, c := range text[:min(len(text), 64)] {
			switch {
			case c >= '0' && c <= '9':
				if n = 10*n + float64(c-'0'); fraction {
					scale *= 10
				}
			case c == point:
				fraction = true
			case c == '-' || c == '(':
				scale = -math.Abs(scale)
			}
		}
		a[k] = n / scale
	}
	return a
}

// skipTotals passes over the line at hand, or fails unless the option allows that.
func (r *rows) skipTotals(length int) error {
	t, start := r.t, r.at
	if !t.skipsTotals {
		return t.lines.Errorf(r.start+int64(start), pgerr.DataException, "it is ambiguous whether the line is a row, since it looks like totals").
			WithHint("Use %s => 'skip' or 'keep'.", TotalsOption)
	}
	if r.at += length; t.tracer == nil || !t.request.SkipHeaders {
		return nil
	}
	return t.tracer.Reject(start, r.at, format.Rejected{}, format.ErrNotData)
}
