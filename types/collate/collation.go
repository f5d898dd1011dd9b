// Package collate compares text under collations.
//
// "C", "POSIX" and the default collation of a database without a locale compare bytes. Every other collation follows its
// language, and breaks ties bytewise, so only identical strings are equal (a deterministic collation). A user may also create a
// nondeterministic one (Loose), which does not break ties.
//
// The standard collations (standard.go) order as ICU and glibc do. Databases of earlier releases keep ICU collations that are
// implemented by golang.org/x/text/collate.
package collate

import (
	"cmp"
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"

	"datapunk/internal/ctype"
)

//go:embed facts/collation.tsv
var facts string

// Version names the order of ICU collations, as pg_collation has it: another one may order differently.
const Version = "CLDR " + collate.CLDRVersion

// Collation is one row of pg_collation.
type Collation struct {
	OID                       uint32
	Name                      string
	Provider                  byte // d default, c libc, i ICU, b builtin
	Encoding                  int32
	Collate, Ctype, ICULocale string // "\N" is null
	loose                     bool
	passes                    []pass
	order                     func() order // set instead of passes in a standard collation
}

// pass is one level of comparison. The next pass breaks its ties.
type pass struct {
	shape     func(string) string // transforms the text before the comparison; may be nil
	collators *sync.Pool          // nil compares bytes
}

// collator holds buffers, and so is for one goroutine at a time.
type collator struct {
	*collate.Collator
	keys collate.Buffer
}

var list, byName, byOID = load()

func load() ([]*Collation, map[string]*Collation, map[uint32]*Collation) {
	var list []*Collation
	names, oids := map[string]*Collation{}, map[uint32]*Collation{}
	for _, line := range strings.Split(facts, "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		f := strings.Split(line, "\t")
		oid, _ := strconv.ParseUint(f[0], 10, 32)
		encoding, _ := strconv.Atoi(f[4])
		c := &Collation{OID: uint32(oid), Name: f[1], Provider: f[2][0], Encoding: int32(encoding),
			Collate: f[5], Ctype: f[6], ICULocale: f[7]}
		c.prepare()
		list = append(list, c)
		names[c.Name], oids[c.OID] = c, c
	}
	return list, names, oids
}

// prepare builds a collation's passes. Extra passes implement the locale options that x/text lacks: ka-shifted ignores spaces
// and punctuation, kf-upper sorts upper case first, and kc distinguishes case where accents are ignored.
func (c *Collation) prepare() {
	if IsStandard(c.OID) {
		c.order = sync.OnceValue(c.openOrder)
		return
	}
	tag := c.language()
	by := func(tag language.Tag, shape func(string) string) pass {
		for _, key := range []string{"ka", "kc", "kf"} {
			if less, err := tag.SetTypeForKey(key, ""); err == nil {
				tag = less
			}
		}
		return pass{shape, &sync.Pool{New: func() any { return &collator{Collator: collate.New(tag, collate.OptionsFromTag(tag))} }}}
	}
	var shape func(string) string
	also := func(f func(string) string) func(string) string { return f }
	if tag.TypeForKey("ka") == "shifted" {
		shape = words
		also = func(f func(string) string) func(string) string { return func(s string) string { return f(words(s)) } }
	}
	upper := tag.TypeForKey("kf") == "upper"
	switch strength := tag.TypeForKey("ks"); {
	case strength == "level1" && caseLevel(tag):
		c.passes = []pass{by(tag, shape), {shape: also(func(s string) string { return cases(s, upper) })}}
	case upper && strength != "level1" && strength != "level2":
		without, err := tag.SetTypeForKey("ks", "level2")
		if err != nil {
			without = tag
		}
		c.passes = []pass{by(without, shape), by(tag, also(func(s string) string { return strings.Map(swapped, s) }))}
	default:
		c.passes = []pass{by(tag, shape)}
	}
}

// caseLevel reports whether a locale has the option kc, which needs no value.
func caseLevel(tag language.Tag) bool {
	if slices.ContainsFunc(tag.Extensions(), func(e language.Extension) bool { return slices.Contains(e.Tokens(), "kc") }) {
		return tag.TypeForKey("kc") != "false"
	}
	return false
}

// words is a text without spaces and punctuation.
func words(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || ctype.In(r, unicode.P) {
			return -1
		}
		return r
	}, s)
}

// cases returns a byte for each letter that encodes its case, in the requested order.
func cases(s string, upperFirst bool) string {
	out := make([]byte, 0, len(s))
	for _, r := range s {
		if ctype.In(r, unicode.Mn) {
			continue
		}
		if ctype.In(r, unicode.Lu, unicode.Lt) != upperFirst {
			out = append(out, 2)
		} else {
			out = append(out, 1)
		}
	}
	return string(out)
}

func swapped(r rune) rune {
	if ctype.In(r, unicode.Lu) {
		return ctype.ToLower(r)
	}
	return ctype.ToUpper(r)
}

// firstOwn is the first OID of a collation that a user made.
const firstOwn = 16384

// own are the collations of users. A number is never used again.
var own sync.Map

// Register registers a user-defined collation with the order of another, or of its own ICU locale if that is not "". For the
// provider libc, locale is LC_CTYPE.
func Register(oid, as uint32, locale string, loose bool) {
	like := find(as)
	if like == nil || !loose && (locale == "" || locale == like.ICULocale) {
		own.Store(oid, like)
		return
	}
	c := *like
	if c.loose = loose; c.Provider == 'i' || c.Provider == 'b' {
		c.ICULocale = locale
	} else {
		c.Ctype = locale
	}
	c.prepare()
	own.Store(oid, &c)
}

// find returns a collation, or the one whose order it has, or nil.
func find(oid uint32) *Collation {
	if IsStandard(oid) {
		return findStandard(oid)
	} else if oid < firstOwn {
		return byOID[oid]
	}
	c, _ := own.Load(oid)
	found, _ := c.(*Collation)
	return found
}

// Loose reports whether a collation is nondeterministic: texts with different bytes may be equal.
func Loose(oid uint32) bool {
	if oid < firstOwn {
		return false
	}
	c := find(oid)
	return c != nil && c.loose
}

// options lists the supported BCP 47 collation keys.
var options = []string{"co", "ka", "kb", "kc", "kf", "kn", "ks"}

// Understood reports whether the order of an ICU locale is supported. As in ICU, an unknown language has the root order.
func Understood(locale string) bool {
	for _, e := range icu(locale).Extensions() {
		for i, word := range e.Tokens() {
			if i > 0 && len(word) == 2 && !slices.Contains(options, word) {
				return false
			}
		}
	}
	return true
}

// older are the options of locales as they were written before BCP 47, and their values.
var older = strings.NewReplacer("colstrength=", "ks-", "colnumeric=", "kn-", "colbackwards=", "kb-", "collation=", "co-", "colalternate=", "ka-",
	"colcaselevel=", "kc-", "colcasefirst=", "kf-", "primary", "level1", "secondary", "level2", "tertiary", "level3", "quaternary", "level4",
	"identical", "identic", "yes", "true", "no", "false", "phonebook", "phonebk", "traditional", "trad", ";", "-")

// icu is the language of an ICU locale.
func icu(locale string) language.Tag {
	name, old, ok := strings.Cut(locale, "@")
	if ok {
		name = cmp.Or(name, "und")
		name += "-u-" + older.Replace(strings.ToLower(old))
	}
	return language.Make(name)
}

// Located finds the collation of the C library that has a locale.
func Located(locale string) (uint32, bool) {
	if strings.EqualFold(locale, "C.utf-8") {
		locale = "C.utf8"
	}
	for _, c := range list {
		if c.Provider == 'c' && c.Collate == locale {
			return c.OID, true
		}
	}
	return 0, false
}

// Named finds a collation of PostgreSQL 15 by name.
func Named(name string) (uint32, bool) {
	c, ok := byName[name]
	if !ok || IsNewer(c.OID) {
		return 0, false
	}
	return c.OID, true
}

// Name returns a collation's name, or its number.
func Name(oid uint32) string {
	if oid >= firstDefault && oid < endStandard {
		oid = oidDefault
	}
	if c := find(oid); c != nil && oid < firstOwn {
		return c.Name
	}
	return strconv.FormatUint(uint64(oid), 10)
}

// Bytewise reports whether a collation orders by bytes; 0 (none) does.
func Bytewise(oid uint32) bool {
	switch oid {
	case 0, 100, 950, 951:
		return true
	}
	c := find(oid)
	return c == nil || c.Provider == 'b' || c.Provider == 'c' && c.order == nil
}

// language returns the collation's language, or the root if it names none.
func (c *Collation) language() language.Tag {
	if c.Provider == 'i' {
		return icu(c.ICULocale)
	}
	name, _, _ := strings.Cut(c.Collate, ".")
	return language.Make(name)
}

// HasCtypeC reports whether a collation of the provider libc has the LC_CTYPE C or POSIX.
func HasCtypeC(oid uint32) bool {
	c := find(oid)
	return c != nil && c.Provider == 'c' && (c.Ctype == "C" || c.Ctype == "POSIX")
}

// Compare orders two strings under a collation.
func Compare(oid uint32, a, b string) int {
	if Bytewise(oid) || a == b {
		return strings.Compare(a, b)
	}
	of := find(oid)
	if of.order != nil {
		if order := of.order().Compare(a, b); order != 0 {
			return order
		}
	}
	for _, p := range of.passes {
		if order := p.compare(a, b); order != 0 {
			return order
		}
	}
	if of.loose {
		return 0
	}
	return strings.Compare(a, b)
}

func (p *pass) compare(a, b string) int {
	if p.shape != nil {
		a, b = p.shape(a), p.shape(b)
	}
	if p.collators == nil {
		return strings.Compare(a, b)
	}
	c := p.collators.Get().(*collator)
	defer p.collators.Put(c)
	return c.CompareString(a, b)
}

// AppendKey appends the sort key of s: keys compare as bytes as strings compare
// under the collation, but for ties, which the caller breaks by the bytes of s unless the collation is Loose.
func AppendKey(dst []byte, oid uint32, s string) []byte {
	if Bytewise(oid) {
		return append(dst, s...)
	}
	of := find(oid)
	if of.order != nil {
		return of.order().AppendKey(dst, s)
	}
	for i, p := range of.passes {
		if i > 0 {
			dst = append(dst, 0, 0) // as between the levels of a key
		}
		dst = p.key(dst, s)
	}
	return dst
}

func (p *pass) key(dst []byte, s string) []byte {
	if p.shape != nil {
		s = p.shape(s)
	}
	if p.collators == nil {
		return append(dst, s...)
	}
	c := p.collators.Get().(*collator)
	defer p.collators.Put(c)
	c.keys.Reset()
	return append(dst, c.KeyFromString(&c.keys, s)...)
}
