package notify

import (
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/pgwire/client"
	"datapunk/types"
)

// A listener that moves to the leader gets each notification once: those up to a commit timestamp from its follower, and the later
// ones from the leader, which keeps the most recent for that.

const maxRecentBytes = 1 << 20

type recent struct {
	notes     []dispatched
	bytes     int64
	forgotten kv.Timestamp // it has all of later commits
}

type dispatched struct {
	client.Notification
	database types.OID
	at       kv.Timestamp
}

func (r *recent) add(d dispatched) {
	r.notes, r.bytes = append(r.notes, d), r.bytes+size(d.Notification)
	for ; r.bytes > maxRecentBytes; r.notes = r.notes[1:] {
		r.bytes, r.forgotten = r.bytes-size(r.notes[0].Notification), max(r.forgotten, r.notes[0].at)
	}
}

// Listener is the state of LISTEN in a session that moves.
type Listener struct {
	Channels []string
	Pending  []listenAction
	// Inbox has the unsent notifications of the commits up to Through.
	Inbox   []client.Notification
	Through kv.Timestamp
}

// Export returns nil if the session does not listen.
func (b *Backend) Export() *Listener {
	if len(b.channels)+len(b.pending.listens) == 0 {
		return nil
	}
	b.hub.mu.Lock()
	defer b.hub.mu.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	return &Listener{b.Channels(), b.pending.listens, slices.Clone(b.mu.inbox), b.hub.mu.relayed}
}

// Import continues an Export in a new session, whose transaction has pending notifications. l may be nil.
func (b *Backend) Import(pending []client.Notification, l *Listener) error {
	for _, n := range pending {
		if err := b.Notify(n.Channel, n.Payload); err != nil {
			return err
		}
	}
	if l == nil {
		return nil
	}
	p := b.hub
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(l.Channels) > 0 && l.Through < p.mu.recent.forgotten {
		return pgerr.New(pgerr.TRSerializationFailure, "the session would miss notifications, because its node lags behind the leader")
	}
	b.pending.listens, b.imported = l.Pending, l.Through
	for _, name := range l.Channels {
		b.applyListens([]listenAction{{Channel: name}})
	}
	for _, n := range l.Inbox {
		b.receive(n)
	}
	for _, d := range p.mu.recent.notes {
		if _, listens := b.channels[d.Channel]; listens && d.at > l.Through && d.database == b.env.Database.OID {
			b.receive(d.Notification)
		}
	}
	return nil
}
