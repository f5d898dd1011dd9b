package subscriber

import (
	"context"
	"io"
	"maps"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/textutil"
	"datapunk/kv"
	"datapunk/server/pgwire/client"
	"datapunk/types/format"
)

// leastRound is the minimum time for which other tables receive changes before a failed copy is retried.
const leastRound = 5 * tick

// copyTables copies the tables that are not ready, each in a transaction of its own, and from one snapshot as long as none
// fails. A table that fails is left out until a later round, so that it does not hold up the others.
func (r *round) copyTables(ctx context.Context) error {
	var p *Publisher
	var at kv.Position
	var madeOf map[Name]string
	hangUp := func() {
		if p != nil {
			p.Close(ctx)
			p = nil
		}
	}
	defer hangUp()
	defer r.note(func(s *Status) { s.Copying = 0 })
	for _, oid := range slices.Sorted(maps.Keys(r.tables)) {
		t := r.tables[oid]
		if t.Ready {
			continue
		}
		var err error
		if p == nil {
			if p, err = r.connect(ctx); err == nil {
				madeOf, err = r.survey(ctx, p)
			}
			if err == nil {
				at, err = p.freeze(ctx)
			}
			if err != nil {
				return err
			}
		}
		r.note(func(s *Status) { s.Copying, r.begun[t.OID] = oid, true })
		t.Ready, t.From = true, uint64(at)
		if err = r.copyTable(ctx, p, &t, madeOf); err == nil {
			r.tables[oid] = t
		} else if ctx.Err() != nil || err == errAgain {
			return err
		} else {
			hangUp()
			if err := r.session.Simple(ctx, "ROLLBACK"); err != nil {
				return err
			}
			r.failed(ctx, pgerr.Of(err), func(s *Status) { s.CopyErrors++ })
			r.retry = r.Clock.Now().Add(max(time.Duration(setting.WALRetrieveRetryInterval.In(r.Settings))*time.Millisecond, leastRound))
		}
		if r.outdated() {
			return errAgain
		}
	}
	return nil
}

// survey fetches from the publisher the structure of the tables that are not ready.
func (r *round) survey(ctx context.Context, p *Publisher) (map[Name]string, error) {
	c, err := r.Catalog.Latest(r.database)
	if err != nil {
		return nil, err
	}
	var names []string
	for oid, t := range r.tables {
		if table := c.Relation(oid); table != nil && !t.Ready {
			names = append(names, table.Name)
		}
	}
	return p.survey(ctx, names)
}

// stillNamed returns errAgain if another table has taken the table's name. A statement that waited for its lock would have used
// that one instead.
func (r *round) stillNamed(table *desc.Relation) error {
	c, err := r.Catalog.Latest(r.database)
	if err != nil {
		return err
	}
	if now := c.RelationNamed(table.Schema, table.Name); now == nil || now.OID != table.OID {
		return errAgain
	}
	return nil
}

// copyTable copies one table, and writes its new state with its rows.
func (r *round) copyTable(ctx context.Context, p *Publisher, t *desc.SubscribedTable, madeOf map[Name]string) error {
	c, err := r.Catalog.Latest(r.database)
	if err != nil {
		return err
	}
	table := c.Relation(t.Relation)
	if table == nil {
		return nil // dropped, which the round is about to notice
	}
	name := Name{c.Schema(table.Schema).Name, table.Name}
	r.logf("logical replication table synchronization worker for subscription \"%s\", table \"%s\" has started", r.subscription.Name, table.Name)
	columns, query, err := p.source(ctx, r.subscription.Publications, name)
	if err != nil {
		return err
	}
	if _, err := localColumns(table, name, columns); err != nil {
		return err
	}
	if err := r.unsecured(c, table); err != nil {
		return err
	}
	into := name.sql()
	if len(columns) > 0 {
		into += " (" + textutil.Commas(columns, format.QuoteIdent) + ")"
	}
	var local client.Local
	r.session.Attach(&local)
	copying, stop := context.WithCancel(ctx)
	err = local.Pipe(func(w io.Writer) error { return p.copyTo(copying, w, name, query) }, func() error {
		defer stop()
		if err := r.session.Simple(ctx, "BEGIN"); err != nil {
			return err
		}
		restore, err := r.actAsWriter(c, table)
		if err != nil {
			return err
		}
		defer restore()
		return r.session.Simple(ctx, "COPY "+into+" FROM STDIN")
	})
	if err == nil {
		err = r.stillNamed(table)
	}
	if err == nil {
		err = p.unchanged(ctx, name, madeOf[name])
	}
	if err == nil {
		err = r.session.Amend(ctx, t.ID(), func(desc.Object) desc.Object { return t })
	}
	if err == nil {
		err = r.session.Simple(ctx, "COMMIT")
	}
	if err == nil {
		r.logf("logical replication table synchronization worker for subscription \"%s\", table \"%s\" has finished", r.subscription.Name, table.Name)
	}
	return err
}
