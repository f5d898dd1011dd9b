package alert

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

const (
	// maxRows and maxRowBytes limit the sample of a result that is stored and sent.
	maxRows, maxRowBytes = 20, 4000
	// systemTimeout keeps a locked row or a stalled disk from holding up notifications.
	systemTimeout = 2 * time.Second
	// maxFinalAttempts limits the failed deliveries of a dropped alert.
	maxFinalAttempts = 10
	// predecessorPoll is how often an alert checks whether the one that it replaces has sent its last notification.
	predecessorPoll = 250 * time.Millisecond
)

var errStopped = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the alert was paused or dropped")

func launcher(database string) ext.Login {
	return ext.Login{Database: database, Application: "alert launcher"}
}

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, launcher(database), func(s ext.Session) error {
		all, err := list(s, "true")
		for _, a := range all {
			paused := a.stopped()
			if a.dropped || a.paused && a.mayNotify() && (a.loadStatus(s) != nil || !a.status.settled()) {
				paused = "" // until worker.finish is done
			}
			a.status = status{} // each run loads its own
			owner := a.owner.Name
			if a.dropped && !a.mayNotify() {
				owner = "" // only its row is left to delete
			}
			jobs = append(jobs, ext.Job{ID: a.id, Name: a.name, Owner: owner, Paused: paused, Schedule: ext.Continuous,
				Overlap: ext.OverlapSkip, MaxRunning: math.MaxInt32, RunsOnFullDisk: true, Stalled: paused != "" && !a.paused,
				Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
					return "", (&worker{alert: *a, host: h, database: database}).run(ctx)
				}})
		}
		return err
	})
	return jobs, err
}

// worker runs one alert. It holds no session between evaluations.
type worker struct {
	alert
	host                         ext.Host
	database                     string
	nextEvaluation, nextDelivery time.Time
	failedDeliveries             int
	hasPredecessor               bool // a dropped alert of the same name has yet to notify the same recipient
}

// wakeKey identifies the function that interrupts a worker's evaluation or sleep.
type wakeKey alertKey

// wake has an alert's worker, if any, read its definition again.
func wake(h ext.Host, key alertKey) {
	if cancel, found := running(h).Load(wakeKey(key)); found {
		cancel.(context.CancelFunc)()
	}
}

// run returns when the alert is stopped or its database is renamed.
func (w *worker) run(ctx context.Context) error {
	err := w.system(ctx, w.loadStatus)
	for err == nil {
		err = w.step(ctx)
	}
	running(w.host).Delete(w.alertKey)
	running(w.host).Delete(wakeKey(w.alertKey))
	if w.host.Sleep(ctx, time.Second); errors.Is(err, errStopped) { // the runner would restart the job at once
		return nil
	}
	return err
}

// step does what is due, and waits until more is.
func (w *worker) step(ctx context.Context) error {
	untilWoken, cancel := context.WithCancel(ctx)
	defer cancel()
	running(w.host).Store(wakeKey(w.alertKey), cancel)
	if err := w.system(ctx, w.refresh); errors.Is(err, errStopped) || pgerr.Is(err, pgerr.InvalidCatalogName) {
		return errStopped
	} // after any other error the known definition is used
	if w.stopped() != "" {
		return w.finish(ctx, untilWoken)
	}
	if !w.host.Now().Before(w.nextEvaluation) {
		w.evaluate(untilWoken)
		w.save(ctx)
	}
	w.deliverIfDue(ctx)
	now := w.host.Now()
	w.host.Sleep(untilWoken, min(w.nextEvaluation.Sub(now), w.nextDelivery.Sub(now)))
	return ctx.Err()
}

func (w *worker) deliverIfDue(ctx context.Context) {
	if now := w.host.Now(); w.hasPredecessor {
		w.nextDelivery = now.Add(predecessorPoll)
	} else if !now.Before(w.nextDelivery) || w.failedDeliveries == 0 && w.status.undelivered() != nil {
		w.deliver(ctx)
		w.save(ctx)
	}
}

// finish is the step of a stopped alert. It resolves the alert, and returns errStopped once the recipient has been told.
func (w *worker) finish(ctx, untilWoken context.Context) error {
	if w.mayNotify() {
		w.status.observe(nil, w.host.Now(), 0)
		w.status.evaluated, w.nextEvaluation = time.Time{}, time.Time{}
		w.save(ctx)
		w.deliverIfDue(ctx)
		if givenUp := w.dropped && w.failedDeliveries >= maxFinalAttempts; !givenUp && (w.status.unsaved || !w.status.settled()) {
			w.host.Sleep(untilWoken, w.nextDelivery.Sub(w.host.Now()))
			return ctx.Err()
		}
	}
	defer w.host.Jobs().Reload()
	if !w.dropped {
		return errStopped
	}
	return cmp.Or[error](w.system(ctx, func(s ext.Session) error {
		_, err := s.System("DELETE FROM datapunk_alert.alerts WHERE id = $1 AND dropped", w.id)
		return err
	}), errStopped)
}

func (w *worker) system(ctx context.Context, fn func(ext.Session) error) error {
	ctx, cancel := context.WithTimeout(ctx, systemTimeout)
	defer cancel()
	return w.transaction(ctx, launcher(w.database), "READ WRITE", fn)
}

// transaction runs fn in a new session, with an access mode that does not depend on the configuration.
func (w *worker) transaction(ctx context.Context, login ext.Login, mode string, fn func(ext.Session) error) error {
	conn, err := w.host.Connect(login)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Exec(ctx, "BEGIN ISOLATION LEVEL READ COMMITTED, "+mode); err != nil {
		return err
	}
	if err := conn.Do(ctx, fn); err != nil {
		return err
	}
	_, err = conn.Exec(ctx, "COMMIT")
	return err
}

// refresh reads whether the alert is still wanted, and follows changes of its owner and its definition.
func (w *worker) refresh(s ext.Session) error {
	found, err := list(s, "id <= $1 AND installation = $2 AND name = $3 AND notify = $4 ORDER BY id DESC LIMIT 2",
		w.id, w.installation, w.name, w.notify)
	if found == nil || found[0].id != w.id {
		return cmp.Or[error](err, errStopped)
	}
	a := found[0]
	if a.dropped && !w.dropped {
		w.failedDeliveries = 0
	}
	w.owner, w.paused, w.dropped, w.restored, w.hasPredecessor = a.owner, a.paused, a.dropped, a.restored, len(found) > 1
	w.query, w.searchPath, w.summary, w.labels, w.forTime, w.schedule, w.timeout = a.query, a.searchPath, a.summary, a.labels, a.forTime, a.schedule, a.timeout
	return nil
}

// save stores the status if it has changed, and shows it to the views. The next call repeats a failed write.
func (w *worker) save(ctx context.Context) {
	if w.status.unsaved {
		err := w.system(ctx, func(s ext.Session) error {
			text, err := json.Marshal(w.status)
			if err == nil {
				_, err = s.System("UPDATE datapunk_alert.alerts SET status = $3::json WHERE id = $1 AND installation = $2",
					w.id, w.installation, string(text))
			}
			return err
		})
		w.status.unsaved = err != nil
	}
	shown := w.status
	shown.Events = slices.Clone(shown.Events)
	running(w.host).Store(w.alertKey, shown)
}

func (w *worker) evaluate(ctx context.Context) {
	limited, cancel := context.WithTimeout(context.WithValue(ctx, evaluationKey{}, true), w.timeout)
	defer cancel()
	var rows json.RawMessage
	login := ext.Login{Database: w.database, Role: w.owner.Name, Application: "alert " + w.name}
	err := w.transaction(limited, login, "READ ONLY", func(s ext.Session) (err error) {
		rows, err = w.sample(s)
		return err
	})
	now := w.host.Now()
	switch {
	case ctx.Err() != nil:
		return
	case err == nil:
		w.status.observe(rows, now, w.forTime)
	case limited.Err() != nil:
		w.status.observeFailure(fmt.Sprintf("the query exceeded its timeout of %v", w.timeout), now, w.forTime)
	default:
		failure := *pgerr.Of(err)
		failure.Where = "" // it would quote sampleQuery
		w.status.observeFailure(ext.ErrorText(&failure), now, w.forTime)
	}
	wait := w.schedule
	if w.status.State == pending && err == nil {
		wait = min(wait, w.forTime-now.Sub(w.status.Since))
	}
	w.nextEvaluation = now.Add(wait)
}

// sampleQuery returns a statement for the first rows of a parsed query, which may end in a comment.
func sampleQuery(query string, limit int) string {
	return safesql.Format("SELECT pg_catalog.to_jsonb(alert.*) FROM (\n%s\n) alert LIMIT %s", safesql.Unchecked(query), safesql.Int(int64(limit))).String()
}

// sample runs the query and returns the rows that fit the limits as a JSON array, or nil if there are none at all.
func (w *worker) sample(s ext.Session) (json.RawMessage, error) {
	if s.User().OID != w.owner.OID && s.Setting("role") == "none" {
		return nil, pgerr.New(pgerr.UndefinedObject, "the owner of the alert was renamed")
	}
	if err := s.Env().Settings.Set("search_path", w.searchPath, true); err != nil {
		return nil, err
	}
	var kept []string
	room := maxRowBytes
	count, err := s.Run(ext.Query{SQL: sampleQuery(w.query, maxRows), UserSQL: true, Each: func(r ext.Row) error {
		if row := r.Text(0); len(row) <= room {
			kept, room = append(kept, row), room-len(row)
		}
		return nil
	}})
	if count == 0 {
		return nil, err
	}
	return json.RawMessage("[" + strings.Join(kept, ", ") + "]"), err
}
