package term

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/types"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"
	"datapunk/types/vector"
)

// has evaluates a query over the terms of a value.
func has(terms [][]byte, q Query) bool {
	if q.Term != nil {
		for _, t := range terms {
			if bytes.Equal(t, q.Term) {
				return true
			}
		}
		return false
	}
	for _, part := range q.Of {
		if has(terms, part) == q.Any {
			return q.Any
		}
	}
	return !q.Any
}

// TestContains checks that no document that has another one is missed.
func TestContains(t *testing.T) {
	texts := []string{`{}`, `[]`, `null`, `"x"`, `7`, `7.0`, `true`, `["x"]`, `["x", 7]`, `[["x"]]`, `{"x": 7}`, `{"x": "x"}`, `{"x": ["x"]}`,
		`{"x": {"y": null}}`, `{"x": {}}`, `{"x": {"y": null, "z": [1, {"a": "b"}]}}`, `{"x": {"z": [{"a": "b"}]}}`, `[{"x": 7}, 7]`}
	var docs [][]byte
	for _, text := range texts {
		d, err := jsonb.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		docs = append(docs, d)
	}
	for _, class := range []string{"", "jsonb_path_ops"} {
		k, apart := For(types.JSONB, class, 0), 0
		for i, a := range docs {
			terms := k.Of(new(Buffer), vector.Value(types.JSONB, a), 0)
			for j, b := range docs {
				found := has(terms, k.Query(documentContains, vector.Value(types.JSONB, b), 0, nil))
				if jsonb.Contains(a, b) && !found {
					t.Errorf("%s: %s @> %s is missed", class, texts[i], texts[j])
				}
				if !found {
					apart++
				}
			}
		}
		if apart < len(docs) {
			t.Errorf("%s: terms tell only %d pairs apart", class, apart)
		}
	}
}

// TestPaths checks with random documents and paths that none is missed in which a path finds something.
func TestPaths(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	scalar := func() string { return pick(`1`, `1.0`, `-2`, `"a"`, `"x"`, `"object"`, `true`, `null`) }
	var document func(depth int) string
	document = func(depth int) string {
		if depth == 0 {
			return scalar()
		}
		a, b := document(r.IntN(depth)), document(depth-1)
		return fmt.Sprintf(pick(`[%s, %s]`, `{"a": %s, "b": %s}`, `{"b": %s, "a": %s}`), a, b)
	}
	var condition func(start string, depth int) string
	path := func(start string, depth int) string {
		for range r.IntN(4) {
			if start += pick(".a", ".a", ".b", ".b", "[*]", "[0]", ".*", ".**", ".size()", ".type()", ".abs()", ".keyvalue()", ".key"); depth > 0 && r.IntN(4) == 0 {
				start += " ? (" + condition(pick("@", "@", "$"), depth-1) + ")"
			}
		}
		return start
	}
	condition = func(start string, depth int) string {
		if depth > 0 && r.IntN(3) == 0 {
			return fmt.Sprintf(pick("(%s && %s)", "(%s || %s)", "(!(%s) && %s)"), condition(start, depth-1), condition(start, depth-1))
		}
		return fmt.Sprintf(pick("%s == %s", "%s == %s", "%[2]s == %[1]s", "%s != %s", "%s >= %s", "-%s == %s", "exists(%[1]s)"), path(start, depth), scalar())
	}
	for _, class := range []string{"", "jsonb_path_ops"} {
		k, wanted, spared := For(types.JSONB, class, 0), 0, 0
		for range 3000 {
			strategy, text := pathHolds, condition("$", 2)
			if r.IntN(2) == 0 {
				strategy, text = pathFinds, path("$", 2)
			}
			text = pick("", "strict ") + text
			_, err := jsonpath.Parse(text)
			if err != nil {
				t.Fatal(text, err)
			}
			q := k.Query(strategy, vector.Value(types.Text, text), 0, nil)
			for range 20 {
				written := document(r.IntN(4))
				d, err := jsonb.Parse(written)
				if err != nil {
					t.Fatal(err)
				}
				found := has(k.Of(new(Buffer), vector.Value(types.JSONB, d), 0), q)
				items, _ := new(jsonpath.Runner).Query(text, d, jsonpath.Options{Silent: true})
				switch {
				case len(items) > 0 && (strategy == pathFinds || jsonb.KindOf(items[0]) == jsonb.True):
					if wanted++; !found {
						t.Fatalf("%s: %s is missed by %s", class, written, text)
					}
				case !found:
					spared++
				}
			}
		}
		if wanted < 1000 || spared < 1000 {
			t.Errorf("%s: %d documents were wanted, and %d spared", class, wanted, spared)
		}
	}
}

// A buffer gives the same terms whatever it has held before, also where they outgrow its memory or are hashed.
func TestBufferReuse(t *testing.T) {
	r, b := rand.New(rand.NewPCG(3, 4)), new(Buffer)
	var words []string
	k := &Kind{class: &Class{Terms: func(*vector.Vector, int) []string { return words }}}
	for range 300 {
		var want [][]byte
		for words = words[:0]; len(words) == 0 || r.IntN(20) > 0; {
			words = append(words, strings.Repeat(string(rune('a'+r.IntN(3))), r.IntN(1+r.IntN(300))))
			want = append(want, text('x', words[len(words)-1]))
		}
		slices.SortFunc(want, bytes.Compare)
		if r.IntN(10) == 0 {
			b = new(Buffer)
		}
		if got := k.Of(b, vector.Value(types.Int8, int64(0)), 0); !slices.EqualFunc(got, slices.CompactFunc(want, bytes.Equal), bytes.Equal) {
			t.Fatalf("%q has the terms %q", words, got)
		}
	}
}
