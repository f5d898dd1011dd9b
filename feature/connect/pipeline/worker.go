package pipeline

import (
	"cmp"
	"context"
	"errors"
	"time"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// A source reads a pipeline's records.
type source interface {
	// wait blocks for a moment, outside a transaction, and reports whether there may be something to load.
	wait(ctx context.Context, limit int) (bool, error)
	// load loads records in batches of about limit, calling more after each. It returns at a point where it can resume, once more
	// reports false or nothing is left.
	load(s ext.Session, l *load.Loader, limit int, more func() bool) (progress, error)
	// finish is called when the transaction of load has ended, with its error. An error from finish restarts the pipeline.
	finish(ctx context.Context, p progress, err error) error
	close()
}

// progress is how far a source is.
type progress struct {
	name, position string
	lag            int64
	lagUnit        string
	failing        bool // a part of the source has an error that did not stop the rest
	recorded       bool // the source has added the load to the history
}

const (
	// commitInterval is how long a transaction goes on loading. It bounds the work that a crash repeats.
	commitInterval = time.Second
	// checkInterval is how often an idle pipeline looks for changes of its definition.
	checkInterval = time.Second
)

// Why a job is paused.
const (
	pausedByUser = "the pipeline is paused"
	pausedInCopy = "the database is a copy; call datapunk.resume_pipeline if it replaces the original"
)

// errChanged ends a worker whose pipeline was altered or dropped.
var errChanged = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the pipeline was changed")

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, ext.Login{Database: database, Application: "pipeline launcher"}, func(s ext.Session) error {
		all, err := list(s, nil)
		for _, p := range all {
			owner, exists := s.Env().Names.RoleName(p.owner)
			job := ext.Job{ID: p.id, Name: p.name, Owner: owner, Schedule: ext.Continuous, Overlap: ext.OverlapSkip, MaxRunning: maxPipelines,
				Run: func(ctx context.Context, _ ext.JobRun) (string, error) { return "", run(ctx, h, database, owner, p) }}
			switch {
			case p.paused:
				job.Paused = pausedByUser
			case p.restored:
				job.Paused, job.Stalled = pausedInCopy, true
			case !exists:
				job.Paused, job.Stalled = "the owner was dropped", true
			}
			jobs = append(jobs, job)
		}
		return err
	})
	return jobs, err
}

// worker runs one version of a pipeline.
type worker struct {
	*pipeline
	host     ext.Host
	database string
	conn     ext.Conn
	last     progress
	due      time.Time // when the rate limit allows the next record
	rate     meter
}

// run runs a pipeline until it is changed or fails. The job runner then starts it again.
func run(ctx context.Context, h ext.Host, database, owner string, listed *pipeline) (err error) {
	w := &worker{pipeline: new(*listed), host: h, database: database}
	if w.conn, err = ext.ConnectWorker(ctx, h, ext.Login{Database: database, Role: owner, Application: "pipeline " + w.name}); err == nil {
		err = pgerr.Guard(func() error { return w.follow(ctx) })
		w.conn.Close()
	}
	if errors.Is(err, errChanged) || ctx.Err() != nil {
		return ctx.Err()
	} else if background.GaveWay(ctx, err) {
		return err
	}
	w.recordError(ctx, err)
	ext.BackOff(ctx, h, w.failures, func() bool { return w.system(ctx, w.checkVersion) == nil })
	return err
}

// system runs the extension's own statements in a session of their own.
func (w *worker) system(ctx context.Context, fn func(ext.Session) error) error {
	return ext.WithSession(ctx, w.host, ext.Login{Database: w.database, Application: "pipeline " + w.name}, fn)
}

func (w *worker) recordError(ctx context.Context, failure error) {
	w.last.failing = true
	err := w.system(ctx, func(s ext.Session) error {
		return extsql.Exec(s, `UPDATE datapunk_pipeline.pipelines SET failures = failures + 1, last_error = $3, last_error_at = now()
			WHERE id = $1 AND version = $2`, w.id, w.version, ext.ErrorText(failure))
	})
	if err != nil && ctx.Err() == nil {
		w.host.Logf("could not record the error of pipeline %q: %v", w.name, err)
	}
}

func (w *worker) checkVersion(s ext.Session) error {
	rows, err := s.System("SELECT 1 FROM datapunk_pipeline.pipelines WHERE id = $1 AND version = $2", w.id, w.version)
	if err == nil && rows == nil {
		return errChanged
	}
	return err
}

// open reads the current definition and position, and opens the source.
func (w *worker) open(ctx context.Context) (from source, err error) {
	err = w.conn.Do(ctx, func(s ext.Session) error {
		found, err := list(s, w.name)
		if err != nil || found == nil || found[0].id != w.id || found[0].paused {
			return cmp.Or[error](err, errChanged)
		}
		w.pipeline = found[0]
		if err := w.applySettings(s); err != nil {
			return err
		}
		switch {
		case w.Files != "":
			from, err = openFiles(ctx, s, w.pipeline)
		case w.Cursor != "":
			from, err = openTable(s, w.pipeline)
		default:
			from, err = openStream(s, w.pipeline)
		}
		return err
	})
	return from, err
}

func (w *worker) follow(ctx context.Context) error {
	from, err := w.open(ctx)
	if err != nil {
		return err
	}
	defer from.close()
	limit := 4 * vector.Size
	if w.RateLimit > 0 {
		limit = int(min(int64(limit), w.RateLimit/10+1))
	}
	w.last.failing = true // so that the first step is recorded
	for err == nil {
		if x, ok := from.(*streamSource); ok {
			if err := x.maintain(ctx, w); err != nil {
				return err
			}
		}
		var ready bool
		if ready, err = from.wait(ctx, limit); ready && err == nil {
			err = w.step(ctx, from, limit)
		} else if err == nil {
			err = w.conn.Do(ctx, w.checkVersion)
		}
	}
	if x, ok := from.(*streamSource); ok && x.restart != nil {
		return cmp.Or(w.conn.Do(ctx, x.restart.prepare), err)
	}
	return err
}

// step runs one transaction.
func (w *worker) step(ctx context.Context, from source, limit int) error {
	var now progress
	err := w.conn.Do(ctx, func(s ext.Session) error {
		l, err := w.loader(s)
		if err != nil {
			return err
		}
		if _, err := s.Run(ext.Query{SQL: "SET CONSTRAINTS ALL IMMEDIATE"}); err != nil { // a failure at commit could name no row
			return err
		}
		if now, err = from.load(s, l, limit, w.pace(s.Context(), l)); err == nil {
			err = w.advance(s, l, now)
		}
		if !errors.Is(err, errChanged) && (err != nil || l.Read > 0 && !now.recorded) {
			l.Record(now.name, err)
		}
		return err
	})
	if errors.Is(err, errChanged) || ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	if err == nil {
		w.last, w.position, w.failures = now, cmp.Or(now.position, w.position), 0
	}
	if fatal := from.finish(ctx, now, err); fatal != nil || err == nil || errors.Is(err, errFileChanged) {
		return fatal
	}
	w.recordError(ctx, err)
	return nil
}

// pace returns the function that a source calls after each batch. It waits for the rate limit, and reports whether the transaction
// may go on.
func (w *worker) pace(ctx context.Context, l *load.Loader) func() bool {
	var counted int64
	return func() bool {
		if now := w.host.Now(); w.RateLimit > 0 {
			if earliest := now.Add(-time.Second / 10); w.due.Before(earliest) {
				w.due = earliest
			}
			w.due, counted = w.due.Add(time.Duration(l.Read-counted)*time.Second/time.Duration(w.RateLimit)), l.Read
			w.host.Sleep(ctx, w.due.Sub(now))
		}
		return w.host.Now().Sub(l.Started) < commitInterval
	}
}

// advance stores the position in the transaction of the rows (P1, P2, P4).
func (w *worker) advance(s ext.Session, l *load.Loader, now progress) error {
	if err := l.Balance(); err != nil {
		return err
	}
	if l.Read == 0 && now == w.last {
		return w.checkVersion(s)
	}
	if err := w.addToLedger(s, l.Ledger); err != nil {
		return err
	}
	rows, err := s.System(`UPDATE datapunk_pipeline.pipelines SET position = coalesce(nullif($3, ''), position), loaded = loaded + $4,
			rejected = rejected + $5, lag = $6, lag_unit = nullif($7, ''), rate = $8, failures = CASE WHEN $9 THEN failures ELSE 0 END,
			last_commit = CASE WHEN $10 THEN clock_timestamp() ELSE last_commit END
		WHERE id = $1 AND version = $2 RETURNING 1`,
		w.id, w.version, now.position, l.Rows, l.Rejected, now.lag, now.lagUnit, w.rate.add(l.Read, l.Started, w.host.Now()), now.failing, l.Read > 0)
	if err == nil && rows == nil {
		return errChanged
	}
	return err
}

// addToLedger has to precede the update of loaded and rejected, from which a ledger starts.
func (w *worker) addToLedger(s ext.Session, l load.Ledger) error {
	if l.Read == 0 {
		return nil
	}
	return extsql.Exec(s, `UPDATE datapunk_pipeline.pipelines SET records_read = coalesce(records_read, loaded + rejected) + $2,
		records_loaded = coalesce(records_loaded, loaded) + $3, records_filtered = records_filtered + $4 WHERE id = $1`, w.id, l.Read, l.Loaded, l.Filtered)
}

// rateWindow is about how far back the rate of a pipeline looks.
const rateWindow = 10 * time.Second

// meter measures records per second.
type meter struct {
	since, last time.Time
	records     float64
}

func (m *meter) add(records int64, start, end time.Time) float64 {
	if start.Sub(m.last) > rateWindow {
		*m = meter{since: start}
	}
	m.records, m.last = m.records+float64(records), end
	rate := m.records / max(end.Sub(m.since), time.Millisecond).Seconds()
	if end.Sub(m.since) > rateWindow {
		m.since, m.records = end.Add(-rateWindow), rate*rateWindow.Seconds()
	}
	return rate
}

// poll is the schedule of a source that has to be asked.
type poll struct {
	host ext.Host
	next time.Time
}

// due waits for at most checkInterval, and reports whether it is time to poll.
func (p *poll) due(ctx context.Context, every time.Duration) bool {
	if !p.host.Sleep(ctx, min(checkInterval, p.next.Sub(p.host.Now()))) || p.host.Now().Before(p.next) {
		return false
	}
	p.next = p.host.Now().Add(every)
	return true
}
