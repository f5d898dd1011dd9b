package main

import (
	"math/rand/v2"
	"strings"
)

// random draws values as the standard wants them (2.1.6, 4.3.2).
type random struct{ *rand.Rand }

func newRandom(seed, stream uint64) random { return random{rand.New(rand.NewPCG(seed, stream))} }

func (r random) between(low, high int) int { return low + r.IntN(high-low+1) }

func (r random) percent(n int) bool { return r.IntN(100) < n }

// The constants of NURand. Those of last names differ between load and run by an amount that 2.1.6.1 allows.
const (
	customerC = 259
	itemC     = 7911
	loadNameC = 157
	runNameC  = 223
)

// uneven is NURand: some values are drawn far more often than others.
func (r random) uneven(a, c, low, high int) int {
	return ((r.between(0, a)|r.between(low, high))+c)%(high-low+1) + low
}

func (r random) customer() int { return r.uneven(1023, customerC, 1, customers) }
func (r random) item() int     { return r.uneven(8191, itemC, 1, items) }

func (r random) of(letters string, low, high int) string {
	text := make([]byte, r.between(low, high))
	for i := range text {
		text[i] = letters[r.IntN(len(letters))]
	}
	return string(text)
}

func (r random) text(low, high int) string {
	return r.of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", low, high)
}

func (r random) digits(n int) string { return r.of("0123456789", n, n) }

func (r random) state() string { return r.of("ABCDEFGHIJKLMNOPQRSTUVWXYZ", 2, 2) }

func (r random) zip() string { return r.digits(4) + "11111" }

// data is the text of an item or a stock, of which one in ten is an original.
func (r random) data() string {
	const original = "ORIGINAL"
	text := r.text(26, 50)
	if r.percent(10) {
		at := r.IntN(len(text) - len(original) + 1)
		text = text[:at] + original + text[at+len(original):]
	}
	return text
}

// lastName spells a number of three digits.
func lastName(n int) string {
	syllables := strings.Fields("BAR OUGHT ABLE PRI PRES ESE ANTI CALLY ATION EING")
	return syllables[n/100] + syllables[n/10%10] + syllables[n%10]
}
