package message

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"datapunk/types/format"
	"datapunk/types/vector"
)

// Parameters lists parameters for the log, each up to a length; below 0: whole, 0: none at all.
func Parameters(values *format.Context, params []*vector.Vector, most int) string {
	if most == 0 {
		return ""
	}
	var b strings.Builder
	for i, v := range params {
		if i > 0 {
			b.WriteString(", ")
		}
		if v == nil || v.Null(0) {
			fmt.Fprintf(&b, "$%d = NULL", i+1)
			continue
		}
		text, err := format.Text(nil, values, v, 0)
		if err != nil {
			text = []byte("...")
		}
		fmt.Fprintf(&b, "$%d = %s", i+1, Quote(string(text), most))
	}
	return b.String()
}

// Quote quotes a value, of which what is too long is left out.
func Quote(text string, most int) string {
	rest := ""
	if most >= 0 && len(text) > most {
		for most > 0 && !utf8.RuneStart(text[most]) {
			most--
		}
		text, rest = text[:most], "..."
	}
	return "'" + strings.ReplaceAll(text, "'", "''") + rest + "'"
}

// Portal is a portal as contexts of errors call it.
func Portal(name string) string {
	if name == "" {
		return "unnamed portal"
	}
	return fmt.Sprintf("portal \"%s\"", name)
}
