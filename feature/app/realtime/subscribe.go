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

// subscribe checks the channel's bindings. It gets all changes that commit after subscribe has returned.
func (c *channel) subscribe(r *api.Request) error {
	for i := range c.config.Bindings {
		b := &c.config.Bindings[i]
		if err := b.parse(); err != nil {
			return err
		}
		b.ID = c.socket.hub.serial.Add(1)
	}
	err := c.socket.query(r, func(s ext.Session, snapshot catalog.Snapshot) error {
		for _, b := range c.config.Bindings {
			if err := b.check(s, snapshot, r.Config.Schemas); err != nil {
				return err
			}
		}
		rows, err := s.System("SELECT (pg_current_wal_lsn() - '0/0')::bigint")
		if err == nil {
			c.from = uint64(rows[0].Int(0))
		}
		return err
	})
	if err != nil {
		return err
	}
	c.feed = c.socket.hub.follow(c)
	select {
	case <-c.feed.ready:
		return nil
	case <-c.socket.ctx.Done():
	case <-time.After(timeout):
	}
	c.feed.remove(c)
	return errors.New("the replication slot is waiting for older transactions")
}

// check fails unless the binding is valid for at least one table. It does not reveal whether others exist.
func (b binding) check(s ext.Session, snapshot catalog.Snapshot, exposed []string) error {
	if p := system.PublicationNamed(snapshot, publication); p != nil {
		for _, t := range system.PublishedTables(snapshot, p) {
			if v, err := newView(snapshot, s.User().OID, exposed, t.Relation, []binding{b}); err != nil {
				return err
			} else if v != nil {
				return v.evaluate(s)
			}
		}
	}
	return pgerr.Newf(pgerr.UndefinedTable, "publication %s has no table %s.%s that is exposed and readable", publication, b.Schema, b.table)
}

// query runs fn in a read-only transaction of the client. It may cancel fn and run it again.
func (s *socket) query(r *api.Request, fn func(ext.Session, catalog.Snapshot) error) (err error) {
	s.wasSlow, err = s.hub.queries.run(s.ctx, s.wasSlow, func(ctx context.Context) error { return transact(ctx, r, fn) })
	return err
}

func transact(ctx context.Context, r *api.Request, fn func(ext.Session, catalog.Snapshot) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	tx, err := r.Begin(ctx, api.TxOptions{ReadOnly: true, Schemas: r.Config.Schemas})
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
	if err != nil {
		return err
	}
	return tx.Commit()
}
