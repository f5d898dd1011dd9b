package timescaledb

import (
	"context"
	"time"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/types"
)

const (
	pollInterval = 200 * time.Millisecond
	// A worker rests this many times as long as it has worked, up to maxRest. That bounds what commits in a large bucket cost.
	restFactor = 9
	maxRest    = time.Minute
	// workerIDs is above the IDs of the table of jobs.
	workerIDs = 1 << 32
)

// workers returns a job for each windowed aggregate. It keeps the queue short, and recomputes what is due.
func workers(h ext.Host, database string, c catalog.Snapshot) (jobs []ext.Job) {
	login := ext.Login{Database: database, Application: "continuous aggregate"}
	for _, log := range catalog.InvalidationLogs(c) {
		view := c.Relation(log.Dataflow.View)
		jobs = append(jobs, ext.Job{ID: workerIDs + int64(view.OID), Name: ext.QualifiedName(c, view), Owner: c.Role(view.Owner).Name,
			Schedule: ext.Continuous, Overlap: ext.OverlapSkip, MaxRunning: maxJobs,
			Run: func(ctx context.Context, _ ext.JobRun) (_ string, err error) {
				for rest := pollInterval; err == nil && h.Sleep(ctx, rest); {
					rest, err = poll(ctx, h, login, view.OID)
				}
				h.Sleep(ctx, time.Second)
				return "", err
			}})
	}
	return jobs
}

// poll keeps no session open, which would block DROP DATABASE. It returns how long to rest.
func poll(ctx context.Context, h ext.Host, login ext.Login, view types.OID) (rest time.Duration, err error) {
	idle := true
	err = ext.WithSession(ctx, h, login, func(s ext.Session) error {
		c, err := s.Catalog()
		if err != nil || catalog.InvalidationLog(c, view) == nil {
			return err
		}
		state, queue, err := logOf(s, c, c.Relation(view)).Read()
		idle = state.Due == nil && queue.Ranges == nil
		return err
	})
	if idle || err != nil {
		return pollInterval, err
	}
	conn, err := ext.ConnectMaintainer(ctx, h, login, view)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	err = conn.Do(ctx, func(s ext.Session) error {
		return withRefresher(s, view, func(r *refresher) error {
			started := h.Now()
			err := r.tryFollow()
			if rest = min(max(restFactor*h.Now().Sub(started), pollInterval), maxRest); r.state.Due != nil {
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
	if err != nil {
		return nil, err
	}
	for _, log := range catalog.InvalidationLogs(c) {
		view := c.Relation(log.Dataflow.View)
		p := ext.Problem{Kind: "materialized view", Name: ext.QualifiedName(c, view), Owner: view.Owner}
		switch state, queue, err := logOf(s, c, view).Read(); {
		case err != nil:
			return nil, err
		case state.Error != "":
			p.State, p.Hint = "is stale", "datapunk.incremental_views has the cause. The refresh is retried until it succeeds."
		case state.Held != nil:
			p.State = "lacks changes in buckets that have lost chunks"
			p.Hint = "refresh_continuous_aggregate recomputes them from the present rows, without those of the dropped chunks."
		case queue.Oldest != 0 && s.Host().Now().Sub(queue.Oldest.GoTime()) > maxLag:
			p.State, p.Hint = "is over 5 minutes behind", "See its job in datapunk.jobs, or call refresh_continuous_aggregate."
		default:
			continue
		}
		list = append(list, p)
	}
	return list, nil
}
