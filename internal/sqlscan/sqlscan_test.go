package sqlscan

import (
	"strings"
	"testing"
)

func TestNext(t *testing.T) {
	t.Parallel()
	for want, complete := range map[string]bool{`a$b$|+|$|1|,|"x""y"`: true, `E|'\''|,|'\'`: true, "'a' -- '\n'b'| |'c'": true, "--'|\r|é1": true,
		"/* /* */ ' */|$a$ $$ $a$": true, "/*/": false, "$a$ $$": false, "'a''": false, `e|'\`: false, `"`: false} {
		var tokens []string
		sql, closed := strings.ReplaceAll(want, "|", ""), false
		for i, end := 0, 0; i < len(sql); i = end {
			_, end, closed = Next(sql, i)
			tokens = append(tokens, sql[i:end])
		}
		if got := strings.Join(tokens, "|"); got != want || closed != complete {
			t.Errorf("got %q (closed: %t), want %q", got, closed, want)
		}
	}
}
