package analyze

import (
	"cmp"
	"hash/maphash"
	"strings"
	"sync/atomic"

	"github.com/blevesearch/snowballstem"
)

// stemCache is a direct-mapped cache of stems, of about 2.5 MB. A few thousand words make up most of any text.
var (
	stemCache [1 << 15]atomic.Pointer[stemEntry]
	stemSeed  = maphash.MakeSeed()
)

// stemEntry fills one cache line. Most stems are a prefix of their word, and need no other memory.
type stemEntry struct {
	language     string
	stem         string // empty if it is a prefix
	word         [maxCachedWord]byte
	length, kept uint8 // of the word, and of that prefix
}

const maxCachedWord = 30 // bytes

// cachedStem returns the stem of a word, which may be a part of it; stem is the language's algorithm.
func cachedStem(language, word string, stem func(*snowballstem.Env) bool) string {
	slot := &stemCache[maphash.String(stemSeed, word)%uint64(len(stemCache))]
	if e := slot.Load(); e != nil && string(e.word[:e.length]) == word && e.language == language {
		return cmp.Or(e.stem, word[:e.kept])
	}
	env := snowballstem.NewEnv(word)
	stem(env)
	found := env.Current()
	if len(word) <= maxCachedWord {
		e := &stemEntry{language: language, length: uint8(len(word))}
		if copy(e.word[:], word); strings.HasPrefix(word, found) {
			e.kept = uint8(len(found))
		} else {
			e.stem = strings.Clone(found) // it may point into the caller's buffer
		}
		slot.Store(e)
	}
	return found
}
