package analyze

import (
	"hash/maphash"
	"strings"
	"sync/atomic"

	"github.com/blevesearch/snowballstem"
)

// stemCache is a direct-mapped cache of stems, of 2 MB at most. A few thousand words make up most of any text.
var (
	stemCache [1 << 14]atomic.Pointer[stemEntry]
	stemSeed  = maphash.MakeSeed()
)

type stemEntry struct{ language, word, stem string }

const maxCachedWord = 32 // bytes

// cachedStem returns the stem of a word; stem is the language's algorithm.
func cachedStem(language, word string, stem func(*snowballstem.Env) bool) string {
	slot := &stemCache[maphash.String(stemSeed, word)%uint64(len(stemCache))]
	if e := slot.Load(); e != nil && e.word == word && e.language == language {
		return e.stem
	}
	word = strings.Clone(word) // the caller's may point into a buffer that is reused
	env := snowballstem.NewEnv(word)
	stem(env)
	if len(word) <= maxCachedWord {
		slot.Store(&stemEntry{language, word, env.Current()})
	}
	return env.Current()
}
