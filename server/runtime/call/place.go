package call

import (
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
)

// PlaceInBody points an error within a function's body at its place in CREATE FUNCTION, if the body
// stands there once.
func PlaceInBody(sql string, err error) {
	e := pgerr.Of(err)
	if e.InternalPosition == 0 {
		return
	}
	e.Where = e.Where[:max(strings.LastIndexByte(e.Where, '\n'), 0)] // without that of the function
	if place := placeOf(sql, e.InternalQuery, e.InternalPosition); place > 0 {
		e.Position, e.InternalPosition, e.InternalQuery = place, 0, ""
	}
}

// placeOf is where in a statement a place of a body is that is one of its literals; 0 if none is, or several are.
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

// quotedPlace is where in a literal a place of its text is: quotes stand there twice. 0 if it has another text.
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
