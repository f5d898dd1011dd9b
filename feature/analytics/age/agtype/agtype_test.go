package agtype

import (
	"strings"
	"testing"

	"datapunk/feature/analytics/age/raise"
)

// FuzzText checks that whatever is accepted survives storage and printing.
func FuzzText(f *testing.F) {
	for _, seed := range []string{`{"b": [1, -0.0, 1e300, NaN, 2.50::numeric], "a": "\u00e9\n", "b": null}`, `99999999999999999999`,
		`[{"id": 1, "label": "v", "properties": {}}::vertex]::path`, `["` + strings.Repeat("x", 200) + `", true]`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var stored string
		if raise.Try(func() { stored = Encode(Parse(text)) }) != nil {
			return
		}
		v := Decode(stored)
		if again := Parse(Text(v)); Text(again) != Text(v) || Compare(again, v) != 0 || !Contains(again, v) {
			t.Errorf("%s is read back as %s", Text(v), Text(again))
		}
	})
}

func TestOrder(t *testing.T) {
	ascending := Parse(`[{}, {"a": 1}, [], ["a"], [1], [1, 0], "", "a", "ab", false, true, -Infinity, -1, 0.5, 0.6::numeric,
		9007199254740992.0, 9007199254740993, 1e300, NaN, null]`).(List)
	for i, v := range ascending[1:] {
		if Compare(ascending[i], v) >= 0 {
			t.Errorf("%s does not precede %s", Text(ascending[i]), Text(v))
		}
	}
}

func TestStoredForm(t *testing.T) {
	if got := Encode(Parse(`{"a": [1, true, null]}`)); got != "\x0a\x0d\x01\x01a\x09\x08\x03\x01\x02\x05\x01\x01\x00\x00" {
		t.Errorf("the stored form has changed: %q", got)
	}
}
