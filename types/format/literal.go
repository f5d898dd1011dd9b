package format

import (
	"strings"

	"datapunk/types"
	"datapunk/types/vector"
)

// Literal formats a value as a SQL constant. alone reports that it has the right type without a cast, as 5 and 1.5 do. Any
// other constant is quoted, and needs a cast.
func Literal(f *Context, t *types.Type, v *vector.Vector, i int) (text string, alone bool) {
	text = string(AppendText(nil, f, v, i))
	switch t {
	case types.BoolType:
		return map[string]string{"t": "true", "f": "false"}[text], true
	case types.Int4:
		alone = text[0] != '-'
	case types.NumericType: // without a decimal point it would be an integer
		alone = strings.Trim(text, "0123456789.") == "" && strings.Contains(text, ".")
	}
	if !alone {
		text = "'" + strings.ReplaceAll(text, "'", "''") + "'"
	}
	return text, alone
}
