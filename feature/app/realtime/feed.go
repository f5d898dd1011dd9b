package realtime

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

const (
	pollInterval    = 50 * time.Millisecond
	advanceInterval = time.Second
	batchBytes      = 1 << 20
)

// batch is a sequence of changes. It is immutable once posted.
type batch struct {
	changes []ext.Change
	bytes   int
}

func (b *batch) add(c ext.Change) {
	c.Old, c.New = b.keep(c.Old), b.keep(c.New)
	b.changes, b.bytes = append(b.changes, c), b.bytes+valueOverhead
}

// valueOverhead estimates the memory of a vector or an ext.Change.
const valueOverhead = 200

func (b *batch) keep(row []*vector.Vector) []*vector.Vector {
	row = slices.Clone(row)
	for i, v := range row {
		row[i] = vector.NewConst(v, 0)
		b.bytes += valueOverhead + row[i].HeapBytes()
	}
	return row
}

// feed reads the commits of a database.
type feed struct {
	hub         *hub
	database    types.OID
	name        string
	subscribers map[*channel]bool // under hub.mu
	ready       chan struct{}     // closed when the slot exists
	cancel      context.CancelFunc
}

// follow adds a subscriber to its database's feed, which it starts if necessary.
func (h *hub) follow(c *channel) *feed {
	h.mu.Lock()
	defer h.mu.Unlock()
	f := h.feeds[c.socket.database]
	if f == nil {
		ctx, cancel := context.WithCancel(context.WithoutCancel(c.socket.ctx))
		f = &feed{h, c.socket.database, c.socket.request.Database, map[*channel]bool{}, make(chan struct{}), cancel}
		h.feeds[f.database] = f
		if h.closed {
			c.socket.stop(nil)
		} else {
			h.running.Go(func() { f.fail(pgerr.Guard(func() error { return f.run(ctx) })) })
		}
	}
	f.subscribers[c] = true
	return f
}

func (f *feed) remove(c *channel) {
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	if delete(f.subscribers, c); len(f.subscribers) == 0 {
		f.retire()
	}
}

func (f *feed) fail(err error) {
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	if f.retire(); len(f.subscribers) > 0 {
		f.hub.host.Logf("realtime: stopped reading the changes of database %q: %v", f.name, err)
	}
	for c := range f.subscribers {
		c.socket.stop(err)
	}
}

func (f *feed) retire() {
	if f.cancel(); f.hub.feeds[f.database] == f {
		delete(f.hub.feeds, f.database)
	}
}

func (f *feed) run(ctx context.Context) error {
	host := f.hub.host
	conn, err := ext.ConnectWorker(ctx, host, ext.Login{Database: f.name, Application: extension})
	if err != nil {
		return err
	}
	defer conn.Close()
	var position uint64
	slot := fmt.Sprint("datapunk_realtime_", conn.PID())
	err = conn.Query(ctx, "SELECT (lsn - '0/0')::bigint FROM pg_create_logical_replication_slot($1::name, 'pgoutput', true)",
		func(row ext.Row) error { position = uint64(row.Int(0)); return nil }, slot)
	if err != nil {
		return err
	}
	close(f.ready)
	for retained, advanced := position, host.Now(); err == nil && host.Sleep(ctx, pollInterval); {
		err = conn.Do(ctx, func(s ext.Session) (err error) {
			position, err = f.read(s, position)
			return err
		})
		if err == nil && position != retained && host.Now().Sub(advanced) > advanceInterval {
			retained, advanced = position, host.Now()
			_, err = conn.Exec(ctx, "SELECT pg_replication_slot_advance($1::name, pg_lsn($2::numeric))", slot, position)
		}
	}
	return err
}

// read posts the changes since a position, and returns the next.
func (f *feed) read(s ext.Session, from uint64) (uint64, error) {
	pending, audiences := new(batch), map[types.OID][]*channel{}
	flush := func() {
		posted := map[*channel]bool{}
		for _, c := range slices.Concat(slices.Collect(maps.Values(audiences))...) {
			if !posted[c] {
				posted[c] = true
				c.socket.post(item{to: c, batch: pending})
			}
		}
		pending = new(batch)
		clear(audiences)
	}
	defer flush()
	return s.ReadChanges(ext.ChangeReader{From: from, Committed: func(uint64, time.Time) bool { return true },
		Each: func(c *ext.Change) error {
			if _, known := audiences[c.Relation.OID]; !known {
				snapshot, err := f.hub.host.Catalog(f.name)
				if err != nil {
					return err
				}
				audiences[c.Relation.OID] = f.audience(snapshot, publishedAs(snapshot, c.Relation.OID))
			}
			if audiences[c.Relation.OID] != nil {
				pending.add(*c)
			}
			if pending.bytes > batchBytes {
				flush()
			}
			return nil
		}})
}

// audience returns the subscribers that have asked for a table, which may be nil.
func (f *feed) audience(snapshot catalog.Snapshot, table *desc.Relation) (list []*channel) {
	if table == nil {
		return nil
	}
	schema := snapshot.Schema(table.Schema).Name
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	for c := range f.subscribers {
		if slices.ContainsFunc(c.config.Bindings, func(b binding) bool { return b.covers(schema, table.Name) }) {
			list = append(list, c)
		}
	}
	return list
}
