package compliance

import (
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// canonicalKey spells the key of the subject that was found so that it means the same row in every session. Resets and merges erase
// by a receipt's key, and under another DateStyle or time zone the given one may be another subject's.
func (g *graph) canonicalKey(given string) (string, error) {
	columns, args := g.seed.columns, g.arguments()
	style := &format.Context{Datetime: &datetime.Style{}, ExtraFloatDigits: 1, Names: g.s.Env().Format.Names}
	sql := "SELECT " + strings.Join(sliceutil.Map(columns, ext.QuoteName), ", ") + " FROM " + g.tables[0].scan + " t WHERE " + g.matches(g.seed, "t", "$1")
	var values []string
	_, err := g.s.Run(ext.Query{SQL: sql, Args: *args, Batches: func(b *vector.Batch) error {
		if b.Rows() > 0 {
			values = sliceutil.Map(b.Cols[:len(columns)], func(v *vector.Vector) string { return string(format.AppendText(nil, style, v, v.Index(b.Row(0)))) })
		}
		return nil
	}})
	if spelled, _ := parseKey(given, columns); values == nil || slices.Equal(spelled, values) { // the search has parsed it
		return given, err
	} else if len(columns) == 1 {
		return values[0], err
	}
	fields := map[string]string{}
	for i, name := range columns {
		fields[name] = values[i]
	}
	return textutil.JSON(fields), err
}
