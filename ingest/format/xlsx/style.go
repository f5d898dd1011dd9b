package xlsx

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// style is what a cell's number format says about its value.
type style struct {
	date, clock, elapsed bool
	digits               uint8 // to which integers are padded with zeros, as postal codes are
}

func readStyles(s *scanner) (styles []style) {
	custom := map[int]style{}
	for s.next() {
		for inside := s.starts("numFmts"); inside && s.within("numFmts"); {
			if s.starts("numFmt") {
				custom[s.number("numFmtId")] = parseStyle(s.attribute("formatCode"))
			}
		}
		for inside := s.starts("cellXfs"); inside && s.within("cellXfs"); {
			if id := s.number("numFmtId"); s.starts("xf") {
				as, ok := custom[id]
				if !ok {
					as = builtinStyle(id)
				}
				styles = append(styles, as)
			}
		}
	}
	return styles
}

// builtinStyle follows ECMA-376 part 1, 18.8.30, with the East Asian and Thai formats.
func builtinStyle(id int) style {
	in := func(low, high int) bool { return id >= low && id <= high }
	return style{date: in(14, 17) || id == 22 || in(27, 31) || in(34, 36) || in(50, 58) || in(71, 74) || id == 77 || id == 81,
		clock: in(18, 22) || in(32, 33) || in(45, 47) || in(75, 80), elapsed: id == 46 || id == 79}
}

var (
	literals     = regexp.MustCompile(`"[^"]*"|[\\_*].|\[[^]]*]|general|standard`)
	elapsedUnits = regexp.MustCompile(`\[(h+|m+|s+)]`)
)

func parseStyle(code string) (s style) {
	if code = strings.ToLower(code); strings.Trim(code, "0") == "" {
		return style{digits: uint8(min(len(code), 30))}
	}
	s.elapsed, code = elapsedUnits.MatchString(code), literals.ReplaceAllString(code, "")
	if strings.Contains(code, "#") {
		return s
	}
	s.clock = s.elapsed || strings.ContainsAny(code, "hs")
	s.date = strings.ContainsAny(code, "yd") || !s.clock && strings.Contains(code, "m")
	return s
}

// Serial numbers of days.
const (
	leapDay1900 = 60 // which Excel has, and the calendar does not
	serial1904  = 1462
	serial1970  = 25569
	serial10000 = 2958466
	dayMillis   = 86400e3
)

// render returns a number as text: in ISO 8601 if it is a date or time.
func (s style) render(value string, epoch04 bool) string {
	x, err := strconv.ParseFloat(value, 64)
	switch size := math.Abs(x); {
	case err != nil:
		return value
	case size < serial10000 && (s.elapsed || s.clock && !s.date && x < 1):
		return renderDuration(x)
	case size < serial10000 && (s.date || s.clock):
		return s.renderDate(x, epoch04)
	case strings.Trim(value, "0123456789") == "":
		return strings.Repeat("0", max(0, int(s.digits)-len(value))) + value
	case !strings.ContainsAny(value, ".eE") || size != 0 && (size < 1e-9 || size > 1e21):
		return value
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}

func renderDuration(days float64) string {
	if days < 0 {
		return "-" + renderDuration(-days)
	}
	millis := int64(math.Round(days * dayMillis))
	return fmt.Sprintf("%02d:%s", millis/3600e3, time.UnixMilli(millis).UTC().Format("04:05.999"))
}

func (s style) renderDate(serial float64, epoch04 bool) string {
	switch {
	case epoch04:
		serial += serial1904
	case serial >= 1 && serial < leapDay1900:
		serial++
	}
	millis := int64(math.Round(serial*dayMillis)) - serial1970*dayMillis
	if !s.clock && millis%dayMillis == 0 {
		return time.UnixMilli(millis).UTC().Format(time.DateOnly)
	}
	return time.UnixMilli(millis).UTC().Format("2006-01-02 15:04:05.999")
}
