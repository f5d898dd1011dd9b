package collate

import (
	"strings"
	"sync"

	"datapunk/internal/compat"
	"datapunk/internal/sliceutil"
	icuorder "datapunk/types/collate/icu"
	"datapunk/types/collate/libc"
)

// The standard collations order as ICU and glibc do (decision 092). An OID determines its order for ever, so they have other OIDs
// than the ICU collations of earlier releases. Each also has an OID under which it is the default collation of a database.
const (
	firstICU     = 7000 // in the order of the facts
	standardUCA  = 7999 // "unicode"
	firstLibc    = 8000 // two names for each of libc.Locales
	firstDefault = 9000
	firstNumeric = 2*firstDefault - firstICU // the ICU locales with numeric ordering, as default collations only
	endStandard  = firstNumeric + firstLibc - firstICU

	numericOption = "-u-kn"

	oidDefault     = 100
	firstLegacyICU = 12342
)

// order is the algorithm of a standard collation.
type order interface {
	Compare(a, b string) int
	AppendKey(dst []byte, s string) []byte
	Abbreviate(s string, skip int) uint64
}

// Abbreviator returns the function that computes abbreviated keys under a standard collation, and nil for any other. It returns
// eight bytes of a string's first-level weights, after the first skip. Weights have no zero byte, and zeros pad the end.
func Abbreviator(oid uint32) func(s string, skip int) uint64 {
	if HasStandardOrder(oid) {
		return find(oid).order().Abbreviate
	}
	return nil
}

// HasStandardOrder reports whether a collation is a standard one, or a user's that is based on one.
func HasStandardOrder(oid uint32) bool { return !Bytewise(oid) && find(oid).order != nil }

// standard has the standard collations by OID, from firstICU on. Their tables are loaded at the first comparison.
var standard = sync.OnceValue(func() []*Collation {
	all := make([]*Collation, firstDefault-firstICU)
	add := func(c Collation) {
		c.prepare()
		all[c.OID-firstICU] = &c
	}
	for _, c := range list {
		if c.Provider == 'i' {
			add(Collation{OID: standardOf(c.OID), Name: c.Name, Provider: 'i', Encoding: c.Encoding, ICULocale: c.ICULocale})
		}
	}
	for i, locale := range libc.Locales() {
		for k, name := range []string{locale, strings.Replace(locale, ".utf8", "", 1)} {
			add(Collation{OID: uint32(firstLibc + 2*i + k), Name: name, Provider: 'c', Encoding: 6, Collate: locale, Ctype: locale})
		}
	}
	return all
})

var numeric = sync.OnceValue(func() []*Collation {
	all := make([]*Collation, endStandard-firstNumeric)
	for i, c := range standard()[:len(all)] {
		if c != nil && !strings.Contains(c.ICULocale, "-u-") {
			all[i] = &Collation{OID: uint32(firstNumeric + i), Provider: 'i', Encoding: c.Encoding, ICULocale: c.ICULocale + numericOption}
			all[i].prepare()
		}
	}
	return all
})

// IsStandard reports whether a predefined collation is a standard one.
func IsStandard(oid uint32) bool { return oid >= firstICU && oid < endStandard }

func findStandard(oid uint32) *Collation {
	if oid >= firstNumeric {
		return numeric()[oid-firstNumeric]
	}
	return standard()[(oid-firstICU)%(firstDefault-firstICU)]
}

// standardOf returns the standard collation that has the name of a predefined one.
func standardOf(oid uint32) uint32 {
	switch {
	case oid == oidUnicode:
		return standardUCA
	case oid >= firstLegacyICU:
		return oid - firstLegacyICU + firstICU
	}
	return oid
}

func (c *Collation) openOrder() order {
	if c.Provider == 'c' {
		return libc.Open(c.Collate)
	}
	o, err := icuorder.Open(c.ICULocale)
	if err != nil {
		panic("a stored collation is invalid: " + err.Error()) // CheckICU has accepted it
	}
	return o
}

// CheckICU returns an error if a standard collation cannot have an ICU locale.
func CheckICU(locale string) error { return icuorder.Check(locale) }

// VersionOf returns the version of a predefined collation's order, or "" if it has none.
func VersionOf(oid uint32) string {
	switch c := find(oid); {
	case c == nil:
	case c.Provider == 'b':
		return BuiltinVersion
	case c.Provider == 'i' && IsStandard(oid):
		return icuorder.Version
	case c.Provider == 'i':
		return Version
	case IsStandard(oid):
		return libc.Version
	}
	return ""
}

// Set is the predefined collations of a database, identified by its default collation (desc.Database.Collation). The zero value is
// that of earlier releases, without standard collations.
type Set uint32

// CodePoints is the set with standard collations whose default one sorts by code point.
const CodePoints Set = oidDefault

// LibcSet returns the set whose default collation has a locale of the C library.
func LibcSet(locale string) (Set, bool) {
	if IsCodePointLocale(locale) {
		return CodePoints, true
	}
	oid, ok := CodePoints.Located(locale)
	if !ok {
		return CodePoints, false
	}
	return Set(oid - firstICU + firstDefault), true
}

// ICUSet returns the set whose default collation has an ICU locale: a predefined one, perhaps with numeric ordering.
func ICUSet(locale string) (Set, bool) {
	tag, ok := LanguageTag(locale)
	first := uint32(firstDefault)
	if plain, found := strings.CutSuffix(strings.TrimSuffix(tag, "-true"), numericOption); found {
		tag, first = plain, firstNumeric
	}
	oid, found := CodePoints.Named(tag+"-x-icu", compat.PG15)
	if !ok || !found {
		return CodePoints, false
	}
	return Set(oid - firstICU + first), true
}

// IsCodePointLocale reports whether a locale of the C library sorts by code point.
func IsCodePointLocale(locale string) bool {
	language, _, _ := strings.Cut(locale, ".")
	return language == "C" || language == "POSIX"
}

// Locale returns the collation whose order the default one has, or nil if that sorts by code point.
func (s Set) Locale() *Collation {
	if !IsStandard(uint32(s)) {
		return nil
	}
	return findStandard(uint32(s))
}

// Own returns the OID that a collation has in the database. For the default collation that depends on the locale.
func (s Set) Own(oid uint32) uint32 {
	switch {
	case s == 0:
		return oid
	case oid == oidDefault:
		return uint32(s)
	case oid < firstOwn:
		return standardOf(oid)
	}
	return oid
}

// Has reports whether the set has a predefined collation, rather than another one of the same name.
func (s Set) Has(oid uint32) bool {
	if s == 0 {
		return !IsStandard(oid)
	}
	return standardOf(oid) == oid
}

// All lists the collations.
func (s Set) All() (all []*Collation) {
	if s == 0 {
		return list
	}
	all = sliceutil.Filter(list, func(c *Collation) bool { return c.Provider != 'i' })
	for _, c := range standard() {
		if c != nil {
			all = append(all, c)
		}
	}
	return all
}

// Named finds a collation that is an ordinary member of pg_catalog at a level.
func (s Set) Named(name string, level compat.Level) (uint32, bool) {
	if oid, ok := NamedAt(name, level); ok || s == 0 {
		return s.Own(oid), ok
	}
	for _, c := range standard()[firstLibc-firstICU:] {
		if c != nil && c.Name == name {
			return c.OID, true
		}
	}
	return 0, false
}

// Located finds the collation of the C library that has a locale.
func (s Set) Located(locale string) (uint32, bool) {
	if oid, ok := Located(locale); ok || s == 0 {
		return oid, ok
	}
	name, ok := libc.Canonical(locale)
	if !ok {
		return 0, false
	}
	return s.Named(name, compat.PG15)
}
