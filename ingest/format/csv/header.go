package csv

import (
	"bytes"
	"regexp"
	"slices"

	"datapunk/ingest/format"
	"datapunk/ingest/format/guess"
)

// evidence is how much speaks for a record being the header.
type evidence int

const (
	noHeader     evidence = iota
	likelyHeader          // it could be a row of text, but looks like names
	sureHeader            // it does not fit the types below it, or has the names that the query asks for
)

// headRows is from how many records the header is inferred.
const headRows = 1000

// headerEvidence rates the first record of a list.
func (t *table) headerEvidence(list []record) evidence {
	first, matches := list[0].values, t.requestedNames(list[0])
	if matches > 0 && matches == len(t.request.Columns) {
		return sureHeader
	}
	below := slices.Repeat([]guess.Kinds{guess.Any}, len(first))
	for _, r := range list[1:] {
		t.narrow(below, r)
	}
	names, irregular, nullWord, seen := list[0].filled() > 0, false, false, map[string]bool{}
	for c, v := range first {
		name, kinds, typed := string(bytes.TrimSpace(v.text)), guess.Of(v.text, t.point), below[c] != guess.Any && below[c] != 0
		null := t.null(v.text, v.quoting != bare)
		if typed && name != "" && guess.MeansNull([]byte(name)) { // other columns decide; NA may also be a name
			nullWord = true
			continue
		}
		if typed && !null && kinds&below[c] == 0 && (name != "" || c == 0) {
			return sureHeader
		}
		index := c == 0 && name == "" // pandas and R leave the row labels without a name
		names = names && kinds == 0 && (!typed || index) && !isFigure(list, c)
		irregular = irregular || name == "" || seen[name]
		seen[name] = true
	}
	if !names || nullWord && matches == 0 || irregular && matches == 0 && (t.request.Columns != nil && !t.request.Partial || recurs(list)) {
		return noHeader
	}
	return likelyHeader
}

var figure, digits = regexp.MustCompile(`^[-+]?\p{Sc}?\d[-\d.,/: ]*\p{Sc}?$`), regexp.MustCompile(`\d+`)

// isFigure reports whether a column starts with two numbers or dates of one shape, such as 1,5 or 31.01.2024, which are read as text.
func isFigure(list []record, c int) bool {
	shape := func(r record) string {
		return string(digits.ReplaceAll(bytes.TrimLeft(r.values[c].text, "-+"), []byte("0")))
	}
	const longest = 40
	if len(list) == 1 { // as a header it would leave no row
		return figure.Match(list[0].values[c].text)
	}
	return c < len(list[1].values) && max(len(list[0].values[c].text), len(list[1].values[c].text)) <= longest &&
		figure.Match(list[0].values[c].text) && shape(list[0]) == shape(list[1])
}

// requestedNames counts the requested columns whose names are values of a record.
func (t *table) requestedNames(r record) (n int) {
	if t.request.Columns == nil {
		return 0
	}
	for _, i := range format.Match(t.names(r.values, len(r.values)), format.Names(t.request.Columns)) {
		if i >= 0 && len(bytes.TrimSpace(r.values[i].text)) > 0 && guess.Of(r.values[i].text, t.point) == 0 {
			n++
		}
	}
	return n
}

// recurs reports whether a value of the first record appears again in its column, as data do and names do not.
func recurs(list []record) bool {
	first := list[0].values
	for _, r := range list[1:] {
		for c, v := range r.values[:min(len(first), len(r.values))] {
			if len(v.text) > 0 && bytes.Equal(v.text, first[c].text) {
				return true
			}
		}
	}
	return false
}

var columnName = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// titles returns how many records stand above the header. A title has at most one value, and is dropped only if a header follows it.
// declared is set if the user says that there is a header.
func (t *table) titles(list []record, declared bool) int {
	top := slices.IndexFunc(list, func(r record) bool { return r.filled() > 1 })
	width, _ := usual(list)
	if top <= 0 || width < 2 {
		return 0
	}
	title, found := list[0], t.headerEvidence(list[top:])
	apart := list[top-1].end < list[top].at || list[top-1].filled() == 0
	if len(title.values) < width {
		prose := bytes.ContainsRune(title.values[0].text, ' ')
		if found == sureHeader || found == likelyHeader && !isListColumn(list) || declared && (apart || prose) {
			return top
		}
		return 0
	}
	// A spreadsheet pads a title with delimiters. But so looks a header with unnamed columns, or a row with nulls.
	text := title.values[0].text
	switch {
	case title.filled() == 0 && found != noHeader:
		return top
	case guess.Of(text, t.point) != 0 && !apart:
		return 0
	case found == sureHeader, apart && (declared || found == likelyHeader):
		return top
	case found == likelyHeader && len(text) > 0 && !columnName.Match(text) && !recurs(list[top:]):
		if width > 2 || bytes.ContainsRune(text, ' ') {
			return top
		}
	}
	return 0
}

// isListColumn reports whether records look like one named column whose values contain the delimiter, rather than a title and a table.
func isListColumn(list []record) bool {
	if len(list) < 2 || len(list[0].values) > 1 || list[0].end < list[1].at {
		return false
	}
	rest := list[max(1, slices.IndexFunc(list, func(r record) bool { return len(r.values) > 1 })):]
	typed := func(v sampled) bool { return guess.Of(v.text, '.') != 0 }
	if slices.ContainsFunc(rest[len(rest)-1].values, typed) {
		return false
	}
	spaced := slices.ContainsFunc(rest[0].values, func(v sampled) bool { return bytes.HasPrefix(v.text, []byte(" ")) })
	name := list[0].values[0].text
	return columnName.Match(name) || !bytes.ContainsRune(name, ' ') && (spaced || recurs(rest))
}

// names returns the column names for a header, which may be nil.
func (d *dialect) names(header []sampled, width int) []string {
	names := make([]string, width)
	for i, v := range header {
		if v.quoting == escaped {
			v.text = d.unescape(bytes.Clone(v.text))
		} else if v.quoting == bare && d.backslashes {
			v.text = d.removeBackslashes(bytes.Clone(v.text))
		}
		names[i] = string(bytes.TrimSpace(v.text))
	}
	return format.UniqueNames(names)
}
