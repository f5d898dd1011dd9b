package parser

import (
	"slices"
	"strings"

	"datapunk/internal/sqlscan"
)

// AsOfHint says how to write what other systems call ASOF JOIN.
const AsOfHint = "Write JOIN LATERAL (SELECT … FROM b WHERE b.k = a.k AND b.t <= a.t ORDER BY b.t DESC LIMIT 1) b ON true, which is planned as an as-of join."

// AsOfJoin returns the offset of ASOF in "a ASOF [LEFT] JOIN b", which the grammar parses as an alias of a, or -1. The word
// counts as an alias if AS precedes it, if the text uses it as a name elsewhere, or if it ends a line, as in the views of a
// dump.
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

// joins reports whether a text continues with a join on the same line.
func joins(rest string) bool {
	rest = strings.TrimLeft(rest, " \t")
	end := 0
	for end < len(rest) && sqlscan.IsIdent(rest[end]) {
		end++
	}
	return slices.Contains([]string{"join", "left", "inner", "right", "full"}, strings.ToLower(rest[:end]))
}
