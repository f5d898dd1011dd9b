package cron

import (
	"slices"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/datetime"
)

// maxSchedule is the longest text of a schedule.
const maxSchedule = 1000

var (
	overlaps  = map[string]ext.Overlap{"queue": ext.OverlapQueue, "skip": ext.OverlapSkip, "replace": ext.OverlapReplace}
	nicknames = map[string]string{"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
		"@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *"}
	months   = strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec")
	weekdays = strings.Fields("sun mon tue wed thu fri sat sun")
)

// parseSchedule returns a job with the timing that a schedule says: options NAME=value, then five fields, a nickname or "N seconds".
func parseSchedule(text, zoneName string) (job ext.Job, err error) {
	invalid := pgerr.Newf(pgerr.InvalidParameterValue, "invalid schedule: %s", text).
		WithHint("Use cron format (e.g. 5 4 * * *), or interval format '[1-59] seconds'")
	if len(text) > maxSchedule {
		return job, invalid
	}
	words := strings.Fields(text)
	for ; len(words) > 0 && strings.Contains(words[0], "="); words = words[1:] {
		ok := false
		switch name, value, _ := strings.Cut(words[0], "="); strings.ToUpper(name) {
		case "CRON_TZ", "TZ":
			zoneName, ok = value, value != ""
		case "OVERLAP":
			job.Overlap, ok = overlaps[strings.ToLower(value)]
		case "RETRIES":
			job.Retries, ok = number(value, 0, 100, nil)
		}
		if !ok {
			return job, invalid.WithHint("The options are CRON_TZ=zone, OVERLAP=queue|skip|replace and RETRIES=0 to 100.")
		}
	}
	zone, err := loadZone(zoneName)
	if err != nil {
		return job, err
	}
	timing := strings.ToLower(strings.Join(words, " "))
	if timing == "@reboot" || timing == "@restart" {
		job.AtStart = true
		return job, nil
	}
	if count, found := strings.CutSuffix(strings.TrimSuffix(timing, "s"), "second"); found {
		if n, ok := number(strings.TrimSpace(count), 1, 59, nil); ok {
			job.Schedule = interval(n)
			return job, nil
		}
	} else if c := parseCalendar(timing, zone); c != nil {
		job.Schedule = c
		return job, nil
	}
	return job, invalid
}

func loadZone(name string) (*datetime.Zone, error) {
	zone, err := datetime.LoadZone(name)
	if err != nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "time zone \"%s\" not recognized", name)
	}
	return zone, nil
}

// parseCalendar reads the five fields or a nickname, in lower case. It returns nil if they are not valid.
func parseCalendar(text string, zone *datetime.Zone) *calendar {
	c := &calendar{text: text, zone: zone}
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
