package replication

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/node/identity"
	"datapunk/server/replication/subscriber"
	"datapunk/sql/logical"
	"datapunk/types"
)

// subscribe runs CREATE or ALTER SUBSCRIPTION that has to ask the publisher.
func (b *Backend) subscribe(ctx context.Context, w catalog.Writer, change logical.Utility, r *logical.Refresh) error {
	if r.Alone != "" {
		if err := b.env.PreventInBlock(r.Alone); err != nil {
			return err
		}
	}
	// Create the slot before this transaction writes, since a publisher on this same node would wait for all writers.
	p, err := subscriber.Connect(ctx, w.Snapshot(), r.Subscription)
	if err != nil {
		return err
	}
	defer p.Close(ctx)
	tables, err := b.publishedTables(ctx, w.Snapshot(), p, r)
	if err != nil {
		return err
	}
	if r.CreateSlot {
		if err := p.CreateSlot(ctx, *r.Subscription.Slot, r.Subscription.Failover); err != nil {
			return err
		}
	}
	if err = b.env.DDL(ctx, w).Run(change); err == nil {
		err = b.setTables(ctx, w, w.Snapshot().Find(r.Subscription.Lookup()).ID().OID, tables, r.Copy)
	}
	if r.CreateSlot && err != nil {
		_ = p.DropSlot(ctx, *r.Subscription.Slot) // err is the more useful error
	} else if r.CreateSlot {
		b.env.Notice(&pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "created replication slot \"" + *r.Subscription.Slot + "\" on publisher"})
	}
	return err
}

// publishedTables returns the local tables that have the names of the subscription's published tables.
func (b *Backend) publishedTables(ctx context.Context, c catalog.Snapshot, p *subscriber.Publisher, refresh *logical.Refresh) (tables []types.OID, err error) {
	missing, err := p.Missing(ctx, refresh.Named)
	if err != nil {
		return nil, err
	}
	if names := `"` + strings.Join(missing, `", "`) + `"`; len(missing) == 1 {
		b.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.UndefinedObject, Message: "publication " + names + " does not exist on the publisher"})
	} else if len(missing) > 1 {
		b.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.UndefinedObject, Message: "publications " + names + " do not exist on the publisher"})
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

// setTables replaces the tables of a subscription. With copy, new ones get an initial synchronization.
func (b *Backend) setTables(ctx context.Context, w catalog.Writer, subscription types.OID, tables []types.OID, copy bool) error {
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

// DropSubscription runs DROP SUBSCRIPTION: the worker stops, and the origin, the list of tables and the publisher's slot go too.
func (b *Backend) DropSubscription(ctx context.Context, w catalog.Writer, drop *logical.Drop) error {
	x := w.Snapshot().Get(desc.ClassSubscription, drop.Objects[0].OID).(*desc.Subscription)
	if !privilege.Inherits(w.Snapshot(), b.env.User.OID, x.Owner) {
		return b.env.DDL(ctx, w).Run(drop) // which rejects it
	}
	if x.Slot != nil {
		if err := cmp.Or(b.env.PreventInBlock("DROP SUBSCRIPTION"), b.mayDropSlot(x)); err != nil {
			return err
		}
	}
	if err := b.node.Subscribers.Halt(ctx, x); err != nil {
		return err
	}
	if err := b.env.DDL(ctx, w).Run(drop); err != nil {
		return err
	}
	if err := b.setTables(ctx, w, x.OID, nil, false); err != nil {
		return err
	}
	o, err := b.findOrigin(x.Origin())
	if o != nil {
		err = b.dropOrigin(ctx, o)
	}
	if err != nil || x.Slot == nil {
		return err
	}
	p, err := subscriber.Connect(ctx, w.Snapshot(), x)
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
	b.env.Notice(&pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "dropped replication slot \"" + *x.Slot + "\" on publisher"})
	return nil
}

// AlterSubscription runs ALTER SUBSCRIPTION with a refresh. Only its owner may make the node connect.
func (b *Backend) AlterSubscription(ctx context.Context, w catalog.Writer, alter *logical.AlterPlain) error {
	if !privilege.Inherits(w.Snapshot(), b.env.User.OID, alter.Refresh.Subscription.Owner) {
		return b.env.DDL(ctx, w).Run(alter) // which rejects it
	}
	if alter.Refresh.AlterSlot {
		return b.alterFailover(ctx, w, alter)
	}
	return b.subscribe(ctx, w, alter, alter.Refresh)
}

// alterFailover changes the options of a subscription, and then the failover option of its slot.
func (b *Backend) alterFailover(ctx context.Context, w catalog.Writer, alter *logical.AlterPlain) error {
	s := alter.Refresh.Subscription
	switch {
	case s.Slot == nil:
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot set failover for a subscription that does not have a slot name")
	case s.Enabled:
		return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot set failover for enabled subscription")
	}
	if err := b.env.PreventInBlock(alter.Refresh.Alone); err != nil {
		return err
	}
	if err := b.env.DDL(ctx, w).Run(alter); err != nil {
		return err
	}
	p, err := subscriber.Connect(ctx, w.Snapshot(), s)
	if err != nil {
		return err
	}
	defer p.Close(ctx)
	return p.SetFailover(ctx, *s.Slot, s.Failover)
}

// CreateSubscription runs CREATE SUBSCRIPTION, which creates an origin too.
func (b *Backend) CreateSubscription(ctx context.Context, w catalog.Writer, create *logical.CreatePlain) (err error) {
	if create.Refresh != nil {
		err = b.subscribe(ctx, w, create, create.Refresh)
	} else {
		err = b.env.DDL(ctx, w).Run(create)
	}
	if err == nil {
		_, err = b.createOrigin(ctx, w.Snapshot().Find(create.Object.Lookup()).(*desc.Subscription).Origin())
	}
	return err
}

// StartApply sets up a subscription's origin and returns its progress. It creates the origin if an earlier version has not.
func (b *Backend) StartApply(ctx context.Context, subscription types.OID) (from kv.Position, err error) {
	name := (&desc.Subscription{Plain: desc.Plain{OID: subscription}}).Origin()
	b.env.Begin()
	defer b.env.Rollback()
	o, err := b.findOrigin(name)
	if o == nil && err == nil {
		o = &desc.Origin{Name: name}
		o.OID, err = b.createOrigin(ctx, name)
	}
	if err == nil {
		err = b.setupOrigin(o)
	}
	if err == nil {
		from, _, err = b.originProgress(ctx, o)
	}
	if err == nil {
		err = b.env.Commit(ctx)
	}
	return from, err
}

// CheckDropDatabase refuses to drop a database that a subscription or a slot's reader uses (ddl.Sessions).
func (b *Backend) CheckDropDatabase(d *desc.Database) error {
	c, err := b.node.Catalog.Latest(d.OID)
	if err != nil {
		return err
	}
	active := 0
	for _, x := range b.node.Slots.List() {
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
func (b *Backend) DropSlots(ctx context.Context, database types.OID) error {
	for _, x := range b.node.Slots.List() {
		if x.Database == database {
			if err := b.node.Slots.Drop(ctx, x.Name, b.env.PID, false); err != nil {
				return err
			}
		}
	}
	return nil
}

// mayDropSlot keeps a restored copy from dropping the publisher's slot, which the original subscriber may still be reading.
func (b *Backend) mayDropSlot(subscription *desc.Subscription) error {
	state, err := identity.Load(b.node.DB)
	if err != nil || !state.Paused(subscription.OID) {
		return err
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "a restored copy cannot drop the replication slot of subscription \"%s\"", subscription.Name).
		WithHint("Use ALTER SUBSCRIPTION ... DISABLE and ALTER SUBSCRIPTION ... SET (slot_name = NONE) to leave the slot to the original, " +
			"or CALL datapunk.activate() if this copy replaces it.")
}
