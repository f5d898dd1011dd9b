package cron

import (
	"strings"
	"testing"
	"time"
)

func TestNext(t *testing.T) {
	const layout = "2006-01-02T15:04"
	for _, c := range []struct{ name, schedule, times string }{ // in UTC, each the next after the one before
		{"steps", "10-40/15 9 * * *", "2027-01-01T09:10 2027-01-01T09:25 2027-01-01T09:40 2027-01-02T09:10"},
		{"names", "0 0 * JAN sat-sun", "2027-01-29T00:00 2027-01-30T00:00 2027-01-31T00:00 2028-01-01T00:00"},
		{"either day", "0 0 13 * 5", "2027-01-02T00:00 2027-01-08T00:00 2027-01-13T00:00 2027-01-15T00:00"},
		{"last day", "59 23 $ * *", "2028-01-31T23:59 2028-02-29T23:59 2028-03-31T23:59"},
		{"leap day", "0 0 29 2 *", "2096-02-29T00:00 2104-02-29T00:00"},
		{"never", "0 0 30 2 *", "2027-01-01T00:00 0001-01-01T00:00"},
		{"nickname", "TZ=Asia/Kathmandu @weekly", "2027-01-01T00:00 2027-01-02T18:15"},
		{"skipped time", "CRON_TZ=Europe/Berlin 30 2 * * *", "2027-03-27T01:30 2027-03-28T01:00 2027-03-29T00:30"},
		{"repeated time", "CRON_TZ=Europe/Berlin 30 2 * * *", "2027-10-30T00:30 2027-10-31T00:30 2027-11-01T01:30"},
		{"from within the repeat", "CRON_TZ=Europe/Berlin 30 2 * * *", "2027-10-31T01:10 2027-11-01T01:30"},
		{"hourly through the repeat", "CRON_TZ=Europe/Berlin 30 * * * *", "2027-10-30T23:30 2027-10-31T00:30 2027-10-31T01:30 2027-10-31T02:30"},
		{"skipped midnight", "CRON_TZ=America/Sao_Paulo 0 0 4 11 *", "2018-01-01T00:00 2018-11-04T03:00"},
	} {
		job, err := parseSchedule(c.schedule, "GMT")
		if err != nil {
			t.Fatal(c.name, err)
		}
		times := strings.Fields(c.times)
		at, _ := time.Parse(layout, times[0])
		for _, want := range times[1:] {
			if at = job.Schedule.Next(at).UTC(); at.Format(layout) != want {
				t.Errorf("%s: got %v, want %s", c.name, at, want)
			}
		}
	}
}

func TestInvalidSchedules(t *testing.T) {
	for _, text := range []string{"", "* * * * * *", "5/2 * * * *", "9-3 * * * *", "1, * * * *", "* 24 * * *", "* * * * 8", "* * * dec-jan *", "+1 seconds",
		"TZ=Nowhere @daily", "TZ= @daily", "OVERLAP=maybe @daily", "RETRIES=-1 @daily", "OTHER=1 @daily", "RETRIES=1"} {
		if _, err := parseSchedule(text, "GMT"); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func FuzzSchedule(f *testing.F) {
	f.Add("CRON_TZ=Australia/Lord_Howe OVERLAP=skip RETRIES=2 */7,3 1-4 $ mar-oct 0", uint32(1800000000))
	f.Add("7 seconds", uint32(0))
	f.Fuzz(func(t *testing.T, text string, seconds uint32) {
		if job, err := parseSchedule(text, "GMT"); err == nil && job.Schedule != nil {
			from := time.Unix(1e6+int64(seconds), 0)
			if next := job.Schedule.Next(from); !next.IsZero() && !next.After(from) {
				t.Errorf("%v follows %v", next, from)
			}
		}
	})
}
