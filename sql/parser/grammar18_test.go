package parser

import (
	"strings"
	"testing"

	"datapunk/internal/pgerr"
)

func TestGrammar18IsNamed(t *testing.T) {
	for sql, name := range map[string]string{
		"create table t (é int, b int generated always as ((é)) virtual)":    "virtual generated",
		"alter table t add b int generated always as (1)":                    "virtual generated",
		"create table t (not null a, unique (a, b without overlaps))":        "WITHOUT OVERLAPS",
		"alter table t add foreign key (a, period b) references u":           "PERIOD",
		"create table t (a int check (a > 0) not enforced)":                  "NOT ENFORCED",
		"alter table t alter constraint c enforced":                          "ENFORCED",
		"select 1; delete from t returning with (old as o) o.*":              "RETURNING WITH",
		"vacuum (analyze) t, only u":                                         "ONLY",
		"alter default privileges grant select on large objects to somebody": "LARGE OBJECTS",
	} {
		if _, err := Parse(sql); !pgerr.Is(err, pgerr.FeatureNotSupported) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v, want 0A000 for %s", sql, err, name)
		}
	}
	for _, sql := range []string{"select 1 a enforced", "create table t (a int default (1) virtual)", "create type t as (not null a)", ")"} {
		if _, err := Parse(sql); !pgerr.Is(err, pgerr.SyntaxError) {
			t.Errorf("%s: got %v, want a syntax error", sql, err)
		}
	}
}
