package datapunk

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

// maxBlocked is how long locks may keep background work waiting before that is reported. Tests shorten it.
var maxBlocked = 30 * time.Second

// jobProblems lists the jobs of all databases that fail, are starved, or are paused although nobody has asked for that.
func jobProblems(s ext.Session, c catalog.Snapshot) (list []problem) {
	jobs, err := latestResults(s)
	if err != nil {
		return []problem{unchecked("jobs", c.Database(), err)}
	}
	for _, j := range jobs {
		p := ext.Problem{Kind: "jobs", Name: strings.TrimSpace(fmt.Sprintf("%s job %d %s", j.Extension, j.Key.ID, j.Name))}
		if owner := c.Find(desc.Lookup{Class: desc.ClassRole, Name: j.Owner}); owner != nil {
			p.Owner = owner.ID().OID
		}
		switch {
		case j.Suspended:
			p.State, p.Detail, p.Hint = "is paused because of its owner", j.Paused, "Give the owner LOGIN and CONNECT, or use REASSIGN OWNED."
		case j.Stalled:
			p.State, p.Detail, p.Hint = "cannot start", j.Paused, "Correct or resume it. If it is not meant to run here, pause or remove it."
		case j.Paused != "":
			continue
		case j.BlockedFor > maxBlocked:
			p.State, p.Hint = "is starved by locks", "Find the blocking transaction in pg_locks, and end it."
		case j.Last.Outcome == "failed", j.Last.Outcome == "interrupted" && (j.State == "scheduled" || j.State == "idle"): // given up
			p.State, p.Hint = "failed", "datapunk.job_runs has the error. Fix its cause, or remove the job."
		default:
			continue
		}
		list = append(list, problem{p, types.OID(j.Key.Database)})
	}
	if loader, ok := s.Host().Jobs().(ext.JobLoader); ok {
		for _, key := range loader.Unloaded() {
			list = append(list, problem{ext.Problem{Kind: "jobs", Name: fmt.Sprint("the jobs of the extension with OID ", key.Extension),
				State: "could not be loaded", Hint: "The server log has the error."}, types.OID(key.Database)})
		}
	}
	return list
}

// latestResults returns all jobs, with the attempt that decides their health as Last. A continuous job restarts at once after a
// failure, so a running job counts as recovered only when it has outlasted a timeout and a back-off.
func latestResults(s ext.Session) ([]ext.JobStatus, error) {
	h := s.Host()
	undecided := func(j ext.JobStatus) bool {
		return j.Last.Outcome == "running" && h.Now().Sub(j.Last.Started) < h.Timeout()+ext.MaxBackOff
	}
	jobs, err := h.Jobs().Status(s.Context(), false)
	if slices.ContainsFunc(jobs, undecided) {
		jobs, err = h.Jobs().Status(s.Context(), true)
	}
	for i, j := range jobs {
		if n := len(j.History); n > 1 && undecided(j) {
			jobs[i].Last = j.History[n-2]
		}
	}
	return jobs, err
}
