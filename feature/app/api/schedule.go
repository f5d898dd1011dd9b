package api

import (
	"time"

	"datapunk/ext"
)

// EveryIf is the schedule of a service's job, which is never due unless there is work: each run is recorded, so an unused database would
// keep writing. The runner asks for the jobs again each minute.
func EveryIf(interval time.Duration, work bool) ext.Schedule {
	if work {
		return ext.Every(interval)
	}
	return never{}
}

type never struct{}

func (never) Next(time.Time) time.Time { return time.Time{} }

func (never) String() string { return "when there is work" }
