package node

import (
	"context"
	"strconv"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/server/journal"
	"datapunk/server/replication/slot"
	"datapunk/server/replication/subscriber"
)

// slotsEvery is how often slots are measured against max_slot_wal_keep_size.
const slotsEvery = time.Second

// number is a setting of the node's as it is now.
func (n *Node) number(name string) int64 {
	value, _ := strconv.ParseInt(n.configuration.Setting(name), 10, 64)
	return value
}

// openReplication finds the slots, and prepares the workers of subscriptions.
func (n *Node) openReplication() (err error) {
	e := n.engine
	if e.Slots, err = slot.Open(n.db.Stream(), int(n.number("max_replication_slots"))); err != nil {
		return err
	}
	e.Subscribers = subscriber.New(subscriber.Node{Catalog: e.Catalog, Stream: n.db.Stream(), Clock: clock.Wall{},
		Open: func(role *desc.Role, database *desc.Database, settings map[string]string) (subscriber.Session, error) {
			return e.NewWorker(role.Name, database.Name, settings)
		},
		Duration: func(name string) time.Duration {
			if name == "wal_receiver_status_interval" {
				return time.Duration(n.number(name)) * time.Second
			}
			return time.Duration(n.number(name)) * time.Millisecond
		},
		Log: func(e *pgerr.Error) { n.journal.Write(&journal.Line{Error: e}) }})
	return nil
}

// replicate runs the workers of subscriptions, and keeps slots within their limit, until the context ends.
func (n *Node) replicate(ctx context.Context) {
	n.wait.Go(func() { n.engine.Subscribers.Run(ctx) })
	n.wait.Go(func() {
		tick := time.NewTicker(slotsEvery)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				n.limitSlots()
			}
		}
	})
}

func (n *Node) limitSlots() {
	most := n.number("max_slot_wal_keep_size")
	if most < 0 {
		return
	}
	lost, err := n.engine.Slots.Limit(most << 20)
	for _, x := range lost {
		n.journal.Printf("invalidating slot \"%s\" because its restart_lsn %v exceeds max_slot_wal_keep_size", x.Name, x.Position)
	}
	if err != nil {
		n.journal.Printf("invalidating replication slots: %v", err)
	}
}
