package text

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"datapunk/internal/ctype"
)

func randomText(r *rand.Rand, alphabet string, most int) string {
	letters, text := []rune(alphabet), make([]rune, r.IntN(most+1))
	for i := range text {
		text[i] = letters[r.IntN(len(letters))]
	}
	return string(text)
}

func TestASCIIPathOfCaseConversions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	rules := []ctype.Rules{{Kind: ctype.Libc}, {Kind: ctype.Builtin}, {Kind: ctype.BuiltinFull}}
	for _, variant := range ctype.Variants {
		rules = append(rules, variant)
	}
	for _, rule := range rules {
		for _, general := range []func(string) string{rule.Lower(), rule.Upper(), rule.Title(), rule.Fold()} {
			fast := withASCIIPath(general)
			for i := range 400 {
				s := randomText(r, "\x01@AIJZ[`aijz{\x7f 1"+strings.Repeat("Éİ", i%2), 20)
				if got, want := fast(s), general(s); got != want {
					t.Fatalf("%v: %q becomes %q, want %q", rule, s, got, want)
				}
			}
		}
	}
}

func TestLikeAgainstRegularExpressions(t *testing.T) {
	r, translate := rand.New(rand.NewPCG(3, 4)), strings.NewReplacer("%", ".*", "_", ".")
	for range 20_000 {
		s, pattern := randomText(r, "abéè", 8), randomText(r, "abé%%_", 5)
		got, err := like(nil, s, pattern, false)
		if want := regexp.MustCompile("^" + translate.Replace(pattern) + "$").MatchString(s); err != nil || got != want {
			t.Fatalf("%q LIKE %q: %v, %v", s, pattern, got, err)
		}
	}
}
