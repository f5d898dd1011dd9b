// Package sender is the server's side of PostgreSQL's replication protocol: the commands of a replication connection, and
// the sending of a slot's changes after START_REPLICATION.
//
// A sender is three goroutines. The session's own decodes and writes, one reads what the client confirms, and one ends both
// when the client is silent for too long. The first may be stuck in a write, which is why there is the third.
package sender

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/pgwire/client"
	"datapunk/server/replication/decode"
	"datapunk/server/replication/slot"
)

// The first bytes of the messages within CopyData.
const (
	KindData      = 'w'
	KindKeepalive = 'k'
	KindStatus    = 'r'
	kindFeedback  = 'h' // of a hot standby
)

// pulseEvery is how often a client is told how far the sender is, while that finds nothing to send.
const pulseEvery = time.Second

// Status is how far a sender and its client are, for pg_stat_replication.
type Status struct {
	CaughtUp bool // it has reached the end of the stream once
	Sent     kv.Position
	// What the client has written, flushed and applied, and how long after the commit it said so. A lag of 0 is not known.
	Positions [3]kv.Position
	Lags      [3]time.Duration
	Replied   int64 // by the client's clock, in µs since 2000
}

// Sender sends the changes of one slot to one client.
type Sender struct {
	Slots       *slot.Slots
	Slot        string
	Clock       clock.Clock
	Timeout     func() time.Duration // that the client may be silent; 0: without end. Another goroutine asks for it.
	Reconfigure func()               // lets the session take the settings of a reload, between two transactions

	link    client.Link
	decoder *decode.Decoder
	buffer  []byte
	told    kv.Position // the end that the client last heard of
	spoke   time.Time
	owed    atomic.Int32       // a keepalive: one of those below
	nudge   context.CancelFunc // ends the wait for commits; guarded by mu

	mu      sync.Mutex
	status  Status
	heard   time.Time
	pending []sent // commits that the client has not applied, some left out
}

// What keepalive the client is owed.
const (
	answer   = 1
	question = 2
)

// sent is a commit and its time.
type sent struct {
	end kv.Position
	at  time.Time
}

// mostPending is how many commits are remembered to tell the lag.
const mostPending = 1024

// Status tells how far it is.
func (s *Sender) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// Send is the decode.Sink.
func (s *Sender) Send(at kv.Position, _ kv.XID, data []byte) error {
	s.buffer = binary.BigEndian.AppendUint64(append(s.buffer[:0], KindData), uint64(at))
	s.buffer = binary.BigEndian.AppendUint64(s.buffer, uint64(at))
	s.buffer = binary.BigEndian.AppendUint64(s.buffer, uint64(decode.Micros(s.spoke)))
	return s.link.Send(s.buffer, data)
}

// Run sends until the client has enough (nil), or something fails.
func (s *Sender) Run(ctx context.Context, link client.Link, d *decode.Decoder) error {
	s.link, s.decoder = link, d
	d.Pulse, d.Done = s.pulse, s.committed
	s.mu.Lock()
	s.heard, s.status.Sent = s.Clock.Now(), d.Position()
	s.mu.Unlock()
	ctx, stop := context.WithCancelCause(ctx)
	var others sync.WaitGroup
	others.Go(func() { stop(pgerr.Guard(s.listen)) })
	others.Go(func() { s.watch(ctx, stop) })
	func() {
		defer link.Interrupt(false)
		defer others.Wait()
		defer link.Interrupt(true)
		defer stop(nil) // after a fault too
		stop(s.stream(ctx))
	}()
	if err := context.Cause(ctx); err != io.EOF {
		return slot.Gone(s.Slot, err)
	}
	return nil
}

// stream decodes whatever becomes durable.
func (s *Sender) stream(ctx context.Context) error {
	stream := s.Slots.Stream()
	for {
		_, end := stream.Ends()
		s.Reconfigure()
		s.spoke = s.Clock.Now()
		if err := s.decoder.Run(ctx, end); err != nil {
			return err
		}
		wait, cancel := context.WithCancel(ctx)
		s.mu.Lock()
		s.status.Sent, s.status.CaughtUp, s.nudge = end, true, cancel
		s.mu.Unlock()
		err := s.keepalive(s.told < end)
		if err == nil {
			_ = stream.Await(wait, end)
			err = ctx.Err()
		}
		if cancel(); err != nil {
			return err
		}
	}
}

// keepalive tells the client how far all commits are sent, if it is owed that or due is true, and writes out what waits.
func (s *Sender) keepalive(due bool) error {
	if owed := s.owed.Swap(0); owed != 0 || due {
		s.told, s.spoke = s.decoder.Position(), s.Clock.Now()
		s.mu.Lock()
		s.status.Sent = s.told
		s.mu.Unlock()
		s.buffer = binary.BigEndian.AppendUint64(append(s.buffer[:0], KindKeepalive), uint64(s.told))
		s.buffer = append(binary.BigEndian.AppendUint64(s.buffer, uint64(decode.Micros(s.spoke))), byte(owed/question))
		if err := s.link.Send(s.buffer, nil); err != nil {
			return err
		}
	}
	return s.link.Flush()
}

// pulse keeps the client awake during much work.
func (s *Sender) pulse() error {
	if s.owed.Load() == 0 && s.Clock.Now().Sub(s.spoke) < pulseEvery {
		return nil
	}
	return s.keepalive(true)
}

// committed notes a transaction that was put out.
func (s *Sender) committed(t *decode.Transaction) error {
	s.Reconfigure()
	s.Slots.Decoded(s.Slot, t.End-t.Start)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.status.Sent = t.End; len(s.pending) < mostPending {
		s.pending = append(s.pending, sent{t.End, t.Time})
	}
	return nil
}

// owe has a keepalive sent soon.
func (s *Sender) owe(kind int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.owed.Store(max(kind, s.owed.Load())); s.nudge != nil {
		s.nudge()
	}
}

// listen takes the client's messages until it has enough (io.EOF).
func (s *Sender) listen() error {
	for {
		m, err := s.link.Next()
		switch {
		case err != nil:
		case len(m) == 34 && m[0] == KindStatus:
			err = s.confirmed(m[1:])
		case len(m) == 0 || m[0] != kindFeedback:
			e := pgerr.New(pgerr.ProtocolViolation, "unexpected message from the client of a replication slot")
			e.Severity, err = "FATAL", e
		}
		if err != nil {
			return err
		}
	}
}

// confirmed takes a status message: three positions, a time, and whether an answer is wanted.
func (s *Sender) confirmed(m []byte) error {
	now := s.Clock.Now()
	s.mu.Lock()
	s.heard, s.status.Replied = now, int64(binary.BigEndian.Uint64(m[24:]))
	idle := len(s.pending) == 0 && s.status.Positions[2] >= s.status.Sent
	for i := range s.status.Positions {
		at := kv.Position(binary.BigEndian.Uint64(m[8*i:]))
		for _, commit := range s.pending {
			if commit.end > s.status.Positions[i] && commit.end <= at {
				s.status.Lags[i] = max(now.Sub(commit.at), time.Microsecond)
			}
		}
		if s.status.Positions[i] = at; idle {
			s.status.Lags[i] = 0
		}
	}
	flushed := min(s.status.Positions[1], s.status.Sent) // a client cannot have more than it was sent
	for len(s.pending) > 0 && s.pending[0].end <= flushed {
		s.pending = s.pending[1:]
	}
	s.mu.Unlock()
	if m[32] != 0 {
		s.owe(answer)
	}
	if flushed == 0 {
		return nil
	}
	return s.Slots.Confirm(s.Slot, flushed)
}

// ErrSilent ends a sender whose client has not answered in time.
var ErrSilent = errors.New("terminating walsender process due to replication timeout")

// watch asks a silent client for an answer after half of the timeout, and ends the sender after all of it.
func (s *Sender) watch(ctx context.Context, stop context.CancelCauseFunc) {
	timeout := s.Timeout()
	for {
		tick, cancel := s.Clock.After(min(cmp.Or(timeout/4, pulseEvery), pulseEvery))
		select {
		case <-ctx.Done():
			cancel()
			return
		case <-tick:
		}
		s.mu.Lock()
		if now := s.Timeout(); now != timeout { // the client has not been asked by that measure yet
			timeout, s.heard = now, s.Clock.Now()
		}
		silent := s.Clock.Now().Sub(s.heard)
		s.mu.Unlock()
		switch {
		case timeout == 0:
		case silent >= timeout:
			stop(ErrSilent)
			s.link.Break()
		case silent >= timeout/2:
			s.owe(question)
		}
	}
}
