package session

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/replication/subscriber"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// What statements about subscriptions do beside changing their descriptors, and what their workers ask of a session.

// subscribe runs CREATE or ALTER SUBSCRIPTION that has to ask the publisher.
func (s *Session) subscribe(ctx context.Context, w catalog.Writer, change logical.Utility, r *logical.Refresh) error {
	if r.Alone != "" {
		if err := s.alone(r.Alone); err != nil {
			return err
		}
	}
	// The slot comes before this transaction writes: a publisher on this very node waits for all that have written.
	p, err := subscriber.Connect(ctx, r.Subscription.Connection, r.Subscription.Name)
	if err != nil {
		return err
	}
	defer p.Close(ctx)
	tables, err := s.publishedTables(ctx, w.Snapshot(), p, r)
	if err != nil {
		return err
	}
	if r.CreateSlot {
		if err := p.CreateSlot(ctx, *r.Subscription.Slot); err != nil {
			return err
		}
	}
	if err = s.ddl(ctx, w).Run(change); err == nil {
		err = s.setTables(ctx, w, w.Snapshot().Find(r.Subscription.Lookup()).ID().OID, tables, r.Copy)
	}
	if r.CreateSlot && err != nil {
		_ = p.DropSlot(ctx, *r.Subscription.Slot) // err says more than its own would
	} else if r.CreateSlot {
		s.notice(&pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "created replication slot \"" + *r.Subscription.Slot + "\" on publisher"})
	}
	return err
}

// publishedTables are the tables here that have the names of those of a subscription's publications.
func (s *Session) publishedTables(ctx context.Context, c catalog.Snapshot, p *subscriber.Publisher, refresh *logical.Refresh) (tables []types.OID, err error) {
	missing, err := p.Missing(ctx, refresh.Named)
	if err != nil {
		return nil, err
	}
	if names := `"` + strings.Join(missing, `", "`) + `"`; len(missing) == 1 {
		s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.UndefinedObject, Message: "publication " + names + " does not exist on the publisher"})
	} else if len(missing) > 1 {
		s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.UndefinedObject, Message: "publications " + names + " do not exist on the publisher"})
	}
	names, err := p.Tables(ctx, refresh.Subscription.Publications)
	for _, name := range names {
		r, err := subscriber.Find(c, name)
		if err != nil {
			return nil, err
		} else if r == nil {
			return nil, pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" does not exist", name)
		}
		tables = append(tables, r.OID)
	}
	return tables, err
}

// setTables makes some tables those of a subscription. The new ones are copied first, if that is wanted.
func (s *Session) setTables(ctx context.Context, w catalog.Writer, subscription types.OID, tables []types.OID, copy bool) error {
	slices.Sort(tables)
	for o := range w.Snapshot().All(desc.ClassSubscribedTable) {
		t := o.(*desc.SubscribedTable)
		if _, stays := slices.BinarySearch(tables, t.Relation); t.Subscription == subscription && !stays {
			if err := w.Delete(ctx, t.ID()); err != nil {
				return err
			}
		}
	}
	for _, oid := range tables {
		t := &desc.SubscribedTable{Subscription: subscription, Relation: oid, Ready: !copy}
		if w.Snapshot().Find(t.Lookup()) != nil {
			continue
		}
		var err error
		if t.OID, err = w.NewOID(ctx); err == nil {
			err = w.Put(ctx, t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unsubscribe runs DROP SUBSCRIPTION: the worker stops, and the origin, the list of tables and the publisher's slot go too.
func (s *Session) unsubscribe(ctx context.Context, w catalog.Writer, drop *logical.Drop) error {
	x := w.Snapshot().Get(desc.ClassSubscription, drop.Objects[0].OID).(*desc.Subscription)
	if !privilege.Inherits(w.Snapshot(), s.user.OID, x.Owner) {
		return s.ddl(ctx, w).Run(drop) // which refuses it
	}
	if x.Slot != nil {
		if err := cmp.Or(s.alone("DROP SUBSCRIPTION"), s.mayDropSlot(x)); err != nil {
			return err
		}
	}
	if err := s.engine.Subscribers.Halt(ctx, x); err != nil {
		return err
	}
	if err := s.ddl(ctx, w).Run(drop); err != nil {
		return err
	}
	if err := s.setTables(ctx, w, x.OID, nil, false); err != nil {
		return err
	}
	o, err := s.findOrigin(x.Origin())
	if o != nil {
		err = s.dropOrigin(ctx, o)
	}
	if err != nil || x.Slot == nil {
		return err
	}
	p, err := subscriber.Connect(ctx, x.Connection, x.Name)
	if err != nil && ctx.Err() == nil {
		e := pgerr.Of(err)
		e.Message = strings.Replace(e.Message, "to the publisher", "to publisher when attempting to drop replication slot \""+*x.Slot+"\"", 1)
		return e.WithHint("Use %s to disable the subscription, and then use %s to disassociate it from the slot.", "ALTER SUBSCRIPTION ... DISABLE", "ALTER SUBSCRIPTION ... SET (slot_name = NONE)")
	} else if err != nil {
		return err
	}
	defer p.Close(ctx)
	if err := p.DropSlot(ctx, *x.Slot); err != nil {
		return err
	}
	s.notice(&pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "dropped replication slot \"" + *x.Slot + "\" on publisher"})
	return nil
}

// alterSubscription runs ALTER SUBSCRIPTION with a refresh. Only its owner may make the node connect.
func (s *Session) alterSubscription(ctx context.Context, w catalog.Writer, alter *logical.AlterPlain) error {
	if !privilege.Inherits(w.Snapshot(), s.user.OID, alter.Refresh.Subscription.Owner) {
		return s.ddl(ctx, w).Run(alter) // which refuses it
	}
	return s.subscribe(ctx, w, alter, alter.Refresh)
}

// createSubscription runs CREATE SUBSCRIPTION, which makes an origin too.
func (s *Session) createSubscription(ctx context.Context, w catalog.Writer, create *logical.CreatePlain) (err error) {
	if create.Refresh != nil {
		err = s.subscribe(ctx, w, create, create.Refresh)
	} else {
		err = s.ddl(ctx, w).Run(create)
	}
	if err == nil {
		_, err = s.createOrigin(ctx, w.Snapshot().Find(create.Object.Lookup()).(*desc.Subscription).Origin())
	}
	return err
}

// Follow is that of subscriber.Session. A subscription that an earlier version made has no origin yet.
func (s *Session) Follow(ctx context.Context, subscription types.OID) (from kv.Position, err error) {
	name := (&desc.Subscription{Plain: desc.Plain{OID: subscription}}).Origin()
	s.begin()
	defer s.end()
	o, err := s.findOrigin(name)
	if o == nil && err == nil {
		o = &desc.Origin{Name: name}
		o.OID, err = s.createOrigin(ctx, name)
	}
	if err == nil {
		err = s.joinOrigin(o)
	}
	if err == nil {
		from, _, err = s.originProgress(ctx, o)
	}
	if err == nil {
		err = s.commit(ctx)
	}
	return from, err
}

// Amend is that of subscriber.Session.
func (s *Session) Amend(ctx context.Context, id desc.ID, change func(desc.Object) desc.Object) error {
	s.begin()
	w, err := s.changes()
	if err == nil {
		err = w.Lock(ctx, id)
	}
	if err != nil {
		return err
	}
	if o := w.Snapshot().Get(id.Class, id.OID); o != nil {
		return w.Put(ctx, change(o))
	}
	return nil
}

// PartitionOf is that of subscriber.Session.
func (s *Session) PartitionOf(c catalog.Snapshot, parted *desc.Relation, key []*desc.Column) *desc.Relation {
	params := s.portals[""].params
	values := params[len(params)-len(key):]
	row := make([]*vector.Vector, len(parted.Columns))
	for i := range row {
		column := &parted.Columns[i]
		if k := slices.Index(key, column); k >= 0 {
			row[i] = values[k]
		} else if !column.Dropped {
			row[i] = vector.New(c.Type(column.Type), 1)
			row[i].SetNull(0)
		}
	}
	route, err := table.NewRoute(c, parted, &eval.Env{Env: &s.env}, operators{s: s}.Stored)
	if err != nil {
		return nil
	}
	leaf, _, _ := route.Find(row, 0) // nil after an error
	return leaf
}

// Follows refuses to drop a database that a subscription or a slot's reader uses (ddl.Sessions).
func (o others) Follows(d *desc.Database) error {
	e := o.s.engine
	c, err := e.Catalog.Latest(d.OID)
	if err != nil {
		return err
	}
	active := 0
	for _, x := range e.Slots.List() {
		if x.Database == d.OID && x.User != 0 {
			active++
		}
	}
	counted := func(e *pgerr.Error, n int, one, several string) error {
		if n == 1 {
			return e.WithDetail("There is 1 %s.", one)
		}
		return e.WithDetail("There are %d %s.", n, several)
	}
	if active > 0 {
		return counted(pgerr.Newf(pgerr.ObjectInUse, "database \"%s\" is used by an active logical replication slot", d.Name), active, "active slot", "active slots")
	}
	if n := c.Count(desc.ClassSubscription); n > 0 {
		return counted(pgerr.Newf(pgerr.ObjectInUse, "database \"%s\" is being used by logical replication subscription", d.Name), n, "subscription", "subscriptions")
	}
	return nil
}

// DropSlots drops the slots of a database (ddl.Sessions).
func (o others) DropSlots(ctx context.Context, database types.OID) error {
	for _, x := range o.s.engine.Slots.List() {
		if x.Database == database {
			if err := o.s.engine.Slots.Drop(ctx, x.Name, o.s.pid, false); err != nil {
				return err
			}
		}
	}
	return nil
}
