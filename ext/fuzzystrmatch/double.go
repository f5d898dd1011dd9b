package fuzzystrmatch

import (
	"slices"
	"strings"
)

// Double metaphone gives two codes for a word, of which the second is for names from other languages. Each letter has rules in
// their order, of which the first that fits counts.

// name is a word that is being read. Behind its end are blanks.
type name struct {
	text      string // in capitals
	length    int
	at        int
	slavic    bool // or germanic, as K, W and CZ tell
	primary   strings.Builder
	secondary strings.Builder
}

// codeLength is how long a code is at most.
const codeLength = 4

func doubleMetaphone(s string) (primary, secondary string) {
	text := []byte(s + "     ")
	for i, c := range text {
		text[i] = upper(c)
	}
	w := &name{text: string(text), length: len(s)}
	w.slavic = strings.ContainsAny(w.text, "WK") || strings.Contains(w.text, "CZ")
	if w.has(0, "GN", "KN", "PN", "WR", "PS") {
		w.at = 1
	}
	if w.has(0, "X") {
		w.sounds("S", "S", 1)
	}
	for w.at < w.length && (w.primary.Len() < codeLength || w.secondary.Len() < codeLength) {
		c := w.text[w.at]
		if read := letters[c]; read != nil {
			read(w)
		} else if sound := plain[c]; sound != "" { // doubled letters sound as one
			w.sounds(sound, sound, w.double(string(c)))
		} else {
			w.at++
		}
	}
	cut := func(b *strings.Builder) string { return b.String()[:min(b.Len(), codeLength)] }
	return cut(&w.primary), cut(&w.secondary)
}

// sounds adds to both codes, and goes on by some letters.
func (w *name) sounds(primary, secondary string, letters int) {
	w.primary.WriteString(primary)
	w.secondary.WriteString(secondary)
	w.at += letters
}

func (w *name) both(sound string, letters int) { w.sounds(sound, sound, letters) }

// has tells whether one of some texts stands at a place of the word.
func (w *name) has(at int, list ...string) bool {
	if at < 0 || at >= len(w.text) {
		return false
	}
	return slices.ContainsFunc(list, func(text string) bool { return strings.HasPrefix(w.text[at:], text) })
}

// near is has, at a place from the current letter on.
func (w *name) near(offset int, list ...string) bool { return w.has(w.at+offset, list...) }

// one tells whether one of some letters stands near the current one.
func (w *name) one(offset int, letters string) bool {
	at := w.at + offset
	return at >= 0 && at < len(w.text) && strings.IndexByte(letters, w.text[at]) >= 0
}

func (w *name) vowel(offset int) bool { return w.one(offset, "AEIOUY") }

// double is 2 if the next letter belongs to the current one, else 1.
func (w *name) double(letters string) int {
	if w.one(1, letters) {
		return 2
	}
	return 1
}

func (w *name) first() bool { return w.at == 0 }
func (w *name) last() bool  { return w.at == w.length-1 }

// germanic tells names that begin so.
func (w *name) germanic() bool { return w.has(0, "VAN ", "VON ", "SCH") }

// plain are the letters that always sound the same.
var plain = map[byte]string{'F': "F", 'K': "K", 'N': "N", 'Q': "K", 'V': "F"}

var letters map[byte]func(*name)

func init() {
	vowel := func(w *name) {
		if w.first() {
			w.both("A", 1)
		} else {
			w.at++
		}
	}
	letters = map[byte]func(*name){'A': vowel, 'E': vowel, 'I': vowel, 'O': vowel, 'U': vowel, 'Y': vowel,
		'B': func(w *name) { w.both("P", w.double("B")) },
		'C': (*name).c, 'D': (*name).d, 'G': (*name).g, 'H': (*name).h, 'J': (*name).j, 'L': (*name).l, 'M': (*name).m, 'P': (*name).p, 'R': (*name).r,
		'S': (*name).s, 'T': (*name).t, 'W': (*name).w, 'X': (*name).x, 'Z': (*name).z,
		0xc7: func(w *name) { w.both("S", 1) }, // Ç and Ñ in Latin 1
		0xd1: func(w *name) { w.both("N", 1) }}
}

func (w *name) c() {
	switch {
	case w.at > 1 && !w.vowel(-2) && w.near(-1, "ACH") && !w.one(2, "I") && (!w.one(2, "E") || w.near(-2, "BACHER", "MACHER")):
		w.both("K", 2)
	case w.first() && w.near(0, "CAESAR"):
		w.both("S", 2)
	case w.near(0, "CHIA"):
		w.both("K", 2)
	case w.near(0, "CH"):
		w.ch()
	case w.near(0, "CZ") && !w.near(-2, "WICZ"):
		w.sounds("S", "X", 2)
	case w.near(1, "CIA"):
		w.both("X", 3)
	case w.near(0, "CC") && !(w.at == 1 && w.has(0, "M")):
		switch {
		case !w.one(2, "IEH") || w.near(2, "HU"):
			w.both("K", 2)
		case w.at == 1 && w.has(0, "A") || w.near(-1, "UCCEE", "UCCES"):
			w.both("KS", 3)
		default:
			w.both("X", 3)
		}
	case w.near(0, "CK", "CG", "CQ"):
		w.both("K", 2)
	case w.near(0, "CIO", "CIE", "CIA"):
		w.sounds("S", "X", 2)
	case w.near(0, "CI", "CE", "CY"):
		w.both("S", 2)
	case w.near(1, " C", " Q", " G"):
		w.both("K", 3)
	case w.one(1, "CKQ") && !w.near(1, "CE", "CI"):
		w.both("K", 2)
	default:
		w.both("K", 1)
	}
}

func (w *name) ch() {
	switch {
	case !w.first() && w.near(0, "CHAE"):
		w.sounds("K", "X", 2)
	case w.first() && w.near(1, "HARAC", "HARIS", "HOR", "HYM", "HIA", "HEM") && !w.has(0, "CHORE"):
		w.both("K", 2)
	case w.germanic(), w.near(-2, "ORCHES", "ARCHIT", "ORCHID"), w.one(2, "TS"), (w.first() || w.one(-1, "AOUE")) && w.one(2, "LRNMBHFVW "):
		w.both("K", 2)
	case w.first():
		w.both("X", 2)
	case w.has(0, "MC"):
		w.both("K", 2)
	default:
		w.sounds("X", "K", 2)
	}
}

func (w *name) d() {
	switch {
	case w.near(0, "DG") && w.one(2, "IEY"):
		w.both("J", 3)
	case w.near(0, "DG"):
		w.both("TK", 2)
	default:
		w.both("T", w.double("DT"))
	}
}

func (w *name) g() {
	switch {
	case w.one(1, "H"):
		w.gh()
	case w.one(1, "N"):
		switch {
		case w.at == 1 && w.vowel(-1) && !w.slavic:
			w.sounds("KN", "N", 2)
		case !w.near(2, "EY") && !w.slavic:
			w.sounds("N", "KN", 2)
		default:
			w.both("KN", 2)
		}
	case w.near(1, "LI") && !w.slavic:
		w.sounds("KL", "L", 2)
	case w.first() && w.near(1, "Y", "ES", "EP", "EB", "EL", "EY", "IB", "IL", "IN", "IE", "EI", "ER"):
		w.sounds("K", "J", 2)
	case w.near(1, "ER", "Y") && !w.has(0, "DANGER", "RANGER", "MANGER") && !w.one(-1, "EI") && !w.near(-1, "RGY", "OGY"):
		w.sounds("K", "J", 2)
	case w.one(1, "EIY"), w.near(-1, "AGGI", "OGGI"):
		switch {
		case w.germanic(), w.near(1, "ET"):
			w.both("K", 2)
		case w.near(1, "IER "):
			w.both("J", 2)
		default:
			w.sounds("J", "K", 2)
		}
	default:
		w.both("K", w.double("G"))
	}
}

func (w *name) gh() {
	switch {
	case !w.first() && !w.vowel(-1):
		w.both("K", 2)
	case w.first() && w.one(2, "I"):
		w.both("J", 2)
	case w.first():
		w.both("K", 2)
	case w.one(-2, "BHD"), w.one(-3, "BHD"), w.one(-4, "BH"):
		w.at += 2
	case w.one(-1, "U") && w.one(-3, "CGLRT"):
		w.both("F", 2)
	case !w.one(-1, "I"):
		w.both("K", 2)
	default:
		w.at += 2
	}
}

func (w *name) h() {
	if (w.first() || w.vowel(-1)) && w.vowel(1) {
		w.both("H", 2)
	} else {
		w.at++
	}
}

func (w *name) j() {
	spanish := w.has(0, "SAN ")
	switch {
	case spanish, w.first() && w.near(0, "JOSE "):
		w.both("H", 1)
		return
	case w.near(0, "JOSE"):
		w.sounds("J", "H", 1)
		return
	case w.first():
		w.sounds("J", "A", 0)
	case w.vowel(-1) && !w.slavic && w.one(1, "AO"):
		w.sounds("J", "H", 0)
	case w.last():
		w.sounds("J", "", 0)
	case !w.one(1, "LTKSNMBZ") && !w.one(-1, "SKL"):
		w.both("J", 0)
	}
	w.at += w.double("J")
}

func (w *name) l() {
	if w.one(1, "L") && (w.at == w.length-3 && w.near(-1, "ILLO", "ILLA", "ALLE") ||
		(w.has(w.length-2, "AS", "OS") || w.has(w.length-1, "A", "O")) && w.near(-1, "ALLE")) {
		w.sounds("L", "", 2)
		return
	}
	w.both("L", w.double("L"))
}

func (w *name) m() {
	if w.near(-1, "UMB") && (w.at+1 == w.length-1 || w.near(2, "ER")) {
		w.both("M", 2)
		return
	}
	w.both("M", w.double("M"))
}

func (w *name) p() {
	if w.one(1, "H") {
		w.both("F", 2)
		return
	}
	w.both("P", w.double("PB"))
}

func (w *name) r() {
	if w.last() && !w.slavic && w.near(-2, "IE") && !w.near(-4, "ME", "MA") {
		w.sounds("", "R", 1)
		return
	}
	w.both("R", w.double("R"))
}

func (w *name) s() {
	switch {
	case w.near(-1, "ISL", "YSL"):
		w.at++
	case w.first() && w.near(0, "SUGAR"):
		w.sounds("X", "S", 1)
	case w.near(0, "SHEIM", "SHOEK", "SHOLM", "SHOLZ"):
		w.both("S", 2)
	case w.near(0, "SH"):
		w.both("X", 2)
	case w.near(0, "SIO", "SIA") && !w.slavic:
		w.sounds("S", "X", 3)
	case w.near(0, "SIO", "SIA"):
		w.both("S", 3)
	case w.first() && w.one(1, "MNLW"), w.one(1, "Z"):
		w.sounds("S", "X", w.double("Z"))
	case w.near(0, "SCHER", "SCHEN"):
		w.sounds("X", "SK", 3)
	case w.near(0, "SCHOO", "SCHUY", "SCHED", "SCHEM"):
		w.both("SK", 3)
	case w.near(0, "SCH") && w.first() && !w.vowel(3) && !w.one(3, "W"):
		w.sounds("X", "S", 3)
	case w.near(0, "SCH"):
		w.both("X", 3)
	case w.near(0, "SC") && w.one(2, "IEY"):
		w.both("S", 3)
	case w.near(0, "SC"):
		w.both("SK", 3)
	case w.last() && w.near(-2, "AI", "OI"):
		w.sounds("", "S", 1)
	default:
		w.both("S", w.double("SZ"))
	}
}

func (w *name) t() {
	switch {
	case w.near(0, "TION", "TIA", "TCH"):
		w.both("X", 3)
	case w.near(0, "TH", "TTH") && (w.near(2, "OM", "AM") || w.germanic()):
		w.both("T", 2)
	case w.near(0, "TH", "TTH"):
		w.sounds("0", "T", 2)
	default:
		w.both("T", w.double("TD"))
	}
}

func (w *name) w() {
	if w.near(0, "WR") {
		w.both("R", 2)
		return
	}
	switch {
	case w.first() && w.vowel(1):
		w.sounds("A", "F", 0)
	case w.first() && w.one(1, "H"):
		w.both("A", 0)
	}
	switch {
	case w.last() && w.vowel(-1), w.near(-1, "EWSKI", "EWSKY", "OWSKI", "OWSKY"), w.has(0, "SCH"):
		w.sounds("", "F", 1)
	case w.near(0, "WICZ", "WITZ"):
		w.sounds("TS", "FX", 4)
	default:
		w.at++
	}
}

func (w *name) x() {
	if !w.last() || !w.near(-3, "IAU", "EAU") && !w.near(-2, "AU", "OU") {
		w.both("KS", 0)
	}
	w.at += w.double("CX")
}

func (w *name) z() {
	switch {
	case w.one(1, "H"):
		w.both("J", 2)
	case w.near(1, "ZO", "ZI", "ZA"), w.slavic && !w.first() && !w.one(-1, "T"):
		w.sounds("S", "TS", w.double("Z"))
	default:
		w.both("S", w.double("Z"))
	}
}
