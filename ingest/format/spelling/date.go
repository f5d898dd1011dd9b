package spelling

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// readDate reads a date, a time of day, or both. What follows a date and is no plain time, such as a zone, is left to the input function.
func readDate(text []byte, order string, out []byte) (r reading) {
	if Date.Plain(text) && text[7] == '-' && countDigits(text[8:]) == 2 {
		return reading{text: append(out, text...)}
	}
	day, rest, r := numericDate(text, order)
	if rest == nil {
		day, rest = namedDate(text)
	} else if day.IsZero() {
		return reading{}
	}
	if !day.IsZero() {
		out = day.AppendFormat(out, time.DateOnly)
	} else if at := laterDate.FindIndex(text); at != nil { // after a time or a weekday
		r = readDate(text[at[0]+1:], order, append(out, text[:at[0]+1]...))
		r.unusual = true
		return r
	}
	if len(rest) == 0 && !day.IsZero() {
		r.text = out
		return r
	}
	switch m := timeOfDay.FindSubmatch(rest); {
	case day.IsZero() && (m == nil || len(m[3])+len(m[4]) == 0): // 3:16 may as well be a score
		return reading{}
	case day.IsZero():
		r.text = appendTime(out, m)
	case m != nil:
		r.text = appendTime(append(out, ' '), m)
	default:
		r.text = append(out, rest...)
	}
	return r
}

// numericDate reads three numbers. rest is nil if the text does not begin with such, and day is zero if they are no date in the order.
func numericDate(text []byte, order string) (day time.Time, rest []byte, r reading) {
	var values, widths [3]int
	rest = text
	for i := range values {
		if i > 0 {
			gap := len(rest) - len(bytes.TrimLeft(rest, "-./ "))
			r.unusual, rest = r.unusual || rest[0] == ' ' || gap > 1 && string(rest[:gap]) != ". ", rest[gap:]
		}
		if widths[i] = countDigits(rest); widths[i] == 0 || widths[i] > 4 || i < 2 && widths[i] == len(rest) {
			return day, nil, reading{}
		}
		for _, c := range rest[:widths[i]] {
			values[i] = 10*values[i] + int(c-'0')
		}
		rest = rest[widths[i]:]
	}
	y, m, d := 2, 1, 0
	if widths[0] > 2 || order == yearFirst {
		y, d = 0, 2
	} else if order == "mdy" {
		m, d = 0, 1
	}
	if len(rest) > 0 && !bytes.ContainsAny(rest[:1], " ,T") || widths[m] > 2 || widths[d] > 2 || widths[y] == 3 {
		return day, nil, reading{}
	}
	year, padded := values[y], widths[m]+widths[d] == 4
	if r.shortYear = widths[y] < 4; r.shortYear {
		year += 1900 + 100*min(max(69-year, 0), 1)
	}
	// 1.2.10 and 2024.1.2 are rather versions.
	r.unusual = r.unusual || widths[y] == 1 || !padded && (r.shortYear && text[widths[0]] != '/' || y == 0 && text[widths[0]] == '.')
	if day = time.Date(year, time.Month(values[m]), values[d], 0, 0, 0, 0, time.UTC); day.Day() != values[d] || int(day.Month()) != values[m] {
		day = time.Time{}
	}
	return day, rest, r
}

var (
	timeOfDay   = regexp.MustCompile(`(?i)^(?:,? +|T)?(\d\d?):(\d\d)(:\d\d(?:\.\d+)?)?(?:[ \x{202f}]?([ap])m)?$`)
	laterDate   = regexp.MustCompile(` \d\d?[-./]\d\d?[-./]\d\d`)
	startOfTime = regexp.MustCompile(`(^|,? +|T)\d\d?:\d\d`)
	dateLayouts = []string{"2 Jan 2006", "2 January 2006", "2-Jan-2006", "Jan 2, 2006", "January 2, 2006", "Jan 2 2006", "January 2 2006",
		"Jan. 2, 2006", "Jan. 2 2006", "Jan-2-2006", "2/Jan/2006", "2006-Jan-2", "2 Jan, 2006", "2 January, 2006", "Mon Jan 2 2006",
		"Mon, Jan 2, 2006", "Mon, 2 Jan 2006", "Monday, January 2, 2006", "Monday, 2 January 2006"}
)

// namedDate reads a date with the month's English name. If there is none, rest is all of the text.
func namedDate(text []byte) (day time.Time, rest []byte) {
	if !slices.ContainsFunc(text, func(c byte) bool { return c|0x20-'a' < 26 }) || !bytes.ContainsAny(text, "12") {
		return day, text
	}
	end := len(text)
	if at := startOfTime.FindIndex(text); at != nil {
		end = at[0]
	}
	for _, layout := range dateLayouts {
		if day, err := time.Parse(layout, string(text[:end])); err == nil {
			return day, text[end:]
		}
	}
	return day, text
}

// appendTime appends a match of timeOfDay.
func appendTime(out []byte, m [][]byte) []byte {
	hour, _ := strconv.Atoi(string(m[1]))
	if len(m[4]) > 0 && hour <= 12 {
		if hour %= 12; m[4][0]|0x20 == 'p' {
			hour += 12
		}
	}
	return fmt.Appendf(out, "%02d:%s%s", hour, m[2], max(string(m[3]), ":00"))
}
