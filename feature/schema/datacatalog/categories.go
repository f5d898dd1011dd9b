package datacatalog

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// category is a kind of personal data.
type category struct {
	name string
	// names matches the words of a column's name, joined by underscores.
	names *regexp.Regexp
	// value, if not nil, recognizes a value. If it is distinctive, values suffice without a matching name.
	value       func(string) bool
	distinctive bool
}

// categories are in order of precedence.
var categories = sync.OnceValue(func() []category {
	// A name matches if it ends with one of the alternatives, which leaves out address_id and email_verified.
	named := func(alternatives string) *regexp.Regexp {
		return regexp.MustCompile(`(^|_)(` + alternatives + `)(_?(number|num|no|nr))?_?\d*$`)
	}
	like := func(pattern string) func(string) bool { return regexp.MustCompile(`^(?:` + pattern + `)$`).MatchString }
	return []category{
		{"email", named(`e_?mail(_?addr(ess)?)?`), like(`[^\s@<>]+@[^\s@<>]+\.\pL{2,}`), true},
		{"credential", named(`(password|passwd|pwd|passphrase)(_?(hash|digest|salt))?|secret|api_?key|(access|refresh|auth|session)_?token`),
			like(`\$(2[aby]|argon2(id?|d)|scrypt|pbkdf2[-\w]*|[156])\$\S{20,}|SCRAM-SHA-256\$\S+`), true},
		{"payment_card", named(`(credit|debit)_?card|card_?(number|num|no)|cc_?num(ber)?|cvv|cvc`), isCardNumber, true},
		{"bank_account", named(`iban|bank_?account|account_?(number|num|no)|routing_?number`), isIBAN, true},
		{"national_id", named(`ssn|social_?security|passport|national_?id|tax_?id|drivers?_?licen[cs]e`), like(`\d{3}-\d{2}-\d{4}`), true},
		{"ip_address", named(`ip(v[46])?(_?addr(ess)?)?`), isIPAddress, true},
		{"phone", named(`(tele|cell|mobile|home|work)?phone|mobile|fax|msisdn`), like(`\+?\(?\d[\d ()./-]{5,20}\d`), false},
		{"phone", named(`tel`), like(`\+\d[\d ()-]{7,18}\d|\(\d{3}\) ?\d{3}-\d{4}`), true},
		{"person_name", named(`(first|last|middle|given|family|full|maiden|sur|fore|nick|contact|customer|employee|patient)_?name`), nil, false},
		{"username", named(`user_?name|login(_?name)?`), nil, false},
		{"address", named(`(street_?)?address(_?line)?|addr|street`), nil, false},
		{"postal_code", named(`(postal|post|zip)_?code|zip`), nil, false},
		{"birth_date", named(`birth_?(date|day)|date_?of_?birth|dob|born(_(at|on))?`), nil, false},
		{"demographic", named(`gender|sex|ethnicity|religion|nationality|marital_?status`), nil, false},
		{"income", named(`salary|wage|income`), nil, false},
		{"location", named(`latitude|longitude|lat|lon|lng`), nil, false},
	}
})

var separators = strings.NewReplacer(" ", "", "-", "")

// isCardNumber checks the length, the issuer's first digit and the Luhn checksum.
func isCardNumber(text string) bool {
	digits := []byte(separators.Replace(text))
	if len(digits) < 13 || len(digits) > 19 || digits[0] < '2' || digits[0] > '6' {
		return false
	}
	slices.Reverse(digits)
	sum := 0
	for i, c := range digits {
		if c < '0' || c > '9' {
			return false
		}
		d := int(c-'0') << (i % 2)
		sum += d/10 + d%10
	}
	return sum%10 == 0
}

// isIBAN checks the form and the checksum of ISO 13616.
func isIBAN(text string) bool {
	text = strings.ToUpper(separators.Replace(text))
	if len(text) < 15 || len(text) > 34 || !unicode.IsLetter(rune(text[0])) || !unicode.IsDigit(rune(text[2])) {
		return false
	}
	remainder := 0
	for _, c := range []byte(text[4:] + text[:4]) {
		switch {
		case c >= '0' && c <= '9':
			remainder = (remainder*10 + int(c-'0')) % 97
		case c >= 'A' && c <= 'Z':
			remainder = (remainder*100 + int(c-'A') + 10) % 97
		default:
			return false
		}
	}
	return remainder == 1
}

func isIPAddress(text string) bool {
	address, _, _ := strings.Cut(text, "/") // an inet is cast to text with its mask
	_, err := netip.ParseAddr(address)
	return err == nil
}

// finding is the category of a column, with its evidence.
type finding struct {
	category   string
	confidence float64
	byName     bool
	matches    int // of the sampled values
}

// categorize returns the likeliest category of a column, or one with a confidence of 0.
func categorize(column string, values []string) (best finding) {
	name := strings.Join(words(column), "_")
	for _, c := range categories() {
		f := finding{category: c.name, byName: c.names.MatchString(name)}
		for _, value := range values {
			if c.value != nil && (f.byName || c.distinctive) && c.value(value) {
				f.matches++
			}
		}
		switch share := float64(f.matches) / float64(max(len(values), 1)); {
		case f.byName:
			f.confidence = 0.6 + 0.4*share
		case share >= 0.5 && f.matches >= 3:
			f.confidence = 0.9 * share
		}
		if f.confidence > best.confidence {
			best = f
		}
	}
	return best
}
