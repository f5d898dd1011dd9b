// Package citext is the extension citext: text whose letters compare without their case.
package citext

import (
	"embed"

	"datapunk/ext"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/builtin/text"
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
	t["citext_hash"] = function.Map1(func(s string) int32 { return int32(loop.HashBytes([]byte(text.Lower(s)), 0)) })
	t["citext_hash_extended"] = function.Map2(func(s string, seed int64) int64 {
		return int64(loop.HashBytes([]byte(text.Lower(s)), uint64(seed)))
	})
	ext.Register(ext.Extension{Name: "citext", Files: files, Functions: t, Types: map[string]*types.Form{"citext": {
		Read:     func(text string) (string, error) { return text, nil },
		Write:    func(dst []byte, value string) []byte { return append(dst, value...) },
		Receive:  func(wire string) (string, error) { return wire, format.CheckText(wire) },
		Send:     func(dst []byte, value string) []byte { return append(dst, value...) },
		Recode:   types.RecodeAll,
		Key:      text.Lower,
		Collated: true,
	}}})
}
