package spelling

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// currencyWords are the currencies that are written without a symbol. ISO 4217 as a whole has too many English words, such as ALL and TOP.
var currencyWords = strings.Fields(`AED ARS AUD BGN BRL CAD CHF CLP CNY COP CZK DKK EGP EUR GBP HKD HUF IDR ILS INR ISK JPY KRW MXN MYR NGN NOK NZD
	PHP PKR PLN RON RSD RUB SAR SEK SGD THB TRY TWD UAH USD VND ZAR Fr. Ft Kč kr kr. Kr lei Rp Rs Rs. TL zł лв лв. руб руб. грн 円 元`)

// isCurrency reports whether a text is a currency's word, or its symbol with up to three capitals, as in US$.
func isCurrency(text []byte) bool {
	symbol := bytes.TrimFunc(text, func(c rune) bool { return 'A' <= c && c <= 'Z' })
	if c, size := utf8.DecodeRune(symbol); size == len(symbol) && len(text)-size <= 3 && unicode.Is(unicode.Sc, c) {
		return true
	}
	return slices.Contains(currencyWords, string(text))
}

// amount is what surrounds the digits of a number.
type amount struct {
	signs    int
	negative bool
	// accounting is set by a plus, parentheses or a trailing minus.
	accounting bool
	currency   []byte
}

// takeAffix takes the text before or after the digits, and reports whether it has no more than a sign and a currency.
func (a *amount) takeAffix(text []byte, trailing bool) bool {
	if text = bytes.TrimSpace(text); len(text) == 0 {
		return true
	}
	for _, sign := range [...]string{"-", "−", "+"} {
		rest, found := bytes.CutPrefix(text, []byte(sign))
		if !found {
			rest, found = bytes.CutSuffix(text, []byte(sign))
		}
		if found {
			text, a.signs, a.negative, a.accounting = bytes.TrimSpace(rest), a.signs+1, sign != "+", trailing || sign == "+"
			if trailing && sign == "+" { // 18+ is no number
				return false
			}
			break
		}
	}
	if len(text) == 0 {
		return true
	}
	first := a.currency == nil
	a.currency = text
	return first && isCurrency(text)
}

// readNumber reads a number with a decimal separator, perhaps with groups of digits, a sign and a currency.
func readNumber(text []byte, separator byte, out []byte) reading {
	var a amount
	from := slices.IndexFunc(text, func(c byte) bool { return c-'0' <= 9 })
	if from < 0 {
		return reading{}
	}
	if from > 0 && text[from-1] == separator && (from == 1 || !unicode.IsLetter(rune(text[from-2]))) { // .5, but not Rs.5
		from--
	}
	to := len(text)
	for text[to-1]-'0' > 9 {
		to--
	}
	before, after := text[:from], text[to:]
	if open, closed := bytes.IndexByte(before, '('), bytes.IndexByte(after, ')'); open >= 0 && closed >= 0 {
		before, after = slices.Concat(before[:open], before[open+1:]), slices.Concat(after[:closed], after[closed+1:])
		a = amount{signs: 1, negative: true, accounting: true}
	}
	if !a.takeAffix(before, false) || !a.takeAffix(after, true) || a.signs > 1 {
		return reading{}
	}
	if a.negative {
		out = append(out, '-')
	}
	out, rest := appendWhole(out, text[from:to], separator)
	fraction := 0
	if len(rest) > 1 && rest[0] == separator {
		fraction = countDigits(rest[1:])
		out, rest = append(append(out, '.'), rest[1:1+fraction]...), rest[1+fraction:]
	}
	if len(rest) > 0 && !isExponent(rest) {
		return reading{}
	}
	const isoCode = 3 // letters
	word := a.currency != nil && !bytes.ContainsFunc(a.currency, func(c rune) bool { return unicode.Is(unicode.Sc, c) })
	return reading{text: append(out, rest...), currency: a.currency, cents: fraction == 2,
		doubtful: a.accounting && a.currency == nil || word && (len(a.currency) != isoCode || !bytes.Contains(after, a.currency))}
}

func isExponent(text []byte) bool {
	digits := text[1:]
	if len(digits) > 0 && (digits[0] == '+' || digits[0] == '-') {
		digits = digits[1:]
	}
	return text[0]|0x20 == 'e' && len(digits) > 0 && countDigits(digits) == len(digits)
}

// appendWhole appends the digits before the decimal separator, and returns the rest. That includes any groups that are not of thousands, or in
// India's way of hundreds and then thousands.
func appendWhole(out, text []byte, separator byte) (_, rest []byte) {
	n := countDigits(text)
	out, rest = append(out, text[:n]...), text[n:]
	mark, size := utf8.DecodeRune(rest)
	if n == 0 || n > 3 || text[0] == '0' || mark == rune(separator) || !strings.ContainsRune(".,'’ \u00a0\u202f\u2009", mark) {
		return out, rest
	}
	grouped, groups, thousands := out, rest, false
	for bytes.HasPrefix(groups, rest[:size]) {
		n = countDigits(groups[size:])
		if n != 3 && (n != 2 || thousands || mark != ',') {
			return out, rest
		}
		grouped, groups, thousands = append(grouped, groups[size:size+n]...), groups[size+n:], n == 3
	}
	if !thousands {
		return out, rest
	}
	return grouped, groups
}
