package call

import (
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
)

// LocateErrorInBody converts an error's position in a function's body to a position in the CREATE FUNCTION statement, if the body
// occurs there exactly once.
func LocateErrorInBody(sql string, err error) {
	e := pgerr.Of(err)
	if e.InternalPosition == 0 {
		return
	}
	e.Where = e.Where[:max(strings.LastIndexByte(e.Where, '\n'), 0)] // drop the function's own context line
	if place := placeOf(sql, e.InternalQuery, e.InternalPosition); place > 0 {
		e.Position, e.InternalPosition, e.InternalQuery = place, 0, ""
	}
}

// placeOf maps a position in a body to one in the statement that has the body as a literal. It returns 0 unless exactly one
// literal matches.
func placeOf(sql, body string, place int) int {
	found := 0
	for at := range len(sql) {
		within := 0
		switch sql[at] {
		case '$':
			if rest, ok := strings.CutPrefix(sql[at+1:], body); ok && strings.HasPrefix(rest, "$") {
				within = place
			}
		case '\'':
			within = quotedPlace(sql[at+1:], body, place)
		}
		if within > 0 {
			if found > 0 {
				return 0
			}
			found = utf8.RuneCountInString(sql[:at+1]) + within
		}
	}
	return found
}

// quotedPlace maps a position in a text to one in its literal, where quotes are doubled. It returns 0 if the literal has
// another text.
func quotedPlace(literal, text string, place int) int {
	moved, left := place, place
	for _, r := range text {
		left--
		if strings.HasPrefix(literal, "''") || strings.HasPrefix(literal, `\`) {
			literal = literal[1:]
			if left > 0 {
				moved++
			}
		} else if strings.HasPrefix(literal, "'") {
			return 0
		}
		var ok bool
		if literal, ok = strings.CutPrefix(literal, string(r)); !ok {
			return 0
		}
	}
	if !strings.HasPrefix(literal, "'") {
		return 0
	}
	return moved
}
