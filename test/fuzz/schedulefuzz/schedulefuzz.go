// Package schedulefuzz runs random interleavings of transactions on two servers in lockstep, and compares which statements wait,
// what they return, and the final tables and indexes.
//
// A schedule has one correct outcome, by these rules:
//
//   - A step ends when every session is idle or waits for a lock.
//   - At most one session waits. A second waiter is cancelled, so that sessions are never woken together.
//   - A statement that locks several rows reads them by primary key, and the reference has sequential scans turned off.
//   - Volatile subqueries draw from a sequence, which is reset before the statement.
package schedulefuzz

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
)

// Layout is the kind of the main table.
type Layout string

// The layouts. The reference has ordinary tables in the place of distributed ones.
const (
	Ordinary    Layout = "ordinary"
	Partitioned Layout = "partitioned"
	Distributed Layout = "distributed"
)

// Stats counts what the schedules have exercised.
type Stats struct{ Schedules, Statements, Waits, Errors int }

// Fuzzer compares two servers. It replaces the schema "schedule" in both.
type Fuzzer struct {
	Stats
	// FixedKeys omits updates of the primary key, which a distributed table in insertion order refuses.
	FixedKeys bool
	// Settings is SQL that the tested sessions of the next schedule run first.
	Settings          string
	layout            Layout
	reference, tested *server
}

// New connects to PostgreSQL and to the server under test.
func New(ctx context.Context, reference, tested string, layout Layout) (_ *Fuzzer, err error) {
	f := &Fuzzer{layout: layout}
	if f.reference, err = connect(ctx, reference, "SET enable_seqscan = off; SET enable_bitmapscan = off; SET jit = off"); err != nil {
		return nil, err
	}
	if f.tested, err = connect(ctx, tested, ""); err != nil {
		f.reference.close(ctx)
		return nil, err
	}
	return f, nil
}

// Close disconnects.
func (f *Fuzzer) Close(ctx context.Context) {
	f.reference.close(ctx)
	f.tested.close(ctx)
}

// Run plays the schedule of a seed. The error has the schedule up to the first difference.
func (f *Fuzzer) Run(ctx context.Context, seed uint64) error {
	s := &schedule{Fuzzer: f, generator: newGenerator(rand.New(rand.NewPCG(seed, 0)), f.layout, f.FixedKeys)}
	err := errors.Join(s.play(ctx), f.reference.abort(ctx), f.tested.abort(ctx))
	f.tested.disconnect(ctx) // so that no cached plan depends on earlier seeds
	if f.Schedules++; err != nil {
		return fmt.Errorf("%s seed %d:\n%s%w", f.layout, seed, &s.log, err)
	}
	return nil
}

type schedule struct {
	*Fuzzer
	generator *generator
	log       strings.Builder
}

func (s *schedule) play(ctx context.Context) error {
	g := s.generator
	setup, distribute := g.setup()
	fmt.Fprintln(&s.log, setup, distribute, s.Settings)
	s.tested.settings = settings + s.Settings
	if err := errors.Join(s.reference.reset(ctx, setup, g.sessions), s.tested.reset(ctx, setup+distribute, g.sessions)); err != nil {
		return err
	}
	for range g.steps {
		who := g.IntN(g.sessions)
		if s.reference.sessions[who].running() {
			continue
		}
		if err := s.step(ctx, who, g.next(who, s.reference.sessions[who].conn.TxStatus())); err != nil {
			return err
		}
	}
	for turn := range 2 * g.sessions { // the second round is for the waiter
		who := turn % g.sessions
		if session := s.reference.sessions[who]; !session.running() && session.conn.TxStatus() != idle {
			if err := s.step(ctx, who, statement{sql: "COMMIT"}); err != nil {
				return err
			}
		}
	}
	for _, sql := range finalQueries {
		if err := s.step(ctx, 0, statement{sql: sql}); err != nil {
			return err
		}
	}
	return s.tested.run(ctx, checkIndexes)
}

func (s *schedule) step(ctx context.Context, who int, st statement) error {
	fmt.Fprintf(&s.log, "%d: %s\n", who, st)
	want, err := s.reference.step(ctx, who, st)
	if err != nil {
		return fmt.Errorf("reference: %w", err)
	}
	got, err := s.tested.step(ctx, who, st)
	if err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("got  %s\nwant %s\nlast error: %v", got, want, s.tested.lastError)
	}
	fmt.Fprintf(&s.log, "     %s\n", want)
	s.Statements++
	s.Waits += strings.Count(want, fmt.Sprintf("%d: waits", who))
	s.Errors += strings.Count(want, "ERROR")
	return nil
}
