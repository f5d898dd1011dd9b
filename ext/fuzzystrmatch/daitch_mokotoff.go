package fuzzystrmatch

import (
	"slices"
	"strings"
	"sync"
	"unicode"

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

// A reading is one pronunciation of the beginning of a name.
type reading struct {
	code        string
	last        string // the digits of the previous sound
	beforeVowel bool   // what was assumed about the next sound
}

func (r reading) extend(s sound, first, beforeVowel bool) reading {
	digits := s[2]
	if first {
		digits = s[0]
	} else if beforeVowel {
		digits = s[1]
	}
	if digits != "" && strings.HasSuffix(r.last, digits[:1]) { // adjacent equal sounds count once
		return reading{r.code + digits[1:], digits, beforeVowel}
	}
	return reading{r.code + digits, digits, beforeVowel}
}

// soundCodes returns the six-digit codes of all pronunciations of a name, or nil if it has no letters.
func soundCodes(name string) (codes []string) {
	const zeros = "000000"
	sounds, rest := nextSounds(strings.Map(chartLetter, name))
	if sounds == nil {
		return nil
	}
	readings := []reading{{}}
	for first := true; sounds != nil && readings != nil; first = false {
		following, after := nextSounds(rest)
		ahead := following
		if ahead == nil {
			ahead = []sound{{}}
		}
		var longer []reading
		for _, r := range readings {
			for _, s := range sounds {
				if !first && r.beforeVowel != s.vowel() {
					continue
				}
				for _, next := range ahead {
					if x := r.extend(s, first, next.vowel()); len(x.code) >= len(zeros) {
						codes = appendNew(codes, x.code[:len(zeros)])
					} else {
						longer = appendNew(longer, x)
					}
				}
			}
		}
		readings, sounds, rest = groupByCode(longer), following, after
	}
	for _, r := range readings {
		codes = appendNew(codes, r.code+zeros[len(r.code):])
	}
	return codes
}

// groupByCode makes readings with equal codes adjacent, which gives the results PostgreSQL's order.
func groupByCode(readings []reading) []reading {
	first := func(r reading) int {
		return slices.IndexFunc(readings, func(o reading) bool { return o.code == r.code })
	}
	return slices.SortedStableFunc(slices.Values(readings), func(a, b reading) int { return first(a) - first(b) })
}

func appendNew[T comparable](list []T, x T) []T {
	if slices.Contains(list, x) {
		return list
	}
	return append(list, x)
}

func daitchMokotoff(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	if codes := soundCodes(args[0].String(i)); codes != nil {
		out.SetBytes(i, array.OfTexts(codes))
	} else {
		out.SetNull(i)
	}
	return nil
}
