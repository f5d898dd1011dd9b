// Package cron reads cron's five fields, and computes the times that they name.
package cron

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/types/datetime"
)

// set has a bit for each value of a field.
type set uint64

func (s set) has(n int) bool { return s>>n&1 != 0 }

// lastDay is the bit of "$" among the days of the month.
const lastDay = 0

// Calendar is a schedule of five fields, with Vixie cron's rules for daylight saving time. A job with a fixed time runs once on the
// day of a change: right after the gap if its time is skipped, and the first time if it is repeated. Other jobs follow the clock.
type Calendar struct {
	text                                   string
	zone                                   *datetime.Zone
	minutes, hours, days, months, weekdays set
	fixedTime                              bool // neither minute nor hour begins with *
	eitherDay                              bool // neither day field does, so one of them has to match
}

func (c *Calendar) String() string { return c.text + " " + c.zone.Name() }

// All times below are minutes since 1970.
const (
	// maxShift is more than any zone shifts for daylight saving time.
	maxShift = 3 * 60
	// horizon is the longest wait for February 29.
	horizon = 8 * 366 * 24 * 60
)

// Next implements ext.Schedule.
func (c *Calendar) Next(t time.Time) time.Time {
	start := t.Unix() / 60
	reached := c.local(start) // the latest local time that there has been
	for m := start - maxShift; m < start; m++ {
		reached = max(reached, c.local(m))
	}
	for m := start + 1; m < start+horizon; m++ {
		local := c.local(m)
		first := local
		if c.fixedTime {
			first = reached + 1
		}
		for passed := first; passed <= local; passed++ {
			if c.minutes.has(int(passed%60)) && c.hours.has(int(passed/60%24)) && c.onDay(passed) {
				return time.Unix(m*60, 0)
			}
		}
		if !c.onDay(local-maxShift) && !c.onDay(local+2*maxShift) {
			m += maxShift
		}
		reached = max(reached, c.local(m))
	}
	return time.Time{}
}

func (c *Calendar) local(m int64) int64 {
	east, _, _ := c.zone.At(m * 60)
	return m + int64(east/60)
}

// onDay reports whether the job runs on the day of a local time.
func (c *Calendar) onDay(local int64) bool {
	t := time.Unix(local*60, 0).UTC()
	day := c.days.has(t.Day()) || c.days.has(lastDay) && t.Add(24*time.Hour).Day() == 1
	weekday := c.weekdays.has(int(t.Weekday()))
	return c.months.has(int(t.Month())) && (day && weekday || c.eitherDay && (day || weekday))
}

var (
	nicknames = map[string]string{"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
		"@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *"}
	months   = strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec")
	weekdays = strings.Fields("sun mon tue wed thu fri sat sun")
)

// Parse reads the five fields or a nickname, in lower case. It returns nil if they are not valid.
func Parse(text string, zone *datetime.Zone) *Calendar {
	c := &Calendar{text: text, zone: zone}
	if fields, ok := nicknames[text]; ok {
		text = fields
	}
	f := strings.Fields(text)
	if len(f) != 5 {
		return nil
	}
	c.minutes, c.hours, c.days = parseField(f[0], 0, 59, nil), parseField(f[1], 0, 23, nil), parseField(f[2], 1, 31, nil)
	c.months, c.weekdays = parseField(f[3], 1, 12, months), parseField(f[4], 0, 7, weekdays)
	c.weekdays |= c.weekdays >> 7 // 7 is Sunday too
	if f[2] == "$" {
		c.days = 1 << lastDay
	}
	c.fixedTime, c.eitherDay = f[0][0] != '*' && f[1][0] != '*', f[2][0] != '*' && f[4][0] != '*'
	if slices.Contains([]set{c.minutes, c.hours, c.days, c.months, c.weekdays}, 0) {
		return nil
	}
	return c
}

// parseField reads a list of values and ranges with steps. It returns 0 if the list is not valid.
func parseField(text string, low, high int, names []string) (values set) {
	for part := range strings.SplitSeq(text, ",") {
		span, stepText, stepped := strings.Cut(part, "/")
		from, to, step := low, high, 1
		okFrom, okTo, okStep := true, true, true
		if first, last, ranged := strings.Cut(span, "-"); ranged {
			from, okFrom = number(first, low, high, names)
			to, okTo = number(last, from, high, names[min(from-low, len(names)):])
		} else if span != "*" {
			from, okFrom = number(span, low, high, names)
			to, okTo = from, !stepped
		}
		if stepped {
			step, okStep = number(stepText, 1, high, nil)
		}
		if !okFrom || !okTo || !okStep {
			return 0
		}
		for n := from; n <= to; n += step {
			values |= 1 << n
		}
	}
	return values
}

// number reads a number between low and high, or one of the names of the numbers from low on. It returns low if it cannot.
func number(text string, low, high int, names []string) (int, bool) {
	if at := slices.Index(names, text); at >= 0 {
		return low + at, true
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || int(n) < low || int(n) > high {
		return low, false
	}
	return int(n), true
}
