package session

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"datapunk/catalog/note"
	"datapunk/internal/pgerr"
	"datapunk/internal/room"
	"datapunk/kv"
	"datapunk/server/client"
	"datapunk/server/member"
	"datapunk/types"
)

// LISTEN, UNLISTEN and NOTIFY take effect when their transaction is committed. What it
// notifies takes its place in the node's post as the commit does among commits, goes to the
// sessions that listen once the commit is durable, and to their clients between transactions.
//
// In a cluster the notifications go into the stream too. A follower hands them out once its readers see their commit.

// The limits of PostgreSQL, and how many bytes may wait for clients.
const (
	maxChannel = 63
	maxPayload = 7999
	maxWaiting = 256 << 20
)

// announced is what a transaction has said so far.
type announced struct {
	notes   []client.Notification
	seen    map[client.Notification]bool
	listens []listen
	grown   room.Growing
}

// listen is LISTEN, or UNLISTEN of a channel or, where it is "", of all.
type listen struct {
	channel string
	stop    bool
}

// post carries notifications between the sessions of a node. Its lock is taken before that
// of a session.
type post struct {
	waiting atomic.Int64 // bytes that clients have not been sent
	mu      struct {
		sync.Mutex
		queue     []*letter // of commits, in their order
		listeners map[channel][]*Session
	}
}

type channel struct {
	database types.OID
	name     string
}

// letter is what a transaction notifies.
type letter struct {
	database types.OID
	notes    []client.Notification
	ready    bool
}

// weight is what a notification counts for while it waits.
func weight(n client.Notification) int64 { return int64(len(n.Channel) + len(n.Payload) + 64) }

// listen keeps a LISTEN or UNLISTEN for the commit.
func (s *Session) listen(l listen) error {
	s.begin()
	if !l.stop && s.engine.Follows() {
		if old := s.engine.Cluster.Member().Below(member.Relays); old != 0 {
			return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute LISTEN during recovery").
				WithDetail("Node %d is of a version that passes no notifications on when it leads.", old).WithHint("Upgrade it, or listen in a session that may write.")
		}
	}
	if l.stop && len(s.channels) == 0 && len(s.announced.listens) == 0 {
		return nil
	}
	s.announced.listens = append(s.announced.listens, l)
	return nil
}

// notify keeps a notification for the commit, each but once.
func (s *Session) notify(channel, payload string) error {
	switch {
	case channel == "":
		return pgerr.New(pgerr.InvalidParameterValue, "channel name cannot be empty")
	case len(channel) > maxChannel:
		return pgerr.New(pgerr.InvalidParameterValue, "channel name too long")
	case len(payload) > maxPayload:
		return pgerr.New(pgerr.InvalidParameterValue, "payload string too long")
	}
	s.begin()
	if err := s.notOnStandby("NOTIFY"); err != nil {
		return err
	}
	a, n := &s.announced, client.Notification{PID: s.pid, Channel: channel, Payload: payload}
	if a.seen[n] {
		return nil
	}
	if err := a.grown.Add(int(weight(n)) + 2*int(unsafe.Sizeof(n))); err != nil {
		return err
	}
	if a.seen == nil {
		a.seen = map[client.Notification]bool{}
	}
	a.notes, a.seen[n] = append(a.notes, n), true
	return nil
}

// forget takes back what was said since there were so many notifications and listens.
func (a *announced) forget(notes, listens int) {
	for _, n := range a.notes[notes:] {
		delete(a.seen, n)
	}
	a.notes, a.listens = a.notes[:notes], a.listens[:listens]
}

// noteNotified tells the other nodes of a cluster what the transaction notifies.
func (s *Session) noteNotified(ctx context.Context) error {
	if len(s.announced.notes) == 0 {
		return nil
	}
	if c := s.engine.Cluster; c == nil || c.Member() == nil || c.Member().Alone() {
		return nil
	}
	txn := s.txn
	if txn.Options().ReadOnly { // it reads the past, and has nothing else to commit
		own := s.engine.DB.NewSession()
		defer own.Close()
		txn = own.Begin(kv.TxnOptions{Durability: txn.Options().Durability})
	}
	for _, n := range s.announced.notes {
		if err := txn.Note((&note.Notification{Database: s.database.OID, PID: n.PID, Channel: n.Channel, Payload: n.Payload}).Note(), false); err != nil {
			return err
		}
	}
	if txn == s.txn {
		return nil
	}
	_, err := txn.Commit(ctx)
	return err
}

// commitAnnounced commits the transaction, and does what it has said.
func (s *Session) commitAnnounced(ctx context.Context) error {
	said, p := s.announced, &s.engine.post
	if len(said.notes) == 0 && len(said.listens) == 0 {
		_, err := s.txn.Commit(ctx)
		return err
	}
	if len(said.notes) > 0 && p.waiting.Load() > maxWaiting {
		return pgerr.New(pgerr.ProgramLimitExceeded, "too many notifications in the NOTIFY queue")
	}
	l, committed := &letter{database: s.database.OID, notes: said.notes}, false
	s.txn.OnCommit(func(kv.Timestamp) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.mu.queue = append(p.mu.queue, l)
	})
	defer func() { // whatever happens, since other letters wait behind this one
		p.mu.Lock()
		defer p.mu.Unlock()
		if committed {
			s.tune(said.listens)
		} else {
			l.notes = nil
		}
		l.ready = true
		p.deliver()
	}()
	_, err := s.txn.Commit(ctx)
	committed = err == nil
	return err
}

// tune does what LISTEN and UNLISTEN said, under the post's lock.
func (s *Session) tune(listens []listen) {
	p := &s.engine.post
	for _, l := range listens {
		c := channel{s.database.OID, l.channel}
		switch {
		case !l.stop:
			if slices.Contains(s.channels, l.channel) {
				continue
			}
			if p.mu.listeners == nil {
				p.mu.listeners = map[channel][]*Session{}
			}
			s.channels = append(s.channels, l.channel)
			p.mu.listeners[c] = append(p.mu.listeners[c], s)
		case l.channel == "":
			for _, name := range slices.Clone(s.channels) {
				s.tune([]listen{{channel: name, stop: true}})
			}
		default:
			s.channels = slices.DeleteFunc(s.channels, func(name string) bool { return name == l.channel })
			s.miss(l.channel)
			if rest := slices.DeleteFunc(p.mu.listeners[c], func(x *Session) bool { return x == s }); len(rest) > 0 {
				p.mu.listeners[c] = rest
			} else {
				delete(p.mu.listeners, c)
			}
		}
	}
}

// deliver hands out the letters up to the first whose commit is not durable yet.
func (p *post) deliver() {
	for len(p.mu.queue) > 0 && p.mu.queue[0].ready {
		l := p.mu.queue[0]
		p.mu.queue = p.mu.queue[1:]
		for _, n := range l.notes {
			p.handOut(l.database, n)
		}
	}
}

func (p *post) handOut(database types.OID, n client.Notification) {
	for _, s := range p.mu.listeners[channel{database, n.Channel}] {
		p.waiting.Add(weight(n))
		s.hear(n)
	}
}

// relay hands out what the leader's commits have notified. A follower cannot refuse these, so when too much waits, the session
// has to go that has the most of it.
func (p *post) relay(notified []note.Notification) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.waiting.Load() > maxWaiting {
		s := p.slowest()
		if s == nil {
			break
		}
		s.End(&pgerr.Error{Severity: "FATAL", Code: pgerr.ProgramLimitExceeded, Message: "terminating connection because too many notifications wait for it"})
		p.cut(s)
	}
	for _, n := range notified {
		p.handOut(n.Database, client.Notification{PID: n.PID, Channel: n.Channel, Payload: n.Payload})
	}
}

// slowest is the listener for which the most bytes wait, or nil if none do.
func (p *post) slowest() (slowest *Session) {
	var most int64
	for _, listeners := range p.mu.listeners {
		for _, s := range listeners {
			var sum int64
			s.mu.Lock()
			for _, n := range s.mu.heard {
				sum += weight(n)
			}
			if s.mu.Unlock(); sum > most {
				slowest, most = s, sum
			}
		}
	}
	return slowest
}

// cut has a session that is ended hear nothing more. Its own goroutine forgets its channels.
func (p *post) cut(s *Session) {
	for c, listeners := range p.mu.listeners {
		if i := slices.Index(listeners, s); i >= 0 {
			p.mu.listeners[c] = slices.Delete(listeners, i, i+1)
			s.miss(c.name)
		}
	}
}

// hear takes a notification, and wakes the connection if it waits for its client.
func (s *Session) hear(n client.Notification) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.heard = append(s.mu.heard, n)
	if s.mu.silent && !s.mu.woken && s.mu.wake != nil {
		s.mu.woken = true
		s.mu.wake()
	}
}

// miss forgets the notifications of a channel that were not sent.
func (s *Session) miss(channel string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.heard = slices.DeleteFunc(s.mu.heard, func(n client.Notification) bool {
		if n.Channel == channel {
			s.engine.post.waiting.Add(-weight(n))
		}
		return n.Channel == channel
	})
}

// Listens tells whether notifications may come for the client while it is silent.
func (s *Session) Listens() bool { return len(s.channels) > 0 && s.txn == nil }

// Heard gives the notifications to be sent now.
func (s *Session) Heard() []client.Notification {
	if !s.Listens() {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	heard := s.mu.heard
	s.mu.heard = nil
	for _, n := range heard {
		s.engine.post.waiting.Add(-weight(n))
	}
	return heard
}

// Silent notes whether the connection waits for its client, which notifications then
// interrupt. It tells whether there are any to send first, or whether they have interrupted.
func (s *Session) Silent(now bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now && len(s.mu.heard) > 0 {
		return true
	}
	woken := s.mu.woken
	s.mu.silent, s.mu.woken = now, false
	return woken
}

// deaf ends all listening.
func (s *Session) deaf() {
	if len(s.channels) == 0 {
		return
	}
	p := &s.engine.post
	p.mu.Lock()
	defer p.mu.Unlock()
	s.tune([]listen{{stop: true}})
}
