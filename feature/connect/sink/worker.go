package sink

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types/vector"
)

const (
	// roundRows is after how many changes the position is stored, at the next end of a transaction.
	roundRows = 100_000
	// idleInterval is how often a sink without changes moves its slot.
	idleInterval = 5 * time.Second
)

var errChanged = pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the sink was changed")

func launcher(database string) ext.Login {
	return ext.Login{Database: database, Application: "sink launcher"}
}

func listJobs(ctx context.Context, h ext.Host, database string) (jobs []ext.Job, err error) {
	err = ext.WithSession(ctx, h, launcher(database), func(s ext.Session) error {
		here, err := ext.Installation(s, extension)
		if err != nil {
			return err
		}
		if _, err := s.System(`DELETE FROM datapunk_sink.sinks WHERE name IS NULL
			AND (installation <> $1 OR source NOT IN (SELECT oid FROM pg_class) OR owner NOT IN (SELECT oid FROM pg_roles))`, here); err != nil {
			return err
		}
		all, err := list(s, "true")
		for _, k := range all {
			owner, exists := s.Env().Names.RoleName(k.owner)
			job := ext.Job{ID: k.id, Name: cmp.Or(k.name, k.slot), Owner: owner, Schedule: ext.Continuous, Overlap: ext.OverlapSkip, MaxRunning: 1000,
				Run: func(ctx context.Context, _ ext.JobRun) (string, error) { return "", run(ctx, h, database, owner, k) }}
			if k.paused || k.restored || !exists {
				job.Paused = "the sink is paused, is part of a copy of its database, or has lost its owner"
				job.Stalled = !k.paused
			}
			jobs = append(jobs, job)
		}
		return cmp.Or(err, dropUnusedSlots(s))
	})
	return jobs, err
}

// worker runs one version of a sink.
type worker struct {
	*sink
	host   ext.Host
	to     destination // nil for a tracked table
	sent   int64       // in this round
	stored time.Time   // when the position last was
	// drained reports that the changes before the statement that has demanded a resync are delivered.
	drained bool
	began   atomic.Pointer[time.Time] // of the running round, or nil
}

// run runs a sink until it is changed or fails. The job runner then starts it again.
func run(ctx context.Context, h ext.Host, database, owner string, listed *sink) error {
	w := &worker{sink: new(*listed), host: h}
	system := func(fn func(ext.Session) error) error {
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		return ext.WithSession(limited, h, launcher(database), fn)
	}
	conn, err := ext.ConnectWorker(ctx, h, ext.Login{Database: database, Role: owner, Application: "sink " + w.name},
		"timezone=UTC", "datestyle=ISO", "extra_float_digits=1", "lc_monetary=C")
	if err == nil {
		err = pgerr.Guard(func() error { return w.follow(ctx, conn, database) })
		conn.Close()
	}
	if cleanup := system(dropUnusedSlots); errors.Is(err, errChanged) || ctx.Err() != nil { // after DROP EXTENSION nobody else would
		return cmp.Or(ctx.Err(), cleanup)
	} else if background.GaveWay(ctx, err) {
		return err
	}
	recorded := system(func(s ext.Session) error {
		_, failure := s.System(`UPDATE datapunk_sink.sinks SET failures = failures + 1, last_error = $3, last_error_at = now()
			WHERE id = $1 AND version = $2`, w.id, w.version, ext.ErrorText(err))
		return failure
	})
	ext.BackOff(ctx, h, w.failures, func() bool { return system(w.checkVersion) == nil })
	return errors.Join(err, recorded, system(dropUnusedSlots))
}

func (w *worker) checkVersion(s ext.Session) error {
	if installed, err := ext.Installed(s, extension); !installed {
		return cmp.Or[error](err, errChanged)
	}
	rows, err := s.System("SELECT 1 FROM datapunk_sink.sinks WHERE id = $1 AND version = $2", w.id, w.version)
	if rows == nil {
		return cmp.Or[error](err, errChanged)
	}
	return nil
}

func (w *worker) follow(ctx context.Context, conn ext.Conn, database string) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	err := conn.Do(ctx, func(s ext.Session) error { return w.start(ctx, s) })
	if w.to != nil {
		defer w.to.close()
	}
	watcher.Go(func() { stop(w.watch(ctx, database)) })
	for err == nil {
		before := w.stored
		if err = conn.Do(ctx, w.round); err == nil && w.stored != before {
			err = conn.Do(ctx, w.advanceSlot)
		}
		wait := w.schedule
		if w.to == nil {
			wait = min(wait/2, time.Minute) + time.Second/10
		}
		for ; err == nil && wait > 0 && w.sent < roundRows && w.resync == inSync; wait -= time.Second {
			if w.host.Sleep(ctx, min(wait, time.Second)); wait > time.Second {
				err = conn.Do(ctx, w.checkVersion)
			}
		}
	}
	return cmp.Or(context.Cause(ctx), err)
}

// watch returns when the sink is changed during a long round, such as a snapshot or one that waits for its destination.
func (w *worker) watch(ctx context.Context, database string) error {
	for w.host.Sleep(ctx, time.Second) {
		if began := w.began.Load(); began != nil && w.host.Now().Sub(*began) > time.Second {
			if err := ext.WithSession(ctx, w.host, launcher(database), w.checkVersion); errors.Is(err, errChanged) {
				return err
			}
		}
	}
	return nil
}

func (w *worker) start(ctx context.Context, s ext.Session) error {
	found, err := list(s, "id = $1 AND NOT paused", w.id)
	if found == nil {
		return cmp.Or[error](err, errChanged)
	}
	if w.sink = found[0]; w.name != "" {
		w.to, err = w.open(ctx, s)
	}
	unnamed := w.slot == ""
	if unnamed {
		w.slot = newSlotName(s)
	}
	if err == nil && w.position == 0 {
		err = w.createSlot(s)
	}
	if err == nil && unnamed {
		_, err = s.System("UPDATE datapunk_sink.sinks SET slot = $2 WHERE id = $1 AND slot = ''", w.id, w.slot)
	}
	return err
}

func (w *worker) advanceSlot(s ext.Session) error {
	return extsql.Exec(s, "SELECT pg_replication_slot_advance($1::name, pg_lsn($2))", w.slot, w.position)
}

// round delivers the snapshot or the next changes, and stores the position.
func (w *worker) round(s ext.Session) error {
	if err := cmp.Or(w.checkVersion(s), w.checkServer(s)); err != nil {
		return err
	}
	w.sent = 0
	w.began.Store(new(w.host.Now()))
	defer w.began.Store(nil)
	rejects := &rejections{session: s, sink: w.id}
	draining := w.resync != inSync && !w.drained
	if w.resync != inSync {
		w.needsSnapshot = w.drained
	}
	reached, err := w.deliver(s, rejects)
	if err != nil {
		return err
	}
	rejected, err := rejects.store()
	if err != nil {
		return err
	}
	if draining {
		w.drained = w.sent == 0 || w.sent < roundRows && reached != uint64(w.roundEnd)
	} else if w.resync != inSync {
		if err := w.finishResync(s); err != nil {
			return err
		}
	}
	now := w.host.Now()
	if w.position, w.needsSnapshot = int64(reached), false; w.sent == 0 && now.Sub(w.stored) < idleInterval && w.to != nil {
		return nil
	}
	w.stored, w.failures = now, 0
	_, err = s.System(`UPDATE datapunk_sink.sinks SET position = $3, needs_snapshot = false, failures = 0, sent = sent + $4, expired = $5,
		last_delivery = CASE WHEN $4 > 0 THEN clock_timestamp() ELSE last_delivery END WHERE id = $1 AND slot = $2`, w.id, w.slot, w.position, w.sent-rejected, w.expired)
	return err
}

func (w *worker) deliver(s ext.Session, rejects *rejections) (reached uint64, err error) {
	table, snapshot, err := readable(s, w.source)
	if err != nil && w.to != nil {
		return 0, err
	}
	if kept, err := w.retained(s, w.position); !kept {
		return 0, cmp.Or[error](err, errLost())
	}
	if w.to == nil {
		return w.expire(s)
	}
	from := &origin{sink: w.name, database: s.Database().Name, schema: snapshot.Schema(table.Schema).Name, table: table.Name,
		values: newEncoder(s, true), rejects: rejects}
	var last uint64 // the end of the last transaction with a change
	p := protectionOf(s, snapshot, table)
	send := func(c *ext.Change) error {
		if c.Op == gapOp {
			return errGap()
		}
		w.sent, last = w.sent+1, c.End
		from.change = w.sent
		p.apply(c)
		return w.to.send(from, c)
	}
	if reached = uint64(w.position); w.needsSnapshot {
		err = w.sendSnapshot(s, table, send)
	} else {
		reached, err = s.ReadChanges(ext.ChangeReader{Table: w.source, From: reached, Each: send,
			Committed: func(end uint64, _ time.Time) bool { return w.sent < roundRows && end != uint64(w.roundEnd) }})
	}
	if err != nil || w.sent == 0 {
		return reached, err
	}
	if err := p.audit(s); err != nil {
		return 0, err
	}
	if _, files := w.to.(*parquetSink); files {
		if err := w.storeRoundEnd(s, last); err != nil {
			return 0, err
		}
	}
	return reached, w.to.flush()
}

// storeRoundEnd commits where a round ends before its last file is uploaded, so that a repetition writes the same file. An upload
// can complete after its node has died, and would otherwise replace a longer file.
func (w *worker) storeRoundEnd(s ext.Session, end uint64) error {
	return ext.WithSession(s.Context(), w.host, launcher(s.Database().Name), func(other ext.Session) error {
		return extsql.Exec(other, `UPDATE datapunk_sink.sinks SET round_end = $3 WHERE id = $1 AND slot = $2
			RETURNING set_config('synchronous_commit', 'on', true)`, w.id, w.slot, int64(end))
	})
}

// snapshotOp is the operation of a row that existed before the sink.
const snapshotOp = 'R'

// gapOp stands for changes that were not logged.
const gapOp = 'G'

// sendRows sends the table's rows as of now. The changes since the slot's start follow, so each key ends with its latest version.
func (w *worker) sendRows(s ext.Session, send func(*ext.Change) error) error {
	table, snapshot, err := readable(s, w.source)
	if err != nil {
		return err
	}
	names, only := make([]string, len(table.Columns)), "ONLY "
	for i, c := range table.Columns {
		if names[i] = ext.QuoteName(c.Name); !c.InRowType() {
			names[i] = "NULL"
		}
	}
	if table.Partition != nil {
		only = ""
	}
	c := &ext.Change{Op: snapshotOp, Relation: table, New: make([]*vector.Vector, len(names)), LSN: uint64(w.position - 1), Time: w.host.Now()}
	_, err = s.Run(ext.Query{SQL: "SELECT " + strings.Join(names, ", ") + " FROM " + only + ext.QualifiedName(snapshot, table),
		Batches: func(b *vector.Batch) error {
			for k := range b.Rows() {
				for i := range c.New {
					c.New[i] = vector.NewConst(b.Cols[i], b.Row(k))
				}
				if err := send(c); err != nil {
					return err
				}
			}
			return nil
		}})
	return err
}

// keyColumns returns the numbers of the columns of a table's primary key, or nil. A deferrable one does not identify a row within
// a transaction.
func keyColumns(table *desc.Relation) []int16 {
	return sliceutil.First(table.Uniques, func(u desc.Unique) bool { return u.Primary && !u.Deferrable }).Columns
}
