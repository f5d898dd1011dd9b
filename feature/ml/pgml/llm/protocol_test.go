package llm

import (
	"slices"
	"testing"
)

func FuzzDecode(f *testing.F) {
	for _, second := range []string{`1,"embedding":[2]`, `0,"embedding":[2]`, `-1,"embedding":[2]`, `2,"embedding":[2]`, `1,"embedding":[]`} {
		f.Add([]byte(`{"data":[{"index":0,"embedding":[1]},{"index":` + second + `}]}`))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		if answers, tokens, err := embeddings.decode(body, 2); tokens < 0 || err == nil && (len(answers) != 2 || slices.Contains(answers, "")) {
			t.Errorf("got %q and %d tokens", answers, tokens)
		}
	})
}

func TestCacheEvictsLeastRecentlyUsed(t *testing.T) {
	var c cache
	for i := range byte(9) {
		c.put(cacheKey{i}, "x", 2*(entryOverhead+1))
		if _, hit := c.get(cacheKey{0}); !hit || c.answers.Len() > 2 {
			t.Fatalf("hit is %v with %d entries", hit, c.answers.Len())
		}
	}
}
