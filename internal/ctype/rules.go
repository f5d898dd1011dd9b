package ctype

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"
)

// Kind is a family of case rules and character classes.
type Kind uint8

// The kinds.
const (
	Libc        Kind = iota // the C library in C.UTF-8 and most other locales
	ASCII                   // the locales C and POSIX
	Turkic                  // the C library where i pairs with İ, and ı with I
	ICU                     // the provider icu
	Builtin                 // the provider builtin with C.UTF-8
	BuiltinFull             // the provider builtin with PG_UNICODE_FAST
)

// OfLibc returns the kind of a locale of the C library.
func OfLibc(locale string) Kind {
	switch language, _, _ := strings.Cut(locale, "_"); {
	case locale == "C" || locale == "POSIX":
		return ASCII
	case language == "tr" || language == "az" || language == "crh" || language == "ku" || strings.HasSuffix(locale, "@iqtelif"):
		return Turkic
	}
	return Libc
}

// Database has the kinds that a database's locale selects.
type Database struct {
	Ctype   Kind // of LC_CTYPE, which text search and pg_trgm follow under every provider
	Default Kind // of the default collation
}

// Rules are the case rules of a collation. The functions that its methods return are for one goroutine, if the kind is ICU or BuiltinFull.
type Rules struct {
	Kind     Kind
	Language language.Tag // for ICU
}

// HasOwnI reports whether the letter I converts otherwise than in most languages.
func (r Rules) HasOwnI() bool {
	if r.Kind != ICU {
		return r.Kind == Turkic
	}
	return r.is("tr") || r.is("az") || r.is("lt")
}

func (r Rules) is(code string) bool {
	base, _, _ := r.Language.Raw()
	return base.String() == code
}

// Variants has the rules that convert to lower case otherwise than Libc, by the suffix that Variant returns. Catalogs store these.
var Variants = map[string]Rules{"/ascii": {Kind: ASCII}, "/turkic": {Kind: Turkic},
	"/icu": {Kind: ICU}, "/icu-tr": {ICU, language.Turkish}, "/icu-lt": {ICU, language.Lithuanian}}

// Variant returns the key of Variants that converts to lower case alike, or "" if Libc does.
func (r Rules) Variant() string {
	switch {
	case r.Kind == ASCII:
		return "/ascii"
	case r.Kind == Turkic:
		return "/turkic"
	case r.Kind == Libc || r.Kind == Builtin:
		return ""
	case r.is("lt"):
		return "/icu-lt"
	case r.HasOwnI():
		return "/icu-tr"
	}
	return "/icu"
}

// Lower returns the function lower.
func (r Rules) Lower() func(string) string {
	if r.Kind == ICU || r.Kind == BuiltinFull {
		return OnAssigned(cases.Lower(r.Language).String)
	}
	return r.Kind.Lower
}

// Upper returns the function upper.
func (r Rules) Upper() func(string) string {
	if r.Kind == ICU || r.Kind == BuiltinFull {
		return except(cases.Upper(r.Language).String, hasLaterCapital)
	}
	return r.Kind.upper
}

// Fold returns the function casefold.
func (r Rules) Fold() func(string) string {
	switch r.Kind {
	case ICU, BuiltinFull:
		fold, turkic := OnAssigned(cases.Fold().String), r.is("tr") || r.is("az")
		return func(s string) string {
			if turkic {
				s = Turkic.Lower(s)
			}
			return strings.Map(foldRune, fold(s)) // x/text folds Cherokee the wrong way
		}
	case Builtin:
		return func(s string) string { return strings.Map(foldRune, s) }
	}
	return r.Kind.Lower
}

// foldRune implements Unicode's simple case folding.
func foldRune(r rune) rune {
	switch {
	case unicode.SimpleFold(r) == r:
		return r
	case unicode.Is(unicode.Cherokee, r): // the only script that folds to upper case
		return ToUpper(r)
	}
	return ToLower(ToUpper(r))
}

// ToLower converts one character by itself.
func (k Kind) ToLower(r rune) rune {
	switch {
	case k == Turkic && r == 'I':
		return 'ı'
	case k == ASCII && r >= utf8.RuneSelf:
		return r
	}
	return ToLower(r)
}

// ToUpper converts one character by itself.
func (k Kind) ToUpper(r rune) rune {
	switch {
	case k == Turkic && r == 'i':
		return 'İ'
	case k == ASCII && r >= utf8.RuneSelf:
		return r
	}
	return ToUpper(r)
}

// Lower converts each character by itself.
func (k Kind) Lower(s string) string {
	for i := range len(s) {
		if c := s[i]; c >= utf8.RuneSelf || c >= 'A' && c <= 'Z' {
			if k != Turkic && !strings.ContainsFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }) {
				return strings.ToLower(s)
			} else if k == Libc {
				return strings.Map(ToLower, s)
			}
			return strings.Map(k.ToLower, s)
		}
	}
	return s
}

func (k Kind) upper(s string) string {
	for i := range len(s) {
		if c := s[i]; c >= utf8.RuneSelf || c >= 'a' && c <= 'z' {
			if k == Libc {
				return strings.Map(ToUpper, s)
			}
			return strings.Map(k.ToUpper, s)
		}
	}
	return s
}

// Alphabetic are the tables of Unicode's property of that name.
var Alphabetic = []*unicode.RangeTable{unicode.L, unicode.Nl, unicode.Other_Alphabetic, unicode.Other_Lowercase, unicode.Other_Uppercase}

// IsAlnum reports whether a character is a letter or a digit.
func (k Kind) IsAlnum(r rune) bool {
	switch {
	case r < utf8.RuneSelf:
		return IsLetter(r) || IsDigit(r)
	case k == ASCII:
		return false
	case k == ICU:
		return In(r, unicode.L, unicode.Nd)
	case k == Builtin:
		return In(r, Alphabetic...)
	}
	return IsLetter(r)
}
