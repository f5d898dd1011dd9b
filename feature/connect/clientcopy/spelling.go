package clientcopy

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"datapunk/ingest/format/guess"
)

// spelling is a convention for writing numbers or dates. Rivals differ in the lowest bit.
type spelling int

const (
	decimalPoint spelling = iota
	decimalComma
	dayFirst
	monthFirst
	standard // only what guess accepts
	spellings
)

var (
	spellingNames = [spellings]string{"numbers with a decimal point", "numbers with a decimal comma", "dates", "dates"}
	flagValues    = [spellings]string{".", ",", "dmy", "mdy"}
)

const (
	numberKinds = guess.Int | guess.Numeric | guess.Float
	dateKinds   = guess.Date | guess.Timestamp | guess.TimestampTZ | guess.Time
	longest     = 40 // bytes of a value that is worth converting
)

// convert returns a trimmed text in standard form and its possible types, or no types if it is not in this spelling.
// kinds are those of the text as it is.
func (s spelling) convert(text []byte, kinds guess.Kinds) ([]byte, guess.Kinds) {
	switch number := s <= decimalComma; {
	case s == standard, !number && kinds&dateKinds != 0:
		return text, kinds
	case number && kinds&numberKinds != 0 && (s == decimalPoint || bytes.IndexByte(text, '.') < 0):
		return text, kinds
	case kinds != 0 && (s != decimalComma || len(text) < 5 || text[len(text)-4] != '.'):
	case len(text) > longest || !bytes.ContainsAny(text, "0123456789"):
	case number:
		text = s.number(text)
		return text, guess.Of(text, '.')
	default:
		text = s.date(string(text))
		return text, guess.Of(text, '.')
	}
	return nil, 0
}

var numberPatterns = [...]*regexp.Regexp{
	decimalPoint: regexp.MustCompile(`^[-−]?(\d*|[1-9]\d{0,2}((,\d\d)*(,\d{3})+|([ '’\xa0\x{202f}]\d{3})+))(\.\d+)?$`),
	decimalComma: regexp.MustCompile(`^[-−]?(\d*|[1-9]\d{0,2}((\.\d{3})+|([ '’\xa0\x{202f}]\d{3})+))(,\d+)?([eE][-+]?\d+)?$`),
}

func (s spelling) number(text []byte) []byte {
	if !numberPatterns[s].Match(text) {
		return nil
	}
	return bytes.Map(func(c rune) rune {
		switch {
		case c == rune(flagValues[s][0]):
			return '.'
		case c == '−':
			return '-'
		case strings.ContainsRune("0123456789eE+-", c):
			return c
		}
		return -1
	}, text)
}

var (
	timeOfDay   = regexp.MustCompile(`(?i)(?:^|,? +|T)(\d\d?):(\d\d)(:\d\d(?:\.\d+)?)?(?:[ \x{202f}]?([ap])m)?$`)
	numericDate = regexp.MustCompile(`^(\d\d?)[-./](\d\d?)[-./](\d{4}|\d\d)$`)
	shortYear   = regexp.MustCompile(`^(\d\d?/\d\d?/|\d\d[-.]\d\d[-.])\d\d\b`)
	dayOrMonth  = regexp.MustCompile(`^((0?[1-9]|1[0-2])[-./ ]+){2}\d\d`)
	dateLayouts = []string{"2006-1-2", "2006/1/2", "2006.01.02", "2 Jan 2006", "2 January 2006", "2-Jan-2006", "Jan 2, 2006", "January 2, 2006",
		"Jan 2 2006", "January 2 2006", "Jan. 2, 2006", "Jan. 2 2006", "Jan-2-2006", "2/Jan/2006", "2006-Jan-2", "2 Jan, 2006", "2 January, 2006",
		"Mon Jan 2 2006", "Mon, Jan 2, 2006", "Mon, 2 Jan 2006", "Monday, January 2, 2006", "Monday, 2 January 2006"}
)

// date converts a date, a time, or both.
func (s spelling) date(text string) []byte {
	clock := ""
	if m := timeOfDay.FindStringSubmatch(text); m != nil {
		hour, _ := strconv.Atoi(m[1])
		if m[4] != "" && hour <= 12 {
			hour = hour%12 + 12*strings.Count(strings.ToLower(m[4]), "p")
		}
		if text, clock = strings.TrimSuffix(text, m[0]), fmt.Sprintf(" %02d:%s%s", hour, m[2], max(m[3], ":00")); text == "" && m[3]+m[4] != "" {
			return []byte(clock[1:])
		}
	}
	layouts := dateLayouts
	if m := numericDate.FindStringSubmatch(text); m != nil && (len(m[3]) == 4 || shortYear.MatchString(text)) {
		if s == monthFirst {
			m[1], m[2] = m[2], m[1]
		}
		text, layouts = strings.Join(m[1:], " "), []string{"2 1 2006", "2 1 06"}
	}
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return []byte(t.Format(time.DateOnly) + clock)
		}
	}
	return nil
}
