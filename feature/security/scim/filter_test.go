package scim

import (
	"encoding/json"
	"strings"
	"testing"

	"datapunk/internal/textutil"
)

func sample() (o object) {
	_ = json.Unmarshal([]byte(`{"userName": "Ann", "externalId": "X", "active": true, "meta": {"created": "2020-01-01T00:00:00Z"},
		"emails": [{"type": "work", "value": "a@w"}, {"type": "home", "value": "a@h"}]}`), &o)
	return o
}

var filters = map[string]bool{
	`USERNAME Eq "ann"`: true, `externalId eq "x"`: false, core + `User:userName sw "a"`: true, `title pr`: false, `title ne "x"`: true,
	`active eq true or title pr and title pr`: true, `not (emails co "@h")`: false, `emails[type eq "work" and value ew "h"]`: false,
	`emails[type eq "work"].value eq "a@w"`: true, `meta.created gt "2020-01-01T01:00:00+02:00"`: true, `userName eq "\" or active pr"`: false,
}

func TestFilter(t *testing.T) {
	for text, want := range filters {
		if f, err := parseFilter(text); err != nil || f(sample()) != want {
			t.Errorf("%s: want %v: %v", text, want, err)
		}
	}
	for _, text := range []string{"", "a", "a eq", "a eq b", `a is "b"`, `a eq "b`, "(a pr", "a pr b", "a[b pr", strings.Repeat("(", 1e5)} {
		if _, err := parseFilter(text); err == nil {
			t.Errorf("%.20s is accepted", text)
		}
	}
}

func FuzzFilter(f *testing.F) {
	for text := range filters {
		f.Add(text)
	}
	f.Add(`emails[type eq "other"].value`)
	f.Fuzz(func(t *testing.T, text string) {
		plain, err := parseFilter(text)
		if negated, tooLong := parseFilter("not (" + text + ")"); err == nil && tooLong == nil && plain(sample()) == negated(sample()) {
			t.Error("a filter equals its negation")
		}
		o := sample()
		for _, op := range []string{"add", "replace", "remove"} {
			if patchPath(o, op, text, sample()) == nil && textutil.JSON(o) == "" {
				t.Error("the result is not JSON")
			}
		}
	})
}
