package realtime

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/types"
)

const (
	readerCount   = 3
	retryInterval = 10 * time.Millisecond
	// patience is how long a reader after the first waits for a full mailbox, so that only slow clients come to share the last one.
	patience = time.Second
)

// reader posts the commits of a feed to some of its subscribers, which share the decoding and the batches.
//
// It goes at the pace of the fastest. One whose mailbox is full while another is idle moves to the reader of the next rank, which stays
// behind, and moves back when that has caught up. Only the last reader waits for its slowest subscriber.
type reader struct {
	feed *feed
	rank int
	mark // changed by its goroutine, under hub.mu
}

// moveTo needs hub.mu. r is nil for a channel that leaves.
func (c *channel) moveTo(r *reader) {
	if c.reader != nil && c.reader.rank > 0 {
		c.socket.hub.lagging.Add(-1)
	}
	if c.reader = r; r != nil && r.rank > 0 {
		c.socket.hub.lagging.Add(1)
	}
}

func (r *reader) reach(m mark) {
	r.feed.hub.mu.Lock()
	defer r.feed.hub.mu.Unlock()
	r.mark = m
}

// readAll reads up to the last commit. It is for the first reader.
func (r *reader) readAll(conn ext.Conn) error {
	before, err := r.feed.hub.host.Catalog(r.feed.name)
	if err != nil {
		return err
	}
	r.plan()
	return r.read(conn, mark{math.MaxUint64, before})
}

// catchUp follows the readers ahead for as long as it has subscribers.
func (r *reader) catchUp(conn ext.Conn) error {
	for r.feed.hub.host.Sleep(r.feed.ctx, pollInterval) {
		limit, needed := r.plan()
		if !needed {
			break
		}
		if err := r.read(conn, limit); err != nil {
			return err
		}
	}
	return nil
}

// plan takes over the subscribers of the readers that have caught up. It returns how far this one may read, or retires it.
func (r *reader) plan() (limit mark, needed bool) {
	f := r.feed
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	if r.rank == 0 && f.readers == [readerCount]*reader{r} {
		return limit, true
	}
	for c := range f.subscribers {
		if c.reader.rank > r.rank && c.reader.position == r.position {
			c.moveTo(r)
		}
		needed = needed || c.reader == r
	}
	for _, ahead := range f.readers[:r.rank] {
		if ahead != nil {
			limit = ahead.mark
		}
	}
	if !needed && r.rank > 0 {
		f.readers[r.rank] = nil
	}
	return limit, needed
}

var errLimit = errors.New("the reader has reached its limit")

// read posts the commits that end at or before a limit.
func (r *reader) read(conn ext.Conn, limit mark) error {
	return conn.Do(r.feed.ctx, func(s ext.Session) error {
		if limit.position <= r.position {
			return nil
		}
		p := &pending{reader: r, session: s}
		reached, err := s.ReadChanges(ext.ChangeReader{From: r.position, Committed: func(end uint64, _ time.Time) bool { return end < limit.position },
			Each: func(c *ext.Change) error {
				if c.End > limit.position {
					return errLimit
				}
				return p.add(c)
			}})
		if err == nil {
			limit.position = min(limit.position, reached)
		} else if !errors.Is(err, errLimit) {
			return err
		}
		if err := p.flush(); err != nil {
			return err
		}
		r.reach(limit)
		return nil
	})
}

// pending is a batch that is being filled.
type pending struct {
	*reader
	session  ext.Session
	batch    *batch
	present  catalog.Snapshot
	audience map[*channel]bool
	// These tell whether a table or topic is wanted, once its subscribers are in audience.
	tables map[types.OID]bool
	topics map[topicKey]bool
}

func (p *pending) add(c *ext.Change) (err error) {
	if p.batch == nil {
		p.batch, p.audience, p.tables, p.topics = &batch{mark: p.mark}, map[*channel]bool{}, map[types.OID]bool{}, map[topicKey]bool{}
		if p.present, err = p.feed.hub.host.Catalog(p.feed.name); err != nil {
			return err
		}
	}
	if p.wantsTable(c.Relation.OID) {
		p.batch.addChange(*c)
	}
	if c.Op == 'I' && isMessages(p.present, c.Relation) {
		p.addBroadcast(c)
	}
	if p.batch.bytes > batchBytes {
		return p.flush()
	}
	return nil
}

func (p *pending) addBroadcast(c *ext.Change) {
	row, broadcast := messageRowOf(p.session, c)
	if !broadcast || !p.wantsTopic(topicKey{p.feed.database, topicPrefix + row.topic, row.private}) {
		return
	}
	if m, err := row.message(false); err != nil {
		p.feed.hub.host.Logf("realtime: could not broadcast message %s of database %q: %v", row.id, p.feed.name, err)
	} else {
		p.batch.addBroadcast(storedBroadcast{addressed{m, row.private}, row.id, c.LSN, c.End})
	}
}

func (p *pending) wantsTable(oid types.OID) bool {
	wanted, known := p.tables[oid]
	if known {
		return wanted
	}
	if table := publishedAs(p.present, oid); table != nil {
		covered := func(b binding) bool { return b.covers(p.present.Schema(table.Schema).Name, table.Name) }
		p.feed.hub.mu.Lock()
		defer p.feed.hub.mu.Unlock()
		for c := range p.feed.subscribers {
			if c.reader == p.reader && slices.ContainsFunc(c.config.Bindings, covered) {
				p.audience[c], wanted = true, true
			}
		}
	}
	p.tables[oid] = wanted
	return wanted
}

func (p *pending) wantsTopic(topic topicKey) bool {
	if p.topics[topic] {
		return true
	}
	p.feed.hub.mu.Lock()
	defer p.feed.hub.mu.Unlock()
	for c := range p.feed.byTopic[topic] {
		if c.reader == p.reader {
			p.audience[c], p.topics[topic] = true, true
		}
	}
	return p.topics[topic]
}

// flush returns when each channel of the audience has the batch, or has moved to the next reader.
func (p *pending) flush() error {
	for ctx, since := p.session.Context(), p.feed.hub.host.Now(); p.batch != nil && !p.offer(since); {
		if !p.feed.hub.host.Sleep(ctx, retryInterval) {
			return context.Cause(ctx)
		}
	}
	p.batch = nil
	return nil
}

// offer posts the batch to the mailboxes that have room, and reports whether no channel is left.
func (p *pending) offer(since time.Time) bool {
	f, now := p.feed, p.feed.hub.host.Now()
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	maps.DeleteFunc(p.audience, func(c *channel, _ bool) bool {
		if c.reader != p.reader || c.posted >= p.batch.last {
			return true
		}
		temporary, err := c.socket.mailbox.put(item{content{batch: p.batch}, c, c.posted, now})
		switch {
		case err == nil:
			c.posted = p.batch.last
		case temporary:
			c.socket.checkDelay(now)
			return false
		default:
			c.socket.stop(err)
		}
		return true
	})
	if len(p.audience) == 0 || p.rank == readerCount-1 || p.rank > 0 && now.Sub(since) < patience || !p.hasIdleSubscriber() {
		return len(p.audience) == 0
	}
	next := f.readers[p.rank+1]
	if next == nil {
		next = &reader{f, p.rank + 1, p.mark}
		f.readers[next.rank] = next
		f.start(next.catchUp)
	}
	for c := range p.audience {
		c.moveTo(next)
	}
	return true
}

// hasIdleSubscriber includes those of later readers that wait for this one.
func (r *reader) hasIdleSubscriber() bool {
	for c := range r.feed.subscribers {
		if c.reader.rank >= r.rank && c.reader.position == r.position && c.socket.mailbox.idle() {
			return true
		}
	}
	return false
}
