package query

import (
	"encoding/json"
	"testing"
)

func FuzzParse(f *testing.F) {
	f.Add(`query Q($a: [Int!] = [1]) {x(a: $a, b: {c: """d"""}) @skip(if: false) {...F}} fragment F on X {... on Y {z}}`, `{"a": [2]}`)
	f.Add(`{"\u00`, `[`)
	f.Fuzz(func(t *testing.T, text, variables string) {
		if r, err := Parse(text, []byte(variables), ""); err != nil && !json.Valid(Refusal(err)) {
			t.Errorf("invalid response %s", Refusal(err))
		} else if err == nil && r.operation == nil {
			t.Error("no operation")
		}
	})
}
