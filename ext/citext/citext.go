// Package citext is the extension citext: text whose letters compare without their case.
package citext

import (
	"embed"
	"strings"
	"unicode/utf8"

	"datapunk/ext"
	"datapunk/internal/ctype"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

//go:embed *.control *.sql
var files embed.FS

func init() {
	t := function.Table{"citext_smaller": ext.Pick(false), "citext_larger": ext.Pick(true)}
	ext.Compare(t, "citext_")
	ext.ComparePatterns(t, "citext_pattern_")
	t["citext_hash"] = function.Map1C(func(c *function.Call, s string) (int32, error) { return int32(hash(c, s, 0)), nil })
	t["citext_hash_extended"] = function.Map2C(func(c *function.Call, s string, seed int64) (int64, error) {
		return int64(hash(c, s, uint64(seed))), nil
	})
	forms := map[string]*types.Form{"citext": form(ctype.Libc.Lower)}
	for variant, rules := range ctype.Variants {
		forms["citext"+variant] = form(lower(rules))
	}
	ext.Register(ext.Extension{Name: "citext", Files: files, Functions: t, Types: forms})
}

// lower is Rules.Lower for concurrent use.
func lower(rules ctype.Rules) func(string) string {
	if rules.Kind != ctype.ICU {
		return rules.Kind.Lower
	}
	ownI := rules.HasOwnI()
	return func(s string) string {
		if ownI || strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }) {
			return rules.Lower()(s)
		}
		return ctype.Libc.Lower(s)
	}
}

func form(lower func(string) string) *types.Form {
	return &types.Form{
		Read:     func(text string) (string, error) { return text, nil },
		Write:    func(dst []byte, value string) []byte { return append(dst, value...) },
		Receive:  func(wire string) (string, error) { return wire, format.CheckText(wire) },
		Send:     func(dst []byte, value string) []byte { return append(dst, value...) },
		Recode:   types.RecodeAll,
		Key:      lower,
		Collated: true,
	}
}

func hash(c *function.Call, s string, seed uint64) uint64 {
	return loop.HashBytes([]byte(c.Func.Args[0].Root().Form.SortKey(s)), seed)
}
