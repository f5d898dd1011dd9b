package timescaledb

import (
	"context"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/executor/invalidation"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

const (
	pollInterval = 200 * time.Millisecond
	// The worker of a managed aggregate only folds the queue.
	managedInterval = 2 * time.Second
	// A worker rests this many times as long as it has worked, up to maxRest. That bounds what commits in a large bucket cost.
	restFactor = 9
	maxRest    = time.Minute
	// workerIDs is above the IDs of the table of jobs.
	workerIDs = 1 << 32
)

// workers returns a job for each aggregate, which keeps its queue short and recomputes what is due, and one for each incremental view
// that awaits its conversion.
func workers(s ext.Session, database string, c catalog.Snapshot) (jobs []ext.Job) {
	h, login := s.Host(), ext.Login{Database: database, Application: "continuous aggregate"}
	add := func(view *desc.Relation, step func(context.Context, ext.Host, ext.Login, types.OID) (time.Duration, error)) {
		jobs = append(jobs, ext.Job{ID: workerIDs + int64(view.OID), Name: ext.QualifiedName(c, view), Owner: c.Role(view.Owner).Name,
			Schedule: ext.Continuous, Overlap: ext.OverlapSkip, MaxRunning: maxJobs,
			Run: func(ctx context.Context, _ ext.JobRun) (_ string, err error) {
				for rest := pollInterval; err == nil && h.Sleep(ctx, rest); {
					rest, err = step(ctx, h, login, view.OID)
				}
				h.Sleep(ctx, time.Second)
				return "", err
			}})
	}
	for _, log := range catalog.InvalidationLogs(c) {
		add(c.Relation(log.Dataflow.View), poll)
	}
	for _, view := range derived.AllCopies(c) {
		if awaitsConversion(s, c, view) {
			add(view, convertAndPoll)
		}
	}
	return jobs
}

// convertAndPoll is poll after a conversion.
func convertAndPoll(ctx context.Context, h ext.Host, login ext.Login, view types.OID) (time.Duration, error) {
	c, err := h.Catalog(login.Database)
	if err != nil || catalog.InvalidationLog(c, view) != nil {
		return poll(ctx, h, login, view)
	} else if r := c.Relation(view); r == nil || r.View.Empty { // a restore populates it last
		return time.Second, nil
	}
	return runLocking(ctx, h, login, view, func(s ext.Session, view types.OID) error {
		r, c, err := aggregateByOID(s, view)
		if err == nil && awaitsConversion(s, c, r) {
			return makeWindowed(s, view)
		}
		s.OnCommit(h.Jobs().Reload)
		return err
	})
}

// runLocking runs a step that locks an aggregate. It gives up before it would delay others, and returns when to try again.
func runLocking(ctx context.Context, h ext.Host, login ext.Login, view types.OID, step func(ext.Session, types.OID) error) (time.Duration, error) {
	conn, err := ext.ConnectMaintainer(ctx, h, login, view, "lock_timeout=100ms")
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	err = conn.Do(ctx, func(s ext.Session) error { return step(s, view) })
	if pgerr.Is(err, pgerr.LockNotAvailable) {
		return 5 * time.Second, nil
	}
	return pollInterval, err
}

// poll keeps no session open, which would block DROP DATABASE. It returns how long to rest.
func poll(ctx context.Context, h ext.Host, login ext.Login, view types.OID) (rest time.Duration, err error) {
	idle, watching, outdated := true, false, false
	err = ext.WithSession(ctx, h, login, func(s ext.Session) error {
		c, err := s.Catalog()
		if rest = pollInterval; err != nil || catalog.InvalidationLog(c, view) == nil {
			return err
		} else if !c.Relation(view).FollowsCommits() {
			rest = managedInterval
		}
		outdated = needsFollowParameter(c.Relation(view))
		state, queue, err := logOf(s, c, c.Relation(view)).Read()
		watching = state.Watch != invalidation.Watch{}
		idle = state.Due == nil && queue.Ranges == nil && queue.Deleted == nil && !watching
		return err
	})
	if outdated && err == nil {
		return runLocking(ctx, h, login, view, setFollowParameter)
	} else if idle || err != nil {
		return rest, err
	}
	conn, err := ext.ConnectMaintainer(ctx, h, login, view)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	err = conn.Do(ctx, func(s ext.Session) (err error) {
		settled := false
		if watching {
			if settled, err = outwaitWriters(s, view, kv.Wait{Timeout: time.Second.Milliseconds()}); err != nil {
				return err
			}
		}
		return withSettledRefresher(s, view, settled, func(r *refresher) error {
			started := h.Now()
			err := r.follow()
			if rest = min(max(restFactor*h.Now().Sub(started), rest), maxRest); r.state.Due != nil {
				rest = max(rest, 2*time.Second)
			}
			return err
		})
	})
	return rest, err
}

func health(s ext.Session) (list []ext.Problem, _ error) {
	const maxLag = 5 * time.Minute
	c, err := s.Catalog()
	if err == nil {
		list, err = settingProblems(s)
	}
	if err != nil {
		return nil, err
	}
	for _, log := range catalog.InvalidationLogs(c) {
		view := c.Relation(log.Dataflow.View)
		p := ext.Problem{Kind: "materialized view", Name: ext.QualifiedName(c, view), Owner: view.Owner}
		unfollowed := invalidation.Unfollowed(c, view.OID)
		switch state, queue, err := logOf(s, c, view).Read(); {
		case err != nil:
			return nil, err
		case state.Error != "":
			p.State, p.Hint = "is stale", "datapunk.incremental_views has the cause. The buckets that fail are retried."
		case state.Held != nil:
			p.State = "lacks changes in buckets that have lost chunks or rows"
			p.Hint = "refresh_continuous_aggregate recomputes them from the present rows, without those that were dropped or deleted."
		case unfollowed != nil:
			p.State, p.Hint = "does not follow changes of "+ext.QualifiedName(c, unfollowed), needsTrigger
		case queue.Oldest != 0 && s.Host().Now().Sub(queue.Oldest.GoTime()) > maxLag:
			p.State, p.Hint = "is over 5 minutes behind", "See its job in datapunk.jobs, or call refresh_continuous_aggregate."
		default:
			continue
		}
		list = append(list, p)
	}
	return list, nil
}
