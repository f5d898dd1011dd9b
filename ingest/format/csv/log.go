package csv

import (
	"bytes"
	"path"
	"regexp"
	"slices"
	"strings"

	"datapunk/ingest/format/guess"
)

// A file without a delimiter has one value in each line. The reader looks for ASCII's unit separator, which text does not have.
const noDelimiter, noDelimiterName = 0x1f, "none"

// logLine matches a line with a time of day that is followed by words rather than by a delimiter.
var logLine = regexp.MustCompile(`^[^,;\t|"]{0,100}\d:\d\d:\d\d?([.,]\d+)?[^\s,;|]*( +[^\s,;|]+){3}`)

// isLog reports whether the sample is a plain log or prose, whose commas are no delimiters.
func (o *opener) isLog() bool {
	r := o.request
	if header, _ := r.Options.Bool("header", false); header || !r.Spelling.Strict || o.padded || r.Options["width"] != "" || len(r.Columns) > 1 ||
		slices.ContainsFunc(strings.Split(strings.ToLower(path.Base(o.file.Name)), ".")[1:], func(s string) bool { return s == "csv" || s == "tsv" }) {
		return false
	}
	list := o.dialect.head(o.sample, sniffRows)
	if len(list) == 0 {
		return false
	}
	width, times := usual(list)
	stamped, prose := 0, 0
	for _, r := range list {
		if logLine.Match(o.sample[r.at:r.end]) {
			stamped++
		}
		if !slices.ContainsFunc(r.values[1:], func(v sampled) bool { return !bytes.HasPrefix(v.text, []byte(" ")) || guess.Of(v.text, '.') != 0 }) {
			prose++
		}
	}
	const fewest = 10 // lines from which their widths say something
	if first := list[0]; logLine.Match(o.sample[first.at:first.end]) {
		return 2*stamped > len(list) || width == 1
	}
	return len(list) >= fewest && 10*times < 7*len(list) && 10*prose >= 9*len(list) && !columnName.Match(list[0].values[0].text)
}
