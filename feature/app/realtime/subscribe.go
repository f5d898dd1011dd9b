package realtime

import (
	"context"
	"errors"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

// publicJoinWait is how long a public channel without bindings waits for the slot. It can do its main work without one.
const publicJoinWait = time.Second

// subscribe makes the channel get the changes and broadcasts that commit after it has returned.
func (c *channel) subscribe(r *api.Request) error {
	switch {
	case c.config.Broadcast.ReplicationReady && messagesTable(r.Catalog) == nil:
		return errNoMessages
	case len(c.config.Bindings) > 0:
		if err := c.checkBindings(r); err != nil {
			return err
		}
	case messagesTable(r.Catalog) == nil:
		return nil
	}
	wait, needed := timeout, len(c.config.Bindings) > 0 || c.config.Private || c.config.Broadcast.ReplicationReady
	if !needed {
		wait = publicJoinWait
	}
	c.feed = c.socket.hub.follow(c)
	select {
	case <-c.feed.ready:
		_, durable := c.feed.db.Stream().Ends()
		c.from = uint64(durable)
		return nil
	case <-c.socket.ctx.Done():
	case <-time.After(wait):
	}
	if needed {
		return errors.New("the replication slot is waiting for older transactions, or all slots are in use")
	}
	return nil
}

func (c *channel) checkBindings(r *api.Request) error {
	for i := range c.config.Bindings {
		b := &c.config.Bindings[i]
		if err := b.parse(); err != nil {
			return err
		}
		b.ID = c.socket.hub.serial.Add(1)
	}
	return c.socket.query(r, readOnly, func(s ext.Session, snapshot catalog.Snapshot) error {
		for _, b := range c.config.Bindings {
			if err := b.check(s, snapshot, r.Config.Schemas); err != nil {
				return err
			}
		}
		return nil
	})
}

// check fails unless the binding is valid for at least one table. It does not reveal whether others exist.
func (b binding) check(s ext.Session, snapshot catalog.Snapshot, exposed []string) error {
	if p := system.PublicationNamed(snapshot, publication); p != nil {
		for _, t := range system.PublishedTables(snapshot, p) {
			if v, err := newView(snapshot, s.User().OID, exposed, t.Relation, []binding{b}); err != nil {
				return err
			} else if v != nil {
				return v.query(s, "versions")
			}
		}
	}
	return pgerr.Newf(pgerr.UndefinedTable, "publication %s has no table %s.%s that is exposed and readable", publication, b.Schema, b.table)
}

// readOnly takes a snapshot for each statement, whatever the role's default is, so that evaluateAt can choose it.
var readOnly = api.TxOptions{ReadOnly: true, Settings: map[string]string{"transaction_isolation": "read committed"}}

// query runs fn in a transaction of the client. It may cancel fn and run it again.
func (s *socket) query(r *api.Request, o api.TxOptions, fn func(ext.Session, catalog.Snapshot) error) (err error) {
	s.wasSlow, err = s.hub.queries.run(s.ctx, s.wasSlow, func(ctx context.Context) error { return transact(ctx, r, o, fn) })
	return err
}

// transact rolls back a transaction that may write.
func transact(ctx context.Context, r *api.Request, o api.TxOptions, fn func(ext.Session, catalog.Snapshot) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	o.Schemas = r.Config.Schemas
	tx, err := r.Begin(ctx, o)
	if err != nil {
		return err
	}
	defer tx.Close()
	err = tx.Conn.Do(ctx, func(session ext.Session) error {
		snapshot, err := session.Catalog()
		if err != nil {
			return err
		}
		return fn(session, snapshot)
	})
	if err != nil || !o.ReadOnly {
		return err
	}
	return tx.Commit()
}
