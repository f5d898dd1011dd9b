package hba

import (
	"slices"
	"strings"
	"testing"
)

// FuzzSplit checks that each word of a line is read again when quoted.
func FuzzSplit(f *testing.F) {
	f.Add(`host a,"b ""c" +d, /^e 10.0.0.0/8 ldap x="y" # z`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, w := range slices.Concat(split(text)...) {
			if again, rest := next(`"` + strings.ReplaceAll(w.text, `"`, `""`) + `"`); again.text != w.text || rest != "" {
				t.Errorf("%q becomes %q", w.text, again.text)
			}
		}
	})
}
