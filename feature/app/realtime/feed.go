package realtime

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

const (
	pollInterval    = 50 * time.Millisecond
	advanceInterval = time.Second
	// maxDelay is how long a batch may stay in a mailbox, where it keeps the slot and old row versions.
	maxDelay = 5 * time.Minute
)

// feed has the subscribers of a database, and keeps the commits and snapshots that they still need.
type feed struct {
	hub      *hub
	database types.OID
	name     string
	ready    chan struct{} // closed when the slot exists
	db       kv.DB         // set by then
	ctx      context.Context
	cancel   context.CancelFunc

	// These are under hub.mu.
	subscribers map[*channel]bool
	byTopic     map[topicKey]map[*channel]bool
	readers     [readerCount]*reader // nil while not needed, except the first
}

// follow adds a subscriber to its database's feed, which it starts if necessary.
func (h *hub) follow(c *channel) *feed {
	h.mu.Lock()
	defer h.mu.Unlock()
	f := h.feeds[c.socket.database]
	if f == nil {
		f = &feed{hub: h, database: c.socket.database, name: c.socket.databaseName, ready: make(chan struct{}),
			subscribers: map[*channel]bool{}, byTopic: map[topicKey]map[*channel]bool{}}
		f.ctx, f.cancel = context.WithCancel(context.WithoutCancel(c.socket.ctx))
		h.feeds[f.database], f.readers[0] = f, &reader{feed: f}
		if h.closed {
			c.socket.stop(nil)
		} else {
			f.start(f.run)
		}
	}
	if f.byTopic[c.key()] == nil {
		f.byTopic[c.key()] = map[*channel]bool{}
	}
	f.subscribers[c], f.byTopic[c.key()][c] = true, true
	c.moveTo(f.readers[0])
	return f
}

func (f *feed) remove(c *channel) {
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	c.moveTo(nil)
	if delete(f.byTopic[c.key()], c); len(f.byTopic[c.key()]) == 0 {
		delete(f.byTopic, c.key())
	}
	if delete(f.subscribers, c); len(f.subscribers) == 0 {
		f.retire()
	}
}

// start calls run with a session of its own. An error ends the feed.
func (f *feed) start(run func(ext.Conn) error) {
	f.hub.running.Go(func() {
		err := pgerr.Guard(func() error {
			conn, err := ext.ConnectWorker(f.ctx, f.hub.host, ext.Login{Database: f.name, Application: extension})
			if err != nil {
				return err
			}
			defer conn.Close()
			return run(conn)
		})
		if err != nil {
			f.fail(err)
		}
	})
}

func (f *feed) fail(err error) {
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	if f.ctx.Err() == nil {
		f.hub.host.Logf("realtime: stopped reading the changes of database %q: %v", f.name, err)
	}
	f.retire()
	for c := range f.subscribers {
		c.socket.stop(err)
	}
}

func (f *feed) retire() {
	if f.cancel(); f.hub.feeds[f.database] == f {
		delete(f.hub.feeds, f.database)
	}
}

// run owns the slot and the snapshots, and drives the first reader.
func (f *feed) run(conn ext.Conn) error {
	host, first, slot := f.hub.host, f.readers[0], fmt.Sprint("datapunk_realtime_", conn.PID())
	retained, err := f.createSlot(conn, slot)
	if err != nil {
		return err
	}
	var held heldSnapshots
	defer held.close()
	if err := conn.Do(f.ctx, func(s ext.Session) error { return f.begin(s, retained, &held) }); err != nil {
		return err
	}
	close(f.ready)
	for advanced := host.Now(); err == nil && host.Sleep(f.ctx, pollInterval); {
		if err = first.readAll(conn); err != nil || host.Now().Sub(advanced) < advanceInterval {
			continue
		}
		needed := f.oldestNeeded()
		if advanced, err = host.Now(), held.advance(f.ctx, f.db, needed); err == nil && needed > retained {
			retained = needed
			_, err = conn.Exec(f.ctx, "SELECT pg_replication_slot_advance($1::name, pg_lsn($2::numeric))", slot, needed)
		}
	}
	return cmp.Or(err, f.ctx.Err())
}

// createSlot returns the slot's position. It waits while all slots are in use, so that public channels can work without one.
func (f *feed) createSlot(conn ext.Conn, name string) (position uint64, err error) {
	for first := true; ; first = false {
		err = conn.Query(f.ctx, "SELECT (lsn - '0/0')::bigint FROM pg_create_logical_replication_slot($1::name, 'pgoutput', true)",
			func(row ext.Row) error { position = uint64(row.Int(0)); return nil }, name)
		if !pgerr.Is(err, pgerr.ConfigurationLimitExceeded) {
			return position, err
		}
		if first {
			f.hub.host.Logf("realtime: waiting for a replication slot for database %q: free one or increase max_replication_slots", f.name)
		}
		if !f.hub.host.Sleep(f.ctx, advanceInterval) {
			return 0, f.ctx.Err()
		}
	}
}

// begin takes the first snapshot, and puts the first reader after the commits that are in it.
func (f *feed) begin(s ext.Session, slotPosition uint64, held *heldSnapshots) error {
	before, err := f.hub.host.Catalog(f.name)
	if err != nil {
		return err
	}
	f.db, _ = engine.SessionOf(s).Node()
	held.database, _ = before.Get(desc.ClassDatabase, before.Database()).(*desc.Database)
	if err := held.advance(f.ctx, f.db, slotPosition); err != nil {
		return err
	}
	f.readers[0].reach(mark{max(slotPosition, held.newer.position), before})
	return nil
}

// oldestNeeded returns the position before which all subscribers have judged the commits. It closes the sockets that exceed maxDelay.
func (f *feed) oldestNeeded() uint64 {
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	needed, now := uint64(math.MaxUint64), f.hub.host.Now()
	for _, r := range f.readers {
		if r != nil {
			needed = min(needed, r.position)
		}
	}
	for c := range f.subscribers {
		needed = min(needed, c.socket.checkDelay(now))
	}
	return needed
}

// checkDelay closes a socket that exceeds maxDelay, and returns the least position of its batches.
func (s *socket) checkDelay(now time.Time) uint64 {
	position, posted := s.mailbox.oldest(math.MaxUint64, now)
	if now.Sub(posted) > maxDelay {
		s.stop(errSlow)
	}
	return position
}
