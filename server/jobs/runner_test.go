package jobs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/ext"
	"datapunk/internal/clock"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"
)

type every time.Duration

func (e every) Next(t time.Time) time.Time { return t.Truncate(time.Duration(e)).Add(time.Duration(e)) }
func (e every) String() string             { return time.Duration(e).String() }

// rig is a runner with one job on a store in memory, in simulated time.
type rig struct {
	*testing.T
	*Runner
	db   kv.DB
	job  atomic.Pointer[ext.Job]
	stop func()
}

func simulate(t *testing.T, name string, test func(*rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &rig{T: t, db: kvtest.New()}
			test(r)
			r.stop()
		})
	})
}

// lead starts a new primary.
func (r *rig) lead(job ext.Job) {
	r.job.Store(&job)
	r.Runner = New(Options{DB: r.db, Clock: clock.Wall{}, Logf: r.T.Logf,
		Sources: func() ([]Source, error) { return []Source{{}}, nil },
		Load: func(context.Context, Source) ([]ext.Job, error) {
			if job := r.job.Load(); job != nil {
				return []ext.Job{*job}, nil
			}
			return nil, nil
		}})
	ctx, cancel := context.WithCancel(r.Context())
	r.stop = func() { cancel(); r.Wait() }
	r.Lead(ctx)
}

// after lets time pass and returns the job's status.
func (r *rig) after(d time.Duration) ext.JobStatus {
	time.Sleep(d)
	synctest.Wait()
	list, err := r.Status(r.Context(), true)
	if err != nil {
		r.Fatal(err)
	}
	return append(list, ext.JobStatus{})[0]
}

// expect compares the starts and outcomes of all attempts.
func (r *rig) expect(d time.Duration, want string) {
	r.Helper()
	var got []string
	for _, a := range r.after(d).History {
		got = append(got, a.Started.Format("4:05 ")+a.Outcome)
	}
	if strings.Join(got, ", ") != want {
		r.Errorf("got %q, want %q", got, want)
	}
}

func lasting(d time.Duration) func(context.Context, ext.JobRun) (string, error) {
	return func(ctx context.Context, _ ext.JobRun) (string, error) { return "", clock.Sleep(ctx, clock.Wall{}, d) }
}

func TestOverlap(t *testing.T) {
	testsize.Slow(t)
	for overlap, want := range map[ext.Overlap]string{
		ext.OverlapQueue:   "1:00 succeeded, 2:30 running",
		ext.OverlapSkip:    "1:00 succeeded, 3:00 running",
		ext.OverlapReplace: "1:00 cancelled, 2:00 cancelled, 3:00 running",
	} {
		simulate(t, fmt.Sprint(overlap), func(r *rig) {
			r.lead(ext.Job{Schedule: every(time.Minute), Overlap: overlap, Run: lasting(90 * time.Second)})
			r.expect(200*time.Second, want)
		})
	}
}

func TestFailures(t *testing.T) {
	testsize.Slow(t)
	simulate(t, "backoff", func(r *rig) {
		r.lead(ext.Job{Retries: 3, Run: func(context.Context, ext.JobRun) (string, error) { return "", errors.New("no") }})
		r.expect(time.Minute, "0:00 failed, 0:01 failed, 0:03 failed, 0:07 failed")
	})
	simulate(t, "panic", func(r *rig) {
		r.lead(ext.Job{Run: func(context.Context, ext.JobRun) (string, error) { panic("bug") }})
		r.expect(time.Minute, "0:00 failed")
	})
	simulate(t, "cancel and trigger", func(r *rig) {
		r.lead(ext.Job{Retries: 3, Run: lasting(time.Minute)})
		r.after(time.Second)
		r.Cancel(ext.JobKey{})
		r.after(time.Minute)
		r.Trigger(ext.JobKey{})
		r.expect(2*time.Minute, "0:00 cancelled, 1:01 succeeded")
	})
}

type txnConn struct {
	ext.Conn
	txn kv.Txn
}

func (txnConn) WrapStore(func(kv.Session) kv.Session) { panic("not used") }
func (c txnConn) Txn() (kv.Txn, error)                { return c.txn, nil }

func TestRestart(t *testing.T) {
	testsize.Slow(t)
	simulate(t, "checkpoints", func(r *rig) {
		committed := ""
		job := ext.Job{Run: func(ctx context.Context, run ext.JobRun) (string, error) {
			session := r.db.NewSession()
			defer session.Close()
			for step := len(run.Checkpoint()); step < 9; step++ {
				run.Progress(int64(step), 9)
				txn := session.Begin(kv.TxnOptions{})
				err := errors.Join(run.SaveCheckpoint(ctx, txnConn{txn: txn}, make([]byte, step+1)), clock.Sleep(ctx, clock.Wall{}, 2*time.Second))
				if err == nil {
					_, err = txn.Commit(ctx)
				}
				if txn.Rollback(); err != nil {
					return "", err
				}
				committed += fmt.Sprint(step)
			}
			return "", nil
		}}
		for i := range int64(8) {
			if r.lead(job); r.after(3*time.Second).Done != i+1 {
				r.Errorf("no progress after %d restarts", i)
			}
			r.stop()
		}
		if r.lead(job); r.after(time.Minute).Last.Outcome != succeeded || committed != "012345678" {
			r.Errorf("committed %s", committed)
		}
	})
	simulate(t, "no progress", func(r *rig) {
		for range maxInterruptions + 2 {
			r.lead(ext.Job{Run: lasting(time.Hour)})
			r.after(time.Second)
			r.stop()
		}
		if got := r.after(0); len(got.History) != maxInterruptions || got.State != "idle" {
			r.Errorf("%+v", got)
		}
	})
	simulate(t, "missed times", func(r *rig) {
		job := ext.Job{Schedule: every(10 * time.Minute), SkipsMissed: true, Run: lasting(time.Second)}
		for _, down := range []time.Duration{10 * time.Minute, 15 * time.Minute} {
			r.lead(job)
			r.after(time.Minute)
			r.stop()
			time.Sleep(down)
		}
		r.lead(job)
		r.expect(4*time.Minute, "11:00 succeeded, 30:00 succeeded")
	})
	simulate(t, "catches up once", func(r *rig) {
		job := ext.Job{Schedule: every(10 * time.Minute), Run: lasting(time.Second)}
		r.lead(job)
		r.after(time.Minute)
		r.stop()
		time.Sleep(26 * time.Minute)
		r.lead(job)
		r.expect(4*time.Minute, "27:00 succeeded, 30:00 succeeded")
	})
}

func TestDefinitions(t *testing.T) {
	testsize.Slow(t)
	simulate(t, "pause, cap and remove", func(r *rig) {
		job := ext.Job{Schedule: every(time.Second), Paused: "inactive", Run: lasting(time.Millisecond)}
		r.lead(job)
		r.expect(time.Minute, "")
		job.Paused = ""
		r.job.Store(&job)
		r.Reload()
		if got := r.after(250 * time.Second).History; len(got) != historySize || got[0].Run != 151 {
			r.Errorf("%d attempts from run %d", len(got), got[0].Run)
		}
		r.job.Store(nil)
		r.Reload()
		r.after(time.Second)
		err := r.store.scan(r.Context(), kv.StoragePrefix(nil, Storage), func(key, _ []byte) error { return fmt.Errorf("key %x is left", key) })
		if err != nil {
			r.Error(err)
		}
	})
}

// The jobs of an idle database run, but are not loaded again every minute, which would keep its catalog in memory.
func TestIdleSource(t *testing.T) {
	testsize.Slow(t)
	simulate(t, "idle", func(r *rig) {
		var loads atomic.Int64
		r.Runner = New(Options{DB: r.db, Clock: clock.Wall{}, Logf: r.T.Logf, Idle: func(Source) (bool, uint64) { return true, 0 },
			Sources: func() ([]Source, error) { return []Source{{}}, nil },
			Load: func(context.Context, Source) ([]ext.Job, error) {
				loads.Add(1)
				return []ext.Job{{Schedule: every(5 * time.Minute), Run: lasting(time.Second)}}, nil
			}})
		ctx, cancel := context.WithCancel(r.Context())
		r.stop = func() { cancel(); r.Wait() }
		r.Lead(ctx)
		r.expect(11*time.Minute, "5:00 succeeded, 10:00 succeeded")
		r.Refresh()
		if r.after(time.Second); loads.Load() != 2 {
			r.Errorf("%d loads, want one at the start and one for Refresh", loads.Load())
		}
	})
}
