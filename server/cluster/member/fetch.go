package member

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"datapunk/cluster/consensus"
	"datapunk/cluster/link"
	"datapunk/internal/clock"
	"datapunk/kv"
)

// On a link for Repair the damaged member sends a snapshotRequest and gets a snapshotOffer. Unless that is a refusal or the
// request a probe, the snapshot follows in messages, of which the last is empty.
type (
	snapshotRequest struct {
		Probe   bool   `json:",omitempty"`
		Durable uint64 // the requester may have dropped its Raft log up to here, so the snapshot must not need it
		Applied uint64 // the requester's readers may have seen the entries up to here, so the snapshot must have them
	}
	snapshotOffer struct {
		Refusal string `json:",omitempty"`
	}
)

const (
	snapshotMessageBytes = 60 << 10
	snapshotStall        = time.Minute // without progress, after which a transfer is given up
)

func (m *replica) offersSnapshot(ctx context.Context, from consensus.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, m.Election)
	defer cancel()
	return m.requestSnapshot(ctx, from, snapshotRequest{Probe: true}) == nil
}

// fetchSnapshot receives a snapshot, which then waits to be installed.
func (m *replica) fetchSnapshot(ctx context.Context, from consensus.Member) error {
	return m.requestSnapshot(ctx, from, snapshotRequest{Durable: max(m.group.Base(), m.images.index.Load()), Applied: m.group.Status().Applied})
}

func (m *replica) requestSnapshot(ctx context.Context, from consensus.Member, q snapshotRequest) error {
	c, err := m.connect(ctx, from, link.Repair)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	_ = c.SetDeadline(m.Clock.Now().Add(2 * m.Patience()))
	var offer snapshotOffer
	if err = link.Send(c, q); err == nil {
		err = link.Receive(c, &offer)
	}
	switch {
	case offer.Refusal != "":
		return errors.New(offer.Refusal)
	case err != nil || q.Probe:
		return err
	}
	return m.images.receive(ctx, &snapshotStream{conn: c, clock: m.Clock})
}

// serveSnapshot answers a member that repairs itself.
func (m *replica) serveSnapshot(c *link.Conn) {
	_ = c.SetDeadline(m.Clock.Now().Add(2 * m.Patience()))
	var q snapshotRequest
	if link.Receive(c, &q) != nil {
		return
	}
	offer := snapshotOffer{Refusal: m.snapshotRefusal(q)}
	if link.Send(c, offer) != nil || offer.Refusal != "" || q.Probe {
		return
	}
	if err := m.sendImage(m.life, &snapshotStream{conn: c, clock: m.Clock}); err != nil {
		m.Log("the snapshot for the repair of node %d failed: %v", c.Peer, err)
		return
	}
	_ = link.Write(c, nil) // on failure the requester retries
}

// snapshotRefusal waits until the store is as far as a request asks for, and returns why it cannot be copied, or "".
func (m *replica) snapshotRefusal(q snapshotRequest) string {
	ctx, cancel := context.WithTimeout(m.life, m.Patience())
	defer cancel()
	for {
		switch s := m.repair.source.Load(); {
		case s == nil:
			return "its store is not open"
		case len(storeDamage(s)) > 0:
			return "its store is damaged too"
		case m.images.index.Load() >= q.Durable && m.group.Status().Applied >= q.Applied:
			return ""
		case clock.Sleep(ctx, m.Clock, askEvery) != nil:
			return "it is too far behind"
		}
	}
}

// sendImage writes a snapshot. Damage that it finds starts this member's own repair, and fails later snapshots at once.
func (m *replica) sendImage(ctx context.Context, w io.Writer) error {
	s := m.repair.source.Load()
	if s == nil {
		return m.images.send(ctx, w)
	}
	if known := storeDamage(s); len(known) > 0 {
		return &known[0]
	}
	err := m.images.send(ctx, w)
	if damage, ok := errors.AsType[damagedImage](err); ok {
		s.RecordDamage(damage.CorruptionError)
	}
	return err
}

// damagedImage is damage in a file that a snapshot shares with its store.
type damagedImage struct{ *kv.CorruptionError }

// snapshotStream reads or writes the messages of a snapshot.
type snapshotStream struct {
	conn  *link.Conn
	clock clock.Clock
	rest  []byte
	ended bool
}

func (s *snapshotStream) Write(p []byte) (int, error) {
	for message := range slices.Chunk(p, snapshotMessageBytes) {
		_ = s.conn.SetDeadline(s.clock.Now().Add(snapshotStall))
		if err := link.Write(s.conn, message); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (s *snapshotStream) Read(p []byte) (n int, err error) {
	if len(s.rest) == 0 && !s.ended {
		_ = s.conn.SetDeadline(s.clock.Now().Add(snapshotStall))
		if s.rest, err = link.Read(s.conn); err != nil {
			s.rest = nil
			return 0, fmt.Errorf("the snapshot was cut off: %v", err) // not wrapped: it may be io.EOF
		}
		s.ended = len(s.rest) == 0
	}
	if s.ended {
		return 0, io.EOF
	}
	n = copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}
