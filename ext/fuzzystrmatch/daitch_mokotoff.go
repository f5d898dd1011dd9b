package fuzzystrmatch

import (
	"cmp"
	"maps"
	"strings"
	"sync"
	"unicode"

	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// A sound has its digits at the start of a name, before a vowel, and elsewhere.
type sound [3]string

func (s sound) vowel() bool { return s[0] == "0" || s[0] == "1" }

// soundChart is the Daitch-Mokotoff coding chart. Letters that are listed twice have two pronunciations.
var soundChart = sync.OnceValue(func() map[string][]sound {
	chart := map[string][]sound{}
	add := func(start, beforeVowel, other, spellings string) {
		for _, letters := range strings.Fields(spellings) {
			chart[letters] = append(chart[letters], sound{start, beforeVowel, other})
		}
	}
	add("0", "", "", "A E I O U")
	add("0", "1", "", "AI AJ AY EI EJ EY OI OJ OY UI UJ UY UE")
	add("0", "7", "", "AU")
	add("1", "1", "", "EU")
	add("1", "", "", "IA IE IO IU J Y")
	add("", "", "6", "Ą Ę")
	add("", "", "", "Ą Ę")
	add("2", "4", "4", "SCHTSCH SCHTSH SCHTCH SHTCH SHCH SHTSH STCH STSCH SC STRZ STRS STSH SZCZ SZCS ZDZ ZDZH ZHDZH")
	add("2", "43", "43", "SHT SCHT SCHD ST SZT SHD SZD SD ZD ZHD")
	add("3", "3", "3", "D DT T TH Ţ Ț")
	add("5", "5", "5", "C CH CK G K KH Q")
	add("5", "5", "", "H")
	add("5", "54", "54", "CHS KS X")
	add("6", "6", "6", "M N")
	add("66", "66", "66", "MN NM")
	add("7", "7", "7", "B F FB P PF PH V W")
	add("8", "8", "8", "L")
	add("9", "9", "9", "R")
	add("94", "94", "94", "RS RZ")
	add("45", "45", "45", "CK")
	add("4", "4", "4", `C CH CS CSZ CZ CZS DRS DRZ DS DSH DSZ DZ DZH DZS J RS RZ S SCH SH SZ Ţ Ț
		TC TCH TRS TRZ TS TSCH TSH TSZ TTCH TTS TTSCH TTSZ TTZ TZ TZS Z ZH ZS ZSCH ZSH`)
	return chart
})

// chartLetter returns the letter under which the chart lists r, or -1.
func chartLetter(r rune) rune {
	const latin1 = "AAAAAAECEEEEIIIIDNOOOOO OUUUUYDSAAAAAAECEEEEIIIIDNOOOOO OUUUUYDY"
	if r >= 'À' && r <= 'ÿ' {
		r = rune(latin1[r-'À'])
	}
	if r <= unicode.MaxASCII && unicode.IsLetter(r) || strings.ContainsRune("ĄąĘęŢţȚț", r) {
		return unicode.ToUpper(r)
	}
	return -1
}

// nextSounds returns the pronunciations of the longest listed prefix of letters, and the remaining letters.
func nextSounds(letters string) ([]sound, string) {
	for n := min(len(letters), len("SCHTSCH")); n > 0; n-- {
		if sounds := soundChart()[letters[:n]]; sounds != nil {
			return sounds, letters[n:]
		}
	}
	return nil, ""
}

const soundCodeLength = 6

// The positions in a sound.
const atStart, beforeVowel, elsewhere = 0, 1, 2

// silent stands for the digit of a sound that has none.
const silent = 'X'

// A history is what all pronunciations that have led to a prefix of a code know of their last sound. As in PostgreSQL
// they are merged, which decides the codes of some runs of ambiguous letters.
type history struct {
	digit, other byte // its first and latest different digit, or 0
	assumed      int  // the positions by which it was coded, combined by OR
}

func (h *history) add(digit byte, position int) {
	if h.assumed |= position; h.digit == 0 {
		h.digit = digit
	} else if digit != h.digit {
		h.other = digit
	}
}

// A coder extends the prefixes of all codes of a name by one sound at a time.
type coder struct {
	before, after map[string]history // by prefix: when it was last reached, and by the current sound
	open          []string           // the prefixes at which pronunciations end so far
	codes         []string
}

// extend adds the digits of a sound from the nth on to a prefix. The previous sound must have been coded by the position
// expected, and this one is coded by position.
func (c *coder) extend(prefix, digits string, n, expected, position int) {
	last, digit := c.before[prefix], digits[n]
	if _, touched := c.after[prefix]; !touched {
		c.after[prefix] = history{}
	}
	if last.assumed != 0 && last.assumed&expected == 0 {
		return
	}
	var reached []string
	if digit == silent || n == 0 && (digit == last.digit || digit == last.other) { // adjacent equal sounds count once
		reached = append(reached, prefix)
	}
	if digit != silent && (n > 0 || digit != last.digit || last.other != 0) {
		if longer := prefix + string(digit); len(longer) == soundCodeLength {
			c.codes = sliceutil.AppendUnique(c.codes, longer)
		} else {
			reached = append(reached, longer)
		}
	}
	for _, p := range reached {
		h := c.after[p]
		h.add(digit, position)
		c.after[p] = h
		if n++; n < len(digits) { // so the second of two prefixes skips a digit, as it does in PostgreSQL
			c.extend(p, digits, n, expected, position)
		} else {
			c.open = sliceutil.AppendUnique(c.open, p)
		}
	}
}

// positionBefore returns by which position a sound is coded if s follows it.
func positionBefore(s sound) int {
	if s.vowel() {
		return beforeVowel
	}
	return elsewhere
}

// soundCodes returns the six-digit codes of all pronunciations of a name, or nil if it has no letters.
func soundCodes(name string) []string {
	sounds, rest := nextSounds(strings.Map(chartLetter, name))
	if sounds == nil {
		return nil
	}
	c := coder{before: map[string]history{}, open: []string{""}}
	for first := true; sounds != nil && c.open != nil; first = false {
		following, after := nextSounds(rest)
		ahead, prefixes := following, c.open
		if ahead == nil {
			ahead = []sound{{}}
		}
		maps.Copy(c.before, c.after)
		c.after, c.open = map[string]history{}, nil
		for _, prefix := range prefixes {
			for _, s := range sounds {
				for _, next := range ahead {
					position := positionBefore(next)
					if first {
						position = atStart
					}
					c.extend(prefix, cmp.Or(s[position], string(silent)), 0, positionBefore(s), position)
				}
			}
		}
		sounds, rest = following, after
	}
	for _, prefix := range c.open {
		c.codes = append(c.codes, prefix+strings.Repeat("0", soundCodeLength-len(prefix)))
	}
	return c.codes
}

func daitchMokotoff(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	if codes := soundCodes(args[0].String(i)); codes != nil {
		out.SetBytes(i, array.OfTexts(codes))
	} else {
		out.SetNull(i)
	}
	return nil
}
