// Package text implements comparison, LIKE, regular expressions, casts and the functions of character and binary strings
// (PostgreSQL manual, 9.4 and 9.5).
//
// Positions and lengths count characters. Text is UTF-8, and an ASCII-only string is processed as bytes.
//
// Invariant: strings are ordered by their collation. Equality is bytewise, except under a nondeterministic collation.
package text

import (
	"strings"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Table lists the kernels.
func Table() function.Table {
	t := function.Table{}
	comparisons(t)
	for name, impl := range t {
		if !strings.Contains(name, "_pattern_") {
			impl.Collated = function.Comparison
			t[name] = impl
		}
	}
	hashes(t)
	likes(t)
	casts(t)
	strings_(t)
	caseConversions(t)
	trims(t)
	binaries(t)
	splits(t)
	formats(t)
	encodings(t)
	unicodes(t)
	unicodeProperties(t)
	byteaConversions(t)
	identifiers(t)
	regexes(t)
	nondeterministic(t)
	for what, names := range exact {
		for _, name := range strings.Fields(names) {
			impl := t[name]
			impl.Exact, impl.Collated = what, needsCollation[what]
			t[name] = impl
		}
	}
	return t
}

// exact lists the functions that do not support nondeterministic collations, by the name of the operation in that error.
var exact = map[string]string{
	"LIKE":  "textlike textnlike namelike namenlike",
	"ILIKE": "texticlike texticnlike nameiclike nameicnlike",
	"regular expressions": `textregexeq textregexne texticregexeq texticregexne nameregexeq nameregexne nameicregexeq nameicregexne
		regexp_like regexp_like_no_flags regexp_match regexp_match_no_flags regexp_matches regexp_matches_no_flags regexp_split_to_array
		regexp_split_to_array_no_flags regexp_split_to_table regexp_split_to_table_no_flags regexp_count regexp_count_no_flags
		regexp_count_no_start regexp_instr regexp_instr_no_subexpr regexp_instr_no_flags regexp_instr_no_endoption regexp_instr_no_n
		regexp_instr_no_start regexp_substr regexp_substr_no_subexpr regexp_substr_no_flags regexp_substr_no_n regexp_substr_no_start
		textregexsubstr textregexreplace_noopt textregexreplace textregexreplace_extended textregexreplace_extended_no_flags
		textregexreplace_extended_no_n substring(text,text,text)`,
	"substring searches": "textpos replace_text split_part text_starts_with text_to_array text_to_array_null text_to_table text_to_table_null",
}

// needsCollation has the names of those operations in the error for an indeterminate collation. LIKE needs no collation.
var needsCollation = map[string]string{"ILIKE": "ILIKE", "regular expressions": "regular expression", "substring searches": function.Comparison}

// collated orders text under the call's collation.
func collated(c *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
	if collate.Bytewise(uint32(c.Collation)) {
		return vector.Compare(a, i, b, j)
	}
	return collate.Compare(uint32(c.Collation), a.String(i), b.String(j))
}

// padded orders char(n) without its trailing blanks.
func padded(c *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
	return collate.Compare(uint32(c.Collation), kernel.TrimBlanks(a.String(i)), kernel.TrimBlanks(b.String(j)))
}

// paddedEqual is 0 for values of char(n) that are equal.
func paddedEqual(c *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
	if collate.Loose(uint32(c.Collation)) {
		return padded(c, a, i, b, j)
	}
	return paddedBytes(c, a, i, b, j)
}

// equality compares texts by their bytes unless the collation is nondeterministic.
func equality(op loop.Op) function.Impl {
	same, loose := loop.BytesEqual(op), loop.Compare(op, collated)
	return function.Impl{Eval: func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if collate.Loose(uint32(c.Collation)) {
			return loose.Eval(c, args, sel, out)
		}
		return same.Eval(c, args, sel, out)
	}}
}

// paddedBytes is padded by bytes.
func paddedBytes(_ *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
	return collate.Compare(uint32(types.CCollation), kernel.TrimBlanks(a.String(i)), kernel.TrimBlanks(b.String(j)))
}

func comparisons(t function.Table) {
	t["texteq"], t["textne"] = equality(loop.EQ), equality(loop.NE)
	for _, pair := range [][2]string{{"name", ""}, {"name", "text"}, {"text", "name"}} {
		t[pair[0]+"eq"+pair[1]], t[pair[0]+"ne"+pair[1]] = equality(loop.EQ), equality(loop.NE)
		for _, op := range []loop.Op{loop.LT, loop.LE, loop.GT, loop.GE} {
			t[pair[0]+loop.Suffixes[op]+pair[1]] = loop.Compare(op, collated)
		}
	}
	t["byteaeq"], t["byteane"] = loop.BytesEqual(loop.EQ), loop.BytesEqual(loop.NE)
	for _, op := range []loop.Op{loop.LT, loop.LE, loop.GT, loop.GE} {
		t["text_"+loop.Suffixes[op]] = loop.Compare(op, collated)
		t["text_pattern_"+loop.Suffixes[op]] = loop.Compare(op, loop.Bytewise)
		t["bpchar_pattern_"+loop.Suffixes[op]] = loop.Compare(op, paddedBytes)
		t["bytea"+loop.Suffixes[op]] = loop.Compare(op, loop.Bytewise)
		t["bpchar"+loop.Suffixes[op]] = loop.Compare(op, padded)
	}
	t["bpchareq"], t["bpcharne"] = loop.Compare(loop.EQ, paddedEqual), loop.Compare(loop.NE, paddedEqual)
	t["bttextcmp"], t["btnamecmp"], t["btnametextcmp"], t["bttextnamecmp"] = loop.Cmp(collated), loop.Cmp(collated), loop.Cmp(collated), loop.Cmp(collated)
	t["bttext_pattern_cmp"], t["btbpchar_pattern_cmp"] = loop.Cmp(loop.Bytewise), loop.Cmp(paddedBytes)
	t["bpcharcmp"], t["byteacmp"] = loop.Cmp(padded), loop.Cmp(loop.Bytewise)
	t["text_larger"], t["text_smaller"] = loop.Pick(true, collated), loop.Pick(false, collated)
	t["bpchar_larger"], t["bpchar_smaller"] = loop.Pick(true, padded), loop.Pick(false, padded)
	loop.All(t, "uuid_", loop.Bytewise)
	t["uuid_eq"], t["uuid_ne"] = loop.BytesEqual(loop.EQ), loop.BytesEqual(loop.NE)
	t["uuid_cmp"] = loop.Cmp(loop.Bytewise)
	t["gin_compare_jsonb"] = loop.Cmp(loop.Bytewise)
}

func hashes(t function.Table) {
	plain := func(name, extended string, trim bool) {
		hash := func(c *function.Call, s string, seed uint64) uint64 {
			if trim {
				s = kernel.TrimBlanks(s)
			}
			return loop.HashText(s, c.Collation, seed)
		}
		one := function.Map1C(func(c *function.Call, s string) (int32, error) { return int32(hash(c, s, 0)), nil })
		two := function.Map2C(func(c *function.Call, s string, seed int64) (int64, error) {
			return int64(hash(c, s, uint64(seed))), nil
		})
		one.CanRaise, two.CanRaise = false, false
		t[name], t[extended] = one, two
	}
	plain("hashtext", "hashtextextended", false)
	plain("hashname", "hashnameextended", false)
	plain("hashbpchar", "hashbpcharextended", true)
	plain("uuid_hash", "uuid_hash_extended", false)
	plain("hashvarlena", "hashvarlenaextended", false)
}
