// Package sender is the equivalent of PostgreSQL's walsender. It parses the commands of a replication connection, and streams a
// slot's changes after START_REPLICATION.
//
// A sender has three goroutines. The session's goroutine decodes and writes, a second reads the client's confirmations, and a
// third stops both if the client is silent for too long. The third is needed because the first may be blocked in a write.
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

// pulseEvery is the interval of keepalives while the sender decodes without producing output.
const pulseEvery = time.Second

// Status is the progress of a sender and its client, for pg_stat_replication.
type Status struct {
	CaughtUp bool // it has reached the end of the stream once
	Sent     kv.Position
	// Positions are what the client has written, flushed and applied. Lags are the times from a commit to each of those
	// confirmations, or 0 if unknown.
	Positions [3]kv.Position
	Lags      [3]time.Duration
	Replied   int64 // by the client's clock, in µs since 2000
}

// Sender sends the changes of one slot to one client.
type Sender struct {
	Slots       *slot.Slots
	Slot        string
	Clock       clock.Clock
	Timeout     func() time.Duration // how long the client may be silent; 0 means no limit. Another goroutine calls it.
	Reconfigure func()               // applies a configuration reload, between transactions

	link    client.Link
	decoder *decode.Decoder
	buffer  []byte
	told    kv.Position // the last position reported to the client
	spoke   time.Time
	owed    atomic.Int32       // the keepalive that is due: answer, question or 0
	nudge   context.CancelFunc // ends the wait for commits; guarded by mu

	mu      sync.Mutex
	status  Status
	heard   time.Time
	pending []sent // a sample of the commits that the client has not applied
}

// The kinds of keepalive: a reply, or a request for a reply.
const (
	answer   = 1
	question = 2
)

// sent is a commit and its time.
type sent struct {
	end kv.Position
	at  time.Time
}

// mostPending limits the commits that are remembered for measuring lag.
const mostPending = 1024

// Status returns the sender's progress.
func (s *Sender) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

// Send implements decode.Sink.
func (s *Sender) Send(at kv.Position, _ kv.XID, data []byte) error {
	s.buffer = binary.BigEndian.AppendUint64(append(s.buffer[:0], KindData), uint64(at))
	s.buffer = binary.BigEndian.AppendUint64(s.buffer, uint64(at))
	s.buffer = binary.BigEndian.AppendUint64(s.buffer, uint64(decode.Micros(s.spoke)))
	return s.link.Send(s.buffer, data)
}

// Run streams changes until the client ends the stream, which returns nil, or an error occurs.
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
		defer stop(nil) // also after a panic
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

// keepalive sends the sender's position if a keepalive was requested or due is set, and flushes the output.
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

// pulse sends keepalives during long decoding, so that the client does not time out.
func (s *Sender) pulse() error {
	if s.owed.Load() == 0 && s.Clock.Now().Sub(s.spoke) < pulseEvery {
		return nil
	}
	return s.keepalive(true)
}

// committed records a transaction that was sent.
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

// owe schedules a keepalive.
func (s *Sender) owe(kind int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.owed.Store(max(kind, s.owed.Load())); s.nudge != nil {
		s.nudge()
	}
}

// listen reads the client's messages until it ends the stream (io.EOF).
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

// confirmed processes a standby status update: three positions, a time, and whether a reply is requested.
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
		if now := s.Timeout(); now != timeout { // the timeout has changed, so restart it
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
