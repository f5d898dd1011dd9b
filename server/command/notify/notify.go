// Package notify implements LISTEN, UNLISTEN and NOTIFY.
package notify

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"datapunk/catalog/note"
	"datapunk/internal/budget"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/pgwire/client"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	// Coordinates reports whether the transaction writes from a follower, which gets its notifications back from the leader.
	Coordinates func() bool
	// Clustered reports whether the node has peers.
	Clustered func() bool
}

// Backend is the state of one session: its channels, its transaction's pending actions, and its unsent notifications.
type Backend struct {
	env      *Env
	hub      *Hub
	pending  pending
	channels map[string]int // the value of listens when each was added
	listens  int
	imported kv.Timestamp // Listener.Through
	mu       struct {
		sync.Mutex
		inbox []client.Notification
		wake  func() // interrupts the connection's read
		idle  bool   // the connection is waiting for the client
		woken bool   // a notification has interrupted that wait
	}
}

// Init attaches the Backend to its session and node.
func (b *Backend) Init(env *Env, hub *Hub) { b.env, b.hub = env, hub }

// OnNotification sets the function that wakes an idle connection.
func (b *Backend) OnNotification(wake func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.wake = wake
}

// Channels returns the channels that the session listens on, oldest first.
func (b *Backend) Channels() []string {
	return slices.SortedFunc(maps.Keys(b.channels), func(x, y string) int { return b.channels[x] - b.channels[y] })
}

// HasChannels reports whether the session listens on any channel.
func (b *Backend) HasChannels() bool { return len(b.channels) > 0 }

// Listen queues a LISTEN for the commit.
func (b *Backend) Listen(channel string) {
	b.pending.listens = append(b.pending.listens, listenAction{Channel: channel})
}

// Unlisten queues an UNLISTEN for the commit; "" means all channels.
func (b *Backend) Unlisten(channel string) {
	if len(b.channels) > 0 || len(b.pending.listens) > 0 {
		b.pending.listens = append(b.pending.listens, listenAction{Channel: channel, Stop: true})
	}
}

// Mark is a position in a transaction's pending actions. The zero Mark is the start.
type Mark struct{ Notes, Listens int }

// Mark returns the current position.
func (b *Backend) Mark() Mark { return Mark{len(b.pending.notes), len(b.pending.listens)} }

// Pending returns the transaction's notifications.
func (b *Backend) Pending() []client.Notification { return b.pending.notes }

// RollbackTo discards the actions after m.
func (b *Backend) RollbackTo(m Mark) { b.pending.truncate(m.Notes, m.Listens) }

// EndTxn discards all pending actions.
func (b *Backend) EndTxn() { b.pending = pending{} }

// Usage implements pg_notification_queue_usage.
func (p *Hub) Usage() float64 { return float64(p.queued.Load()) / maxQueued }

// LISTEN, UNLISTEN and NOTIFY take effect at commit. Notifications enter the Hub's queue in commit order, reach the listening
// sessions once the commit is durable, and reach their clients between transactions. In a cluster they are also written to the
// commit stream, and a follower delivers them when the commit becomes visible.

// PostgreSQL's limits, and the maximum bytes that may be queued for clients.
const (
	maxChannel = 63
	maxPayload = 7999
	maxQueued  = 256 << 20
)

// pending holds a transaction's uncommitted actions.
type pending struct {
	notes   []client.Notification
	seen    map[client.Notification]bool
	listens []listenAction
	grown   budget.Growth
}

// listenAction is LISTEN, or UNLISTEN of a channel or, where it is "", of all.
type listenAction struct {
	Channel string
	Stop    bool
}

// Hub routes notifications between the sessions of a node. Its lock is taken before that of a Backend.
type Hub struct {
	queued atomic.Int64 // bytes that clients have not been sent
	mu     struct {
		sync.Mutex
		queue     []*batch // of commits, in their order
		listeners map[channel][]*Backend
		relayed   kv.Timestamp // the last commit, on a follower
		recent    recent
	}
}

type channel struct {
	database types.OID
	name     string
}

// batch holds the notifications of one transaction.
type batch struct {
	database types.OID
	notes    []client.Notification
	at       kv.Timestamp // 0 outside a cluster
	ready    bool
}

// size returns the bytes that a queued notification accounts for.
func size(n client.Notification) int64 { return int64(len(n.Channel) + len(n.Payload) + 64) }

// Notify queues a notification for the commit, and drops duplicates.
func (b *Backend) Notify(channel, payload string) error {
	switch {
	case channel == "":
		return pgerr.New(pgerr.InvalidParameterValue, "channel name cannot be empty")
	case len(channel) > maxChannel:
		return pgerr.New(pgerr.InvalidParameterValue, "channel name too long")
	case len(payload) > maxPayload:
		return pgerr.New(pgerr.InvalidParameterValue, "payload string too long")
	}
	b.env.Begin()
	if err := b.env.PreventOnStandby("NOTIFY"); err != nil && !b.env.Coordinates() {
		return err
	}
	a, n := &b.pending, client.Notification{PID: b.env.PID, Channel: channel, Payload: payload}
	if a.seen[n] {
		return nil
	}
	if err := a.grown.Add(int(size(n)) + 2*int(unsafe.Sizeof(n))); err != nil {
		return err
	}
	if a.seen == nil {
		a.seen = map[client.Notification]bool{}
	}
	a.notes, a.seen[n] = append(a.notes, n), true
	return nil
}

// truncate keeps only the given numbers of actions.
func (a *pending) truncate(notes, listens int) {
	for _, n := range a.notes[notes:] {
		delete(a.seen, n)
	}
	a.notes, a.listens = a.notes[:notes], a.listens[:listens]
}

// PreCommit writes the transaction's notifications to the commit stream, for the other nodes.
func (b *Backend) PreCommit(ctx context.Context) error {
	if len(b.pending.notes) == 0 {
		return nil
	}
	if !b.env.Clustered() {
		return nil
	}
	txn := b.env.Txn
	if txn.Options().ReadOnly { // it reads the past, and has nothing else to commit
		own := b.env.DB.NewSession()
		defer own.Close()
		txn = own.Begin(kv.TxnOptions{Durability: txn.Options().Durability})
	}
	for _, n := range b.pending.notes {
		if err := txn.Note((&note.Notification{Database: b.env.Database.OID, PID: n.PID, Channel: n.Channel, Payload: n.Payload}).Note(), false); err != nil {
			return err
		}
	}
	if txn == b.env.Txn {
		return nil
	}
	_, err := txn.Commit(ctx)
	return err
}

// Commit commits the kv transaction and applies its pending actions.
func (b *Backend) Commit(ctx context.Context) error {
	actions, p := b.pending, b.hub
	if len(actions.notes) > 0 && b.env.Coordinates() {
		actions.notes = nil
	}
	if len(actions.notes) == 0 && len(actions.listens) == 0 {
		_, err := b.env.Txn.Commit(ctx)
		return err
	}
	if len(actions.notes) > 0 && p.queued.Load() > maxQueued {
		return pgerr.New(pgerr.ProgramLimitExceeded, "too many notifications in the NOTIFY queue")
	}
	l, committed := &batch{database: b.env.Database.OID, notes: actions.notes}, false
	clustered := b.env.Clustered()
	b.env.Txn.OnCommit(func(at kv.Timestamp) {
		p.mu.Lock()
		defer p.mu.Unlock()
		if clustered {
			l.at = at
		}
		p.mu.queue = append(p.mu.queue, l)
	})
	defer func() { // always, since later batches wait for this one
		p.mu.Lock()
		defer p.mu.Unlock()
		if committed {
			b.applyListens(actions.listens)
		} else {
			l.notes = nil
		}
		l.ready = true
		p.deliver()
	}()
	_, err := b.env.Txn.Commit(ctx)
	committed = err == nil
	return err
}

// applyListens applies LISTEN and UNLISTEN. The caller holds the Hub's lock.
func (b *Backend) applyListens(listens []listenAction) {
	var left map[string]bool
	leave := func(name string) {
		delete(b.channels, name)
		b.hub.remove(b, name)
		maputil.Put(&left, name, true)
	}
	for _, l := range listens {
		switch _, has := b.channels[l.Channel]; {
		case !l.Stop && !has:
			b.listens++
			maputil.Put(&b.channels, l.Channel, b.listens)
			c, all := channel{b.env.Database.OID, l.Channel}, &b.hub.mu.listeners
			maputil.Put(all, c, append((*all)[c], b))
		case l.Stop && has:
			leave(l.Channel)
		case l.Stop && l.Channel == "":
			for name := range b.channels {
				leave(name)
			}
			b.channels = nil
		}
	}
	if left != nil {
		b.discard(func(name string) bool { return left[name] })
	}
}

// remove takes a session from the listeners of a channel. The caller holds the lock.
func (p *Hub) remove(b *Backend, name string) {
	c := channel{b.env.Database.OID, name}
	if rest := slices.DeleteFunc(p.mu.listeners[c], func(x *Backend) bool { return x == b }); len(rest) > 0 {
		p.mu.listeners[c] = rest
	} else {
		delete(p.mu.listeners, c)
	}
}

// deliver dispatches the queued batches up to the first whose commit is not yet durable.
func (p *Hub) deliver() {
	for len(p.mu.queue) > 0 && p.mu.queue[0].ready {
		l := p.mu.queue[0]
		p.mu.queue = p.mu.queue[1:]
		for _, n := range l.notes {
			p.dispatch(l.database, n, l.at)
		}
	}
}

func (p *Hub) dispatch(database types.OID, n client.Notification, at kv.Timestamp) {
	if at != 0 {
		p.mu.recent.add(dispatched{n, database, at})
	}
	for _, b := range p.mu.listeners[channel{database, n.Channel}] {
		if at == 0 || at > b.imported {
			b.receive(n)
		}
	}
}

// Relay delivers the notifications of other nodes' sessions, up to the commit at last.
// They cannot be rejected, so a full queue terminates the slowest listener.
func (p *Hub) Relay(notified []note.Notification, last kv.Timestamp, follows bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if follows { // they may be of several commits, so their timestamps are unknown
		p.mu.relayed, p.mu.recent.forgotten, last = last, last, 0
	}
	for len(notified) > 0 && p.queued.Load() > maxQueued {
		b := p.slowest()
		if b == nil {
			break
		}
		b.env.Terminate(&pgerr.Error{Severity: "FATAL", Code: pgerr.ProgramLimitExceeded, Message: "terminating connection because too many notifications wait for it"})
		p.disconnect(b)
	}
	for _, n := range notified {
		p.dispatch(n.Database, client.Notification{PID: n.PID, Channel: n.Channel, Payload: n.Payload}, last)
	}
}

// slowest returns the listener for which the most bytes wait, or nil if none do.
func (p *Hub) slowest() (slowest *Backend) {
	var most int64
	seen := map[*Backend]bool{}
	for _, listeners := range p.mu.listeners {
		for _, b := range listeners {
			if seen[b] {
				continue
			}
			seen[b] = true
			var sum int64
			b.mu.Lock()
			for _, n := range b.mu.inbox {
				sum += size(n)
			}
			if b.mu.Unlock(); sum > most {
				slowest, most = b, sum
			}
		}
	}
	return slowest
}

// disconnect stops delivery to a terminated session. Its own goroutine clears its channel list.
func (p *Hub) disconnect(b *Backend) {
	for name := range b.channels { // which changes only under the Hub's lock
		p.remove(b, name)
	}
	b.discard(func(string) bool { return true })
}

// receive takes a notification, and wakes the connection if it waits for its client.
func (b *Backend) receive(n client.Notification) {
	b.hub.queued.Add(size(n))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.inbox = append(b.mu.inbox, n)
	if b.mu.idle && !b.mu.woken && b.mu.wake != nil {
		b.mu.woken = true
		b.mu.wake()
	}
}

// discard drops the unsent notifications of the channels that match.
func (b *Backend) discard(match func(channel string) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.inbox = slices.DeleteFunc(b.mu.inbox, func(n client.Notification) bool {
		drop := match(n.Channel)
		if drop {
			b.hub.queued.Add(-size(n))
		}
		return drop
	})
}

// Listening reports whether an idle client may receive notifications.
func (b *Backend) Listening() bool { return len(b.channels) > 0 && b.env.Txn == nil }

// Take returns the notifications to be sent now.
func (b *Backend) Take() []client.Notification {
	if !b.Listening() {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	inbox := b.mu.inbox
	b.mu.inbox = nil
	for _, n := range inbox {
		b.hub.queued.Add(-size(n))
	}
	return inbox
}

// SetIdle marks the connection as waiting for its client, or not. It reports whether notifications are pending or have woken it.
func (b *Backend) SetIdle(now bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now && len(b.mu.inbox) > 0 {
		return true
	}
	woken := b.mu.woken
	b.mu.idle, b.mu.woken = now, false
	return woken
}

// UnlistenAll ends all listening.
func (b *Backend) UnlistenAll() {
	if len(b.channels) == 0 {
		return
	}
	p := b.hub
	p.mu.Lock()
	defer p.mu.Unlock()
	b.applyListens([]listenAction{{Stop: true}})
}
