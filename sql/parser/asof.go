package parser

import (
	"slices"
	"strings"

	"datapunk/internal/sqlscan"
)

// AsOfHint says how to write what other systems call ASOF JOIN.
const AsOfHint = "Write JOIN LATERAL (SELECT … FROM b WHERE b.k = a.k AND b.t <= a.t ORDER BY b.t DESC LIMIT 1) b ON true, which is planned as an as-of join."

// AsOfJoin is the offset of the word in "a ASOF [LEFT] JOIN b", which the grammar takes for an alias of a; -1 if a text has
// none. The word is taken for a name if AS stands before it, if the text has it anywhere else as one, or if the line ends behind
// it, as in the views of a dump.
func AsOfJoin(sql string) int {
	found, before := -1, ""
	for start, i := nextToken(sql, 0); start < len(sql); start, i = nextToken(sql, i) {
		word := strings.ToLower(sql[start:i])
		if word == `"asof"` || word == "asof" && (before == "as" || !joins(sql[i:])) {
			return -1
		}
		if word == "asof" && found < 0 {
			found = start
		}
		before = word
	}
	return found
}

// joins tells whether a text goes on with a join in the same line.
func joins(rest string) bool {
	rest = strings.TrimLeft(rest, " \t")
	end := 0
	for end < len(rest) && sqlscan.IsIdent(rest[end]) {
		end++
	}
	return slices.Contains([]string{"join", "left", "inner", "right", "full"}, strings.ToLower(rest[:end]))
}
