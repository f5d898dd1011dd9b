package xml

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Name maps a SQL identifier to an XML name, escaping invalid characters as _xNNNN_. full selects full rather than partial
// escaping, and points also escapes periods.
func Name(sql string, full, points bool) string {
	var b strings.Builder
	for i, r := range sql {
		rest := sql[i:]
		switch {
		case r == ':' && (i == 0 || full), r == '.' && points:
			fmt.Fprintf(&b, "_x%04X_", r)
		case strings.HasPrefix(rest, "_x"):
			b.WriteString("_x005F_")
		case full && i == 0 && len(rest) >= 3 && strings.EqualFold(rest[:3], "xml"):
			fmt.Fprintf(&b, "_x%04X_", r)
		case i == 0 && !oldStarts(r), i > 0 && !oldContinues(r):
			fmt.Fprintf(&b, "_x%04X_", r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// SQLName is the opposite of Name.
func SQLName(name string) string {
	var b strings.Builder
	for {
		i := strings.Index(name, "_x")
		if i < 0 {
			return b.String() + name
		}
		b.WriteString(name[:i])
		name = name[i:]
		if len(name) > 6 && name[6] == '_' {
			if r, err := strconv.ParseUint(name[2:6], 16, 32); err == nil && utf8.ValidRune(rune(r)) {
				b.WriteRune(rune(r))
				name = name[7:]
				continue
			}
		}
		b.WriteString("_x")
		name = name[2:]
	}
}
