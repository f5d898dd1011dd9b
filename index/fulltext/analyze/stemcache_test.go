package analyze

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/blevesearch/snowballstem"
)

func TestCachedStem(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	parts := []string{"nation", "al", "ing", "en", "es", "ung", "é", "y", "ement", strings.Repeat("ab", 10)}
	for range 20_000 {
		language, word := []string{"english", "german", "french"}[random.IntN(3)], ""
		for range 1 + random.IntN(4) {
			word += parts[random.IntN(len(parts))]
		}
		env := snowballstem.NewEnv(word)
		stemmers[language](env)
		if got := cachedStem(language, word, stemmers[language]); got != env.Current() {
			t.Fatalf("%s %q: got %q, want %q", language, word, got, env.Current())
		}
	}
}
