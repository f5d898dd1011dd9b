package cron

import (
	"strconv"
	"time"

	"datapunk/types/datetime"
)

// interval is a schedule of so many seconds.
type interval int

func (i interval) Next(t time.Time) time.Time { return t.Add(time.Duration(i) * time.Second) }
func (i interval) String() string             { return strconv.Itoa(int(i)) + " seconds" }

// set has a bit for each value of a field.
type set uint64

func (s set) has(n int) bool { return s>>n&1 != 0 }

// lastDay is the bit of "$" among the days of the month.
const lastDay = 0

// calendar is a schedule of five fields, with Vixie cron's rules for daylight saving time. A job with a fixed time runs once on the
// day of a change: right after the gap if its time is skipped, and the first time if it is repeated. Other jobs follow the clock.
type calendar struct {
	text                                   string
	zone                                   *datetime.Zone
	minutes, hours, days, months, weekdays set
	fixedTime                              bool // neither minute nor hour begins with *
	eitherDay                              bool // neither day field does, so one of them has to match
}

func (c *calendar) String() string { return c.text + " " + c.zone.Name() }

// All times below are minutes since 1970.
const (
	// maxShift is more than any zone shifts for daylight saving time.
	maxShift = 3 * 60
	// horizon is the longest wait for February 29.
	horizon = 8 * 366 * 24 * 60
)

// Next implements ext.Schedule.
func (c *calendar) Next(t time.Time) time.Time {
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

func (c *calendar) local(m int64) int64 {
	east, _, _ := c.zone.At(m * 60)
	return m + int64(east/60)
}

// onDay reports whether the job runs on the day of a local time.
func (c *calendar) onDay(local int64) bool {
	t := time.Unix(local*60, 0).UTC()
	day := c.days.has(t.Day()) || c.days.has(lastDay) && t.Add(24*time.Hour).Day() == 1
	weekday := c.weekdays.has(int(t.Weekday()))
	return c.months.has(int(t.Month())) && (day && weekday || c.eitherDay && (day || weekday))
}
