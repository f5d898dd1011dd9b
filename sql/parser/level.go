package parser

import (
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
)

// allKeywordsMark before a text makes encodedTree parse it with all keywords of the grammar. It never occurs in UTF-8.
const allKeywordsMark = "\xfe"

// ParseAt parses a client's text with the keywords of a level. Stored texts use Parse, so that they mean the same at every level.
func ParseAt(sql string, level compat.Level) ([]Statement, error) {
	if !compat.NewKeywords.In(level) {
		return Parse(sql)
	}
	list, err := parse(sql, allKeywordsMark)
	if err != nil && pgerr.Is(err, pgerr.SyntaxError) {
		if _, older := Parse(sql); older == nil {
			err = compat.NewKeywords.Hint(pgerr.Of(err), level)
		}
	}
	return list, err
}
